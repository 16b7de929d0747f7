package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// logEndTimeout is how long an offset reset waits for the leaders of its partitions.
const logEndTimeout = 2 * time.Second

// isReset reports whether an operation makes a group skip records.
func isReset(op state.Op) bool { return op.Verb == kmsg.InitializeShareGroupState && op.Start > 0 }

// withEpochs returns ops with the current leader epoch in each offset reset. A later leader can then
// tell whether the skipped records have survived an unclean election.
func (s *Service) withEpochs(ops []state.Op) []state.Op {
	if !slices.ContainsFunc(ops, isReset) {
		return ops
	}
	current := s.cfg.CatchUp()
	img := s.cfg.Manager.Image()
	ends := s.logEnds(img, ops)
	ops = slices.Clone(ops)
	for i, op := range ops {
		p := img.Partition(op.Key.TopicPartition)
		end, confirmed := ends[op.Key.TopicPartition]
		switch {
		case !isReset(op) || p == nil:
		case confirmed && op.Start > end:
			ops[i].EpochsBelow = state.AllEpochs
		case confirmed || current: // an outdated epoch would repeat the records of later epochs
			ops[i].EpochsBelow = p.LeaderEpoch + 1
		}
	}
	return ops
}

// logEnds returns the log end offsets of the partitions to reset whose leaders confirm their epochs in img.
func (s *Service) logEnds(img *metaimage.Image, ops []state.Op) map[kafka.TopicPartition]int64 {
	requests := logEndRequests(img, ops)
	responses := make(chan kmsg.Response, len(requests))
	for _, leader := range slices.Sorted(maps.Keys(requests)) { //det:ok sorted
		s.cfg.Host.Send(leader, requests[leader], func(resp kmsg.Response) { responses <- resp })
	}
	timer := s.cfg.Clock.NewTimer(logEndTimeout)
	defer timer.Stop()
	ends := map[kafka.TopicPartition]int64{}
	for range len(requests) {
		select {
		case resp := <-responses:
			addLogEnds(ends, img, resp)
		case <-timer.C():
			return ends
		case <-s.cfg.Stop:
			return ends
		case <-s.cfg.Life.Over():
			return ends
		}
	}
	return ends
}

func logEndRequests(img *metaimage.Image, ops []state.Op) map[int32]*kmsg.OffsetForLeaderEpochRequest {
	requests := map[int32]*kmsg.OffsetForLeaderEpochRequest{}
	for _, op := range ops {
		p := img.Partition(op.Key.TopicPartition)
		if !isReset(op) || p == nil || p.Leader == metaimage.NoLeader {
			continue
		}
		req := requests[p.Leader]
		if req == nil {
			req = &kmsg.OffsetForLeaderEpochRequest{Version: 4, ReplicaID: -1}
			requests[p.Leader] = req
		}
		req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{
			Topic:      img.Topic(op.Key.Topic).Name,
			Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{Partition: p.ID, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: p.LeaderEpoch}},
		})
	}
	return requests
}

// addLogEnds adds the offsets in a response, which may be nil.
func addLogEnds(ends map[kafka.TopicPartition]int64, img *metaimage.Image, resp kmsg.Response) {
	r, ok := resp.(*kmsg.OffsetForLeaderEpochResponse)
	if !ok {
		return
	}
	for _, t := range r.Topics {
		topic := img.TopicByName(t.Topic)
		for _, p := range t.Partitions {
			if topic != nil && p.ErrorCode == 0 && p.EndOffset >= 0 {
				ends[kafka.TopicPartition{Topic: topic.ID, Partition: p.Partition}] = p.EndOffset
			}
		}
	}
}
