package worker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/capture"
)

const (
	// parkedPollTime replaces pollTime while a record has just been parked.
	parkedPollTime = 50 * time.Millisecond
	// The pause between the checks of parked records is a quarter of the shortest wait, up to this limit.
	parkedPauseMax = 5 * time.Second
)

// parked is a record that must wait for the other partitions of its topic, which other tasks may own. It is a truncate,
// or a record whose key may come from another partition. Its partition is paused behind it.
type parked struct {
	raw       *kgo.Record
	truncate  capture.Truncate
	newFormat bool // the key format differs from the previous one in the partition
	since     clock.Mono
}

// admit returns the records that the sink may receive now, and parks those that must wait. After an error, it still
// returns the records before the error.
func (s *sinkRun) admit(ctx context.Context, batch []kgo.FetchTopicPartition) (ready []*kgo.Record, err error) {
	for _, p := range batch {
		if s.parkedIn(partitionOf(p.Records[0])) != nil {
			continue
		}
		n, err := s.admitPartition(ctx, p)
		if ready = append(ready, p.Records[:n]...); err != nil {
			return ready, err
		}
	}
	return ready, nil
}

// admitPartition returns the number of leading records that the sink may receive now.
func (s *sinkRun) admitPartition(ctx context.Context, p kgo.FetchTopicPartition) (int, error) {
	tp, to := partitionOf(p.Records[0]), s.copyOf(p.Topic)
	state, err := s.checkPosition(ctx, p)
	if err == nil {
		err = s.checkUnseen(ctx, tp, state)
	}
	if err == nil {
		err = s.noticeRegisteredKeys(ctx, p.Records)
	}
	if err == nil && s.appendsToTable(p.Topic) {
		transactional := slices.ContainsFunc(p.Records, func(r *kgo.Record) bool { return r.Attrs.IsTransactional() })
		err = s.reportCompacted(ctx, tp, gapsBefore(max(state.next, p.LogStartOffset), p.Records), transactional)
	}
	if err != nil {
		return 0, err
	}
	defer s.noteReading(tp, state)
	s.noticeGrowth(p.Topic)
	for i, raw := range p.Records {
		wait, err := s.inspect(ctx, to, state, raw)
		if err != nil {
			return i, err
		}
		state.next = raw.Offset + 1
		if wait != nil {
			s.park(wait)
			return i, nil
		}
	}
	return len(p.Records), nil
}

// inspect returns nil if a record need not wait.
func (s *sinkRun) inspect(ctx context.Context, to sdk.Copy, state *reading, raw *kgo.Record) (*parked, error) {
	if to.Mode == sdk.NoCopy {
		return nil, nil
	}
	marker, err := truncateOf(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", describe(partitionOf(raw), raw.Offset), err)
	}
	var format uint32
	if marker.ID == 0 && to.Mode != sdk.Inserts {
		format = s.keyFormat(raw.Key)
	}
	changes := state.formats.changes(format, func() string { return s.tableOf(ctx, raw) })
	if changes && state.formats.last != 0 {
		state.KeysChanged()
	}
	followsGap := capture.Unread(state.next, raw.Offset, raw.Attrs.IsTransactional()) > 0
	if followsGap && format != 0 && to.Mode == sdk.Mirrors {
		err = s.noticeOlderKeys(ctx, state, raw)
	}
	if followsGap && err == nil {
		err = s.checkCompacted(ctx, to, partitionOf(raw), state, raw.Offset)
	}
	if err != nil {
		return nil, err
	}
	state.Advance(min(raw.Timestamp.UnixMilli(), s.polledMs))
	if marker.ID != 0 && !s.skipsTruncates() {
		return &parked{raw: raw, truncate: marker}, nil
	}
	if format == 0 {
		return nil, nil
	}
	waits, err := s.mustWait(ctx, state, raw, changes)
	if err != nil {
		return nil, err
	}
	if waits {
		return &parked{raw: raw, newFormat: changes}, nil
	}
	state.formats.enter(format)
	return nil, nil
}

// park pauses a partition, and discards the records that the client has fetched after the parked record.
func (s *sinkRun) park(p *parked) {
	tp := partitionOf(p.raw)
	p.since, s.parkedDue = s.Clock.Mono(), 0
	s.polled.drop(tp)
	s.client.PauseFetchPartitions(map[string][]int32{tp.Topic: {tp.Partition}})
	after := kgo.EpochOffset{Epoch: -1, Offset: p.raw.Offset + 1}
	s.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{tp.Topic: {tp.Partition: after}})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parked[tp] = p
}

func (s *sinkRun) parkedIn(tp sdk.TopicPartition) *parked {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.parked[tp]
}

