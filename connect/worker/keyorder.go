package worker

import (
	"context"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
)

// keyHash returns the hash by which Kafka's default partitioner places a record that has a key.
func (s *sinkRun) keyHash(raw *kgo.Record) uint32 {
	return uint32(s.hasher.Partition(raw, math.MaxInt))
}

// tableOf returns the name of a key's schema, or "".
func (s *sinkRun) tableOf(ctx context.Context, raw *kgo.Record) string {
	key, _ := s.key.Read(ctx, raw.Topic, raw.Key) // the delivery reports the error
	return schemaName(key.Schema)
}

func schemaName(s *sdk.Schema) string {
	if s == nil {
		return ""
	}
	return s.Name
}

// hasPartition reports whether the sink's client knows a partition.
func (s *sinkRun) hasPartition(topic string, partition int) bool {
	leader, _, err := s.client.PartitionLeader(topic, int32(partition))
	return leader >= 0 || err != nil // an offline partition has an error
}

// noticeGrowth discards the heads of a topic that has received more partitions.
func (s *sinkRun) noticeGrowth(topic string) {
	heads := s.heads[topic]
	if heads != nil && s.hasPartition(topic, len(heads.heads)) {
		delete(s.heads, topic)
	}
}

// mustWait reports whether the key of a record may have unwritten older records in another partition. That follows a
// change of the key format, or of the number of partitions.
func (s *sinkRun) mustWait(ctx context.Context, state *reading, raw *kgo.Record, newFormat bool) (_ bool, err error) {
	heads := s.heads[raw.Topic]
	if heads == nil && !newFormat && !s.hasPartition(raw.Topic, 1) {
		return false, nil
	}
	hash := s.keyHash(raw)
	if heads != nil && state.count.of != len(heads.heads) {
		state.count = partitionCount{used: int32(len(heads.heads)), of: len(heads.heads)}
	}
	hasMoved := heads != nil && !heads.unhashed && !capture.IsPlaced(hash, raw.Partition, state.count.used)
	isSuspect := newFormat || hasMoved || raw.Offset == 0
	if heads == nil || (isSuspect && heads.atMs <= raw.Timestamp.UnixMilli()) { // they may lack an older record
		heads, err = s.readHeads(ctx, raw.Topic)
	}
	if err != nil {
		return false, err
	}
	if hasMoved {
		present := len(heads.heads)
		used := capture.PartitionCount([]uint32{hash}, raw.Partition, int32(present))
		state.count = partitionCount{used: max(used, 1), of: present}
		heads.unhashed = heads.unhashed || used == 0
	}
	if newFormat && !s.mayChangeFormat(raw, state.formats.last, heads) {
		state.KeysChanged()
		return true, nil
	}
	return !heads.mayMove(hash, raw), nil
}

// partitionCount is the number of partitions that the producers of a partition have lately used. They learn of new
// partitions at another time than the sink.
type partitionCount struct {
	used int32
	of   int // the number that the topic had then
}

func (s *sinkRun) mayChangeFormat(raw *kgo.Record, previous uint32, heads *topicHeads) bool {
	return capture.MayChangeKeys(previous, s.keyFormat(raw.Key), raw.Timestamp.UnixMilli(), heads.others(raw.Partition))
}

func (t *topicHeads) mayMove(hash uint32, raw *kgo.Record) bool {
	return !t.grown || t.unhashed || capture.MayMoveKey(hash, raw.Partition, raw.Timestamp.UnixMilli(), t.heads)
}

// noticeOlderKeys is for a record after a gap. If other partitions start with keys from before a change, a tombstone
// in the gap has not removed its row from the topic. The committed offsets may already be past those keys.
func (s *sinkRun) noticeOlderKeys(ctx context.Context, state *reading, raw *kgo.Record) error {
	rules, err := s.cleanupOf(ctx, raw.Topic)
	isRecent := s.polledMs-state.ReadMs <= rules.DeleteRetentionMs
	if err != nil || isRecent || !strings.Contains(rules.policy, "compact") {
		return err
	}
	if s.starts[raw.Topic] == nil {
		s.starts[raw.Topic], err = s.readHeadsAt(ctx, raw.Topic, atLogStart, nil)
	}
	if err != nil {
		return err
	}
	starts, format := s.starts[raw.Topic], s.keyFormat(raw.Key)
	hasMoved := !starts.mayMove(s.keyHash(raw), raw)
	for _, h := range starts.others(raw.Partition) {
		isReplaced := h.Format != 0 && h.Format != format && h.TimeMs < raw.Timestamp.UnixMilli()
		hasMoved = hasMoved || isReplaced
	}
	if hasMoved {
		state.KeysChanged()
		state.Advance(starts.oldestMs()) // a tombstone is later than its row
	}
	return nil
}

// oldestMs returns the earliest timestamp of the heads. At least one must have a row.
func (t *topicHeads) oldestMs() int64 {
	oldest := int64(math.MaxInt64)
	for _, h := range t.heads {
		if h.HasRow {
			oldest = min(oldest, h.TimeMs)
		}
	}
	return oldest
}
