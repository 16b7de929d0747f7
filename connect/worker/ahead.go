package worker

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
)

// decoded holds the leading records of the next batch, which were decoded while the sink wrote the previous batch.
type decoded struct {
	raw   []*kgo.Record
	slots []sdk.Record // one for each record of the batch; only the keys, values and headers are set
}

// has reports whether the slot at an index holds a record.
func (d decoded) has(i int, raw *kgo.Record) bool { return i < len(d.raw) && d.raw[i] == raw }

// decodeAhead decodes the next batch until stop is called. Decoding has no effects, unlike transforms and dead
// letters. It ends at the first record that needs more, and convert repeats that record.
func (s *sinkRun) decodeAhead(ctx context.Context) (stop func(failed error)) {
	if s.table != nil || s.polled.empty() { // a table's Decode shares state with its Put
		return func(error) {}
	}
	var next []*kgo.Record
	for _, p := range s.polled.peek(s.batch, s.lanes) {
		next = append(next, p.Records...)
	}
	ctx, cancel := context.WithCancel(ctx)
	var stopped atomic.Bool
	done := make(chan decoded, 1)
	go func() {
		slots, n := make([]sdk.Record, len(next)), 0
		defer func() {
			_ = recover() // the panic recurs in convert, where it fails the task
			done <- decoded{next[:n], slots}
		}()
		for ; n < len(next) && !stopped.Load(); n++ {
			if marker, err := truncateOf(next[n]); err != nil || marker.ID != 0 {
				return
			}
			if _, err := s.decode(ctx, next[n], &slots[n]); err != nil {
				return
			}
		}
	}()
	return func(failed error) {
		defer cancel()
		if stopped.Store(true); failed != nil {
			cancel()
		}
		s.ahead = <-done
	}
}
