package streams

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/protocol/capture"
	"github.com/moldau/moldau/streams/internal/engine"
)

// The client needs a kgo.Record for each record that it fetches or produces. This file reuses their memory. It never
// reuses keys, values or headers, because tasks, stores and user functions keep them.

// mayRecycle reports whether the polled records of a client can return to its recordpool. Config.Client may add a
// pool that would reuse their bytes, or a hook that the client can call after the poll.
func mayRecycle(cl *kgo.Client) bool {
	pools, _ := cl.OptValue(kgo.WithPools).([]kgo.Pool)
	hooks, known := cl.OptValue(kgo.WithHooks).([]kgo.Hook)
	return len(pools) == 1 && known && !slices.ContainsFunc(hooks, seesRecords)
}

func seesRecords(h kgo.Hook) bool {
	switch h.(type) {
	case *fetchlimit.Limiter:
	case kgo.HookFetchRecordBuffered, kgo.HookFetchRecordUnbuffered:
		return true
	}
	return false
}

// blockLen is the number of records in a recordBlock.
const blockLen = 128

// promise is the callback of a produced record.
type promise = func(*kgo.Record, error)

// outbox provides the records that a session produces, and passes their outcomes to done.
type outbox struct {
	done       promise
	block      *recordBlock
	used       int       // the records of block that were provided
	free       sync.Pool // of *recordBlock
	unanswered sync.WaitGroup
	headers    atomic.Int64 // of the unanswered records
}

// headerBytes returns the memory of the buffered headers. The client counts only their keys and values.
func (o *outbox) headerBytes() int { return int(o.headers.Load()) * engine.HeaderBytes }

// recordBlock is free again when the client has called the promises of all its records. The client calls promises
// serially, and does not use a record after its promise.
type recordBlock struct {
	records  [blockLen]kgo.Record
	answered int
	promise  promise
}

// next returns the record for a message. The caller must produce it with the returned promise.
func (o *outbox) next(m *engine.Message) (*kgo.Record, promise) {
	if o.block == nil || o.used == blockLen {
		o.block, o.used = o.freeBlock(), 0
	}
	r := &o.block.records[o.used]
	o.used++
	o.unanswered.Add(1)
	r.Topic, r.Partition, r.Key, r.Value, r.Timestamp = m.Topic, m.Partition, m.Key, m.Value, time.UnixMilli(m.Time)
	if len(m.Headers) > 0 {
		r.Headers = resultHeaders(m.Headers)
		o.headers.Add(int64(len(r.Headers)))
	}
	return r, o.block.promise
}

// resultHeaders returns the headers that a result inherits. A marker of a change event describes only the topic of the
// input. On a result, that of a truncate would make sinks delete all rows.
func resultHeaders(inherited []Header) []kgo.RecordHeader {
	headers := make([]kgo.RecordHeader, 0, len(inherited))
	for _, h := range inherited {
		if !capture.IsMarker(h.Key) {
			headers = append(headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
		}
	}
	return headers
}

func (o *outbox) freeBlock() *recordBlock {
	if b, ok := o.free.Get().(*recordBlock); ok {
		return b
	}
	b := &recordBlock{}
	b.promise = func(r *kgo.Record, err error) {
		o.done(r, err)
		if len(r.Headers) > 0 {
			o.headers.Add(-int64(len(r.Headers)))
		}
		*r = kgo.Record{}
		b.answered++
		if b.answered == blockLen {
			b.answered = 0
			o.free.Put(b)
		}
		o.unanswered.Done()
	}
	return b
}

// flush waits for the promises of all produced records. The client's Flush omits the records that it rejects without
// buffering them, such as those above its limits.
func (s *session) flush(ctx context.Context) error {
	if err := s.cl.Flush(ctx); err != nil {
		return err
	}
	s.results.unanswered.Wait()
	s.changes.unanswered.Wait()
	return nil
}
