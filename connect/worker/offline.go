package worker

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/connect/sdk"
)

// A partition without a leader hides whether it has older records of the keys in the other partitions. If those show
// a change of the keys, the affected records wait. Otherwise the sink writes them, and examines the hidden records when
// their partition returns.

// The timestamps that stand for the limits of a log in ListOffsets.
const logEnd, logStart = -1, -2

// listOnline lists an offset of each partition that has a leader. kadm would wait for the other partitions.
func listOnline(
	ctx context.Context, client *kgo.Client, t kadm.TopicDetail, isolation int8, timestamp int64,
) (map[int32]int64, error) {
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic = t.Topic
	for _, p := range t.Partitions.Sorted() {
		if p.Leader >= 0 {
			part := kmsg.NewListOffsetsRequestTopicPartition()
			part.Partition, part.Timestamp = p.Partition, timestamp
			topic.Partitions = append(topic.Partitions, part)
		}
	}
	if len(topic.Partitions) == 0 {
		return nil, kerr.LeaderNotAvailable
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel, req.Topics = isolation, []kmsg.ListOffsetsRequestTopic{topic}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	offsets := map[int32]int64{}
	for _, listed := range resp.Topics {
		for _, p := range listed.Partitions {
			offsets[p.Partition], err = p.Offset, cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return offsets, err
}

// assumeGrowth lets the keys wait that may have moved from an offline partition. earlier holds the previous heads, or
// is nil. They count because the evidence in the other partitions disappears as the sink writes them.
func (t *topicHeads) assumeGrowth(earlier *topicHeads) {
	for p := range t.offline { //det:ok the partitions are independent
		var former int32
		if earlier != nil && int(p) < len(earlier.heads) {
			former = earlier.heads[p].FormerCount
		}
		for _, h := range t.heads {
			if h.HasRow && p < h.FormerCount {
				former = cmp.Or(former, h.FormerCount)
			}
		}
		if former != 0 {
			t.heads[p].FormerCount, t.grown = former, true
			delete(t.offline, p)
		}
	}
}

// unseen holds the committed offsets of partitions that were offline while the sink wrote another one.
type unseen map[int32]int64

func parseUnseen(text string) (u unseen) {
	_ = json.Unmarshal([]byte(text), &u) // the text is empty if there are none
	return u
}

func (u unseen) text() string {
	if len(u) == 0 {
		return ""
	}
	text, _ := json.Marshal(u) // numbers
	return string(text)
}

// with returns the offsets of both, and the earlier offset of a partition that is in both.
func (u unseen) with(later unseen) unseen {
	all := unseen{}
	maps.Copy(all, later)
	maps.Copy(all, u)
	return all
}

// hasReturned reports whether one of the partitions has a leader again.
func (s *sinkRun) hasReturned(topic string, partitions unseen) bool {
	for p := range partitions { //det:ok any partition decides
		leader, _, err := s.client.PartitionLeader(topic, p)
		if leader >= 0 && err == nil {
			return true
		}
	}
	return false
}

// checkUnseen stops the sink if a partition has returned with records from before a change of the keys, which the
// sink has overtaken in another partition.
func (s *sinkRun) checkUnseen(ctx context.Context, tp sdk.TopicPartition, state *reading) (err error) {
	if !s.hasReturned(tp.Topic, state.unseen) {
		return nil
	}
	delete(s.heads, tp.Topic)
	name := tp.Topic + state.unseen.text()
	if s.returned[name] == nil {
		s.returned[name], err = s.readHeadsAt(ctx, tp.Topic, atLogStart, state.unseen)
	}
	if err != nil {
		return err
	}
	found := s.returned[name]
	for p, h := range found.heads {
		_, wasUnseen := state.unseen[int32(p)]
		if !wasUnseen || h.Unknown {
			continue
		}
		hasOtherFormat := h.Format != 0 && h.Format != state.formats.last
		hasMoved := hasOtherFormat || (h.FormerCount != 0 && !found.unhashed)
		if hasMoved && h.TimeMs < state.ReadMs {
			cause := fmt.Sprintf("partition %d was offline with records from before a change of the key format or of "+
				"the number of partitions, while the sink wrote later records of %s-%d, so %s may have outdated rows",
				p, tp.Topic, tp.Partition, s.copyOf(tp.Topic).Name)
			err = s.missed(tp, false, cause, "Stop the connector, empty the destination and reset the offsets")
		}
		if err != nil {
			return err
		}
		delete(state.unseen, int32(p))
	}
	s.noteReading(tp, state)
	return nil
}
