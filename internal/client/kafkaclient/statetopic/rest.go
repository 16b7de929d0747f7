package statetopic

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// rest pauses for Config.Rest if a poll has returned the last records, unless a caller waits for the reader.
func (r *Reader) rest(ctx context.Context, fetches kgo.Fetches) {
	if r.cfg.Rest == 0 || !endsLogs(fetches) {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.mu.Lock()
	r.endRest = cancel
	awaited := r.waiters > 0
	r.mu.Unlock()
	if !awaited {
		r.cfg.Clock.Sleep(r.cfg.Rest, ctx.Done())
	}
}

// hurry keeps the reader from resting until done is called.
func (r *Reader) hurry() (done func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiters++
	if r.endRest != nil {
		r.endRest()
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.waiters--
	}
}

// endsLogs reports whether a poll has records, and has left none in its partitions.
func endsLogs(fetches kgo.Fetches) bool {
	ends := fetches.NumRecords() > 0
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if len(p.Records) > 0 && p.Records[len(p.Records)-1].Offset+1 < p.LastStableOffset {
			ends = false
		}
	})
	return ends
}
