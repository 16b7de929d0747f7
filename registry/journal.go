package registry

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/registry/internal/store"
)

// retryBackoff is the delay before a failed request is retried.
const retryBackoff = 100 * time.Millisecond

// journal reads the schemas topic into the store. The topic has one partition.
type journal struct {
	host   *service.Host
	store  *store.Store
	topic  string
	reader *statetopic.Reader
}

func newJournal(h *service.Host, s *store.Store, topic string) (*journal, error) {
	l := &loader{visible: s, target: s.Empty()}
	reader, err := statetopic.New(statetopic.Config{
		Topic: topic, NewClient: h.Client, Clock: h.Clock, Logger: h.Logger, Health: h, Rebuilder: l,
		Reloading: h.Reloading, ReadsMirror: true,
		ReplicasMax: int(max(h.Settings.Number("kafkastore.topic.replication.factor"), 0)),
		Apply: func(r *kgo.Record) {
			if err := l.target.Apply(store.Record{Key: r.Key, Value: r.Value}, r.Timestamp.UnixMilli()); err != nil {
				h.Logger.Warn("skipping a record that cannot be read", "topic", topic, "offset", r.Offset, "error", err)
			}
		},
		Aborted: func(int32) { l.target.Aborted() },
	})
	return &journal{host: h, store: s, topic: topic, reader: reader}, err
}

// catchUp reads the topic to its current end. If compaction has removed the last
// records, it writes a no-op record with w and waits for that record.
func (j *journal) catchUp(ctx context.Context, w *writer) error {
	return j.reader.CatchUp(ctx, func(ctx context.Context) (statetopic.Offsets, error) {
		end, err := w.write(ctx, j.store.Noop())
		return statetopic.Offsets{0: end}, err
	})
}

// barrier writes a record with w and waits until the store has applied that record. The store then
// includes every change that was acknowledged before the call.
func (j *journal) barrier(ctx context.Context, w *writer) error {
	return j.reader.Barrier(ctx, func(ctx context.Context) (statetopic.Offsets, error) {
		end, err := w.write(ctx, store.Barrier())
		return statetopic.Offsets{0: end}, err
	})
}

// loader is the statetopic.Rebuilder of the store.
//
// Compaction can overtake a reader: it removes both a version that the reader has applied and
// the tombstone that the reader has not seen yet. The reader would keep the deleted version
// and treat a new version with the same number as a conflict.
type loader struct {
	visible   *store.Store   // serves requests
	target    *store.Store   // receives records; the same as visible once the pass is published
	conflicts []store.Record // found by the previous pass
}

// Reset implements statetopic.Rebuilder.
func (l *loader) Reset(int32) { l.conflicts, l.target = l.target.Contradicted(), l.target.Empty() }

// Progress implements statetopic.Rebuilder. It reserves the IDs read so far, because
// catchUp may write the highest IDs to the topic before the pass ends.
func (l *loader) Progress(int32) { l.visible.ReserveIDs(l.target) }

// Publish implements statetopic.Rebuilder. It rejects a pass with conflicts that concurrent
// compaction may have caused. Conflicts that two consecutive passes find are real.
func (l *loader) Publish(_ int32, gaps bool) bool {
	found := l.target.Contradicted()
	if gaps && len(found) > 0 && !slices.EqualFunc(found, l.conflicts, func(a, b store.Record) bool { return bytes.Equal(a.Key, b.Key) }) {
		return false
	}
	l.visible.Replace(l.target)
	l.target = l.visible
	return true
}
