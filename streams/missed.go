package streams

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/kafkaclient/gap"
	"github.com/moldau/moldau/internal/protocol/capture"
	"github.com/moldau/moldau/streams/internal/engine"
)

// compactionAge is how long a session uses the configuration of an input topic.
const compactionAge = 10 * time.Second

// compactions caches the configurations of input topics for all tasks.
type compactions struct {
	byTopic   sync.Map   // of compaction
	reporting sync.Mutex // tasks run in parallel, but Config.OnDeleted need not be safe for that
}

type compaction struct {
	capture.Compaction
	enabled bool
	at      time.Time
}

// markTables sets engine.Source.Table, unless Transform receives all records of the source.
func (b *Builder) markTables() {
	feeds := map[*node]bool{}
	for _, n := range b.nodes {
		if n.op == "ToTable" || n.op == "VersionedTableFrom" {
			b.upstream(n, func(*node) bool { return false }, feeds)
		}
	}
	for _, n := range b.nodes {
		if n.source != nil && !n.source.Internal {
			n.source.Table = feeds[n] && !b.isOnlyTransformed(n)
		}
	}
}

// missed is the value for engine.Task.Missed.
func (s *session) missed(topic string, partition int32, g Gap, startedMs int64) error {
	expired, err := s.hasExpired(topic, partition, g, startedMs)
	switch {
	case err != nil:
		return Temporary(fmt.Errorf("cannot examine the offsets without records in %s-%d: %w", topic, partition, err))
	case !expired:
		return nil
	case s.a.cfg.OnDeleted == nil:
		return Fatal(fmt.Errorf("compaction has removed the unread offsets %d to %d, whose tombstones can have "+
			"expired, so a table could keep deleted rows. To compute it again, run kafka-streams-application-reset. "+
			"If the application then needs more than the topic's delete.retention.ms to catch up, raise that too. "+
			"To keep the rows, set Config.OnDeleted", g.From, g.To-1))
	}
	s.a.cfg.Logger.Warn("tombstones can have expired before they were read, so a table can keep deleted rows",
		"topic", topic, "partition", partition, "offset", g.From, "count", g.To-g.From)
	s.compactions.reporting.Lock()
	defer s.compactions.reporting.Unlock()
	s.a.cfg.OnDeleted(Deleted{topic, partition, g.From, g.To})
	return nil
}

// commitStopAtGap commits if tasks have stopped at gaps, and none has failed otherwise. Without that commit, a longer
// delete.retention.ms would let the next start pass those gaps.
func (s *session) commitStopAtGap(ctx context.Context, tasks []*engine.Task, turns []turn) {
	stopped := false
	for i, t := range tasks {
		if turns[i].err != nil && !t.HasStoppedAtGap() {
			return
		}
		stopped = stopped || turns[i].err != nil
	}
	if !stopped {
		return
	}
	err := s.commitAll(ctx)
	if err != nil {
		s.a.cfg.Logger.Warn("cannot commit the stop at missed deletions", "cause", err)
	}
}

func (s *session) hasExpired(topic string, partition int32, g Gap, startedMs int64) (bool, error) {
	if g.Stopped {
		return true, nil
	}
	c, err := s.compactionOf(topic)
	progress := capture.Progress{StartedMs: startedMs, ReadMs: g.ReadMs}
	if err != nil || !c.enabled || !progress.Expired(c.Compaction, time.Now().UnixMilli()) {
		return false, err
	}
	if g.Last {
		return true, nil
	}
	cl, err := s.a.newClient(gap.ReadAll(topic, partition, g.From)...)
	if err != nil {
		return false, err
	}
	defer cl.Close()
	aborted, err := gap.Retained(s.cl.Context(), sysclock.New(), cl, g.From, g.To)
	return !aborted, err
}

func (s *session) compactionOf(topic string) (c compaction, err error) {
	cached, _ := s.compactions.byTopic.Load(topic)
	c, known := cached.(compaction)
	if known && time.Since(c.at) < compactionAge {
		return c, nil
	}
	ctx, cancel := context.WithTimeout(s.cl.Context(), gapTimeout)
	defer cancel()
	c.at = time.Now()
	c.Compaction, c.enabled, err = gap.Compaction(ctx, s.cl, topic)
	if err == nil {
		s.compactions.byTopic.Store(topic, c)
	}
	return c, err
}