// unpark resumes a partition, if it has a parked record.
func (s *sinkRun) unpark(tp sdk.TopicPartition) {
	s.mu.Lock()
	_, was := s.parked[tp]
	delete(s.parked, tp)
	s.mu.Unlock()
	if was {
		s.client.ResumeFetchPartitions(map[string][]int32{tp.Topic: {tp.Partition}})
		s.observer.SetProblem(waitProblem(tp), "")
	}
}

func waitProblem(tp sdk.TopicPartition) string {
	return fmt.Sprintf("waiting %s-%d", tp.Topic, tp.Partition)
}

// allParked returns the parked records by topic and partition, and whether their partitions have uncommitted records.
func (s *sinkRun) allParked() (all []*parked, uncommitted bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp := range s.parked { //det:ok any partition decides
		uncommitted = uncommitted || s.offered[tp] > s.done[tp]
	}
	return slices.SortedFunc(maps.Values(s.parked), func(a, b *parked) int {
		return cmp.Or(cmp.Compare(a.raw.Topic, b.raw.Topic), cmp.Compare(a.raw.Partition, b.raw.Partition))
	}), uncommitted
}

// pollDuration returns how long the next poll may wait.
func (s *sinkRun) pollDuration() time.Duration {
	now := s.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.parked) == 0 {
		return pollTime
	}
	return min(max(s.parkedDue.Sub(now), parkedPollTime), pollTime)
}

// releaseParked commits the task's positions for the other tasks, and delivers the records whose wait has ended.
func (s *sinkRun) releaseParked(ctx context.Context) error {
	all, uncommitted := s.allParked()
	if len(all) == 0 || s.Clock.Mono() < s.parkedDue {
		return nil
	}
	s.mu.Lock()
	for _, p := range all { // the sink has accepted all earlier records, but may have received none
		s.next[partitionOf(p.raw)] = p.raw.Offset
	}
	s.mu.Unlock()
	if uncommitted {
		s.draining.Store(true)
	}
	err := s.flushOwned(ctx)
	if err != nil {
		return err
	}
	pause := parkedPauseMax
	var heads *topicHeads
	for i, p := range all {
		if i == 0 || p.raw.Topic != all[i-1].raw.Topic {
			heads, err = s.readHeads(ctx, p.raw.Topic)
		}
		if err == nil {
			err = s.release(ctx, p, heads)
		}
		if err != nil {
			return err
		}
		pause = min(pause, s.Clock.Mono().Sub(p.since)/4)
	}
	s.parkedDue = s.Clock.Mono().Add(max(pause, parkedPollTime))
	return nil
}

// release delivers a parked record if it need not wait any longer.
func (s *sinkRun) release(ctx context.Context, p *parked, topic *topicHeads) error {
	tp := partitionOf(p.raw)
	state := s.readingOf(tp)
	var ready bool
	switch {
	case p.truncate.ID == 0:
		mayChange := !p.newFormat || s.mayChangeFormat(p.raw, state.formats.last, topic)
		ready = mayChange && topic.mayMove(s.keyHash(p.raw), p.raw)
		if ready {
			state.formats.enter(s.keyFormat(p.raw.Key))
			s.noteReading(tp, state)
		}
	case tp.Partition != 0:
		ready = capture.MayPassTruncate(p.truncate, topic.heads[0])
	case s.isAcknowledged(tp.Topic, p.truncate.ID):
		ready = true
	default:
		ready = capture.MayTruncate(p.truncate, topic.heads[1:min(int(p.truncate.Partitions), len(topic.heads))])
	}
	if !ready {
		s.reportWait(p)
		return nil
	}
	err := s.owning(ctx, func() error { return s.put(ctx, []*kgo.Record{p.raw}) })
	if err != nil {
		return err
	}
	if p.truncate.ID != 0 && s.isAcknowledged(tp.Topic, p.truncate.ID) {
		s.forgetRows(tp)
	}
	s.unpark(tp)
	if p.truncate.ID == 0 || tp.Partition != 0 {
		return nil
	}
	s.draining.Store(true) // the commit releases the other partitions
	return s.flushOwned(ctx)
}

// reportWait reports a record that has waited for a long time.
func (s *sinkRun) reportWait(p *parked) {
	if s.Clock.Mono().Sub(p.since) < s.stallTime {
		return
	}
	tp := partitionOf(p.raw)
	text := fmt.Sprintf("The key format or the number of partitions changes at %s, which waits for the older records "+
		"of the other partitions. Check the other tasks.", describe(tp, p.raw.Offset))
	if p.truncate.ID != 0 {
		text = fmt.Sprintf("The truncate in %s waits for the other partitions. Check the other tasks and the source. "+
			"If a partition's offset is past the truncate, correct the destination and set %s=%s:%d.",
			describe(tp, p.raw.Offset), acknowledgedKey, tp.Topic, p.truncate.ID)
	}
	s.observer.SetProblem(waitProblem(tp), text)
}
