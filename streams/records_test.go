package streams

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams/internal/engine"
)

// slowPromises delays each promise until the channel is closed.
type slowPromises chan struct{}

func (c slowPromises) OnProduceRecordUnbuffered(*kgo.Record, error) { <-c }

// TestCommitWaitsForUnbufferedRecords produces a record that the client rejects without buffering it. A commit that
// did not wait for this error would lose the record.
func TestCommitWaitsForUnbufferedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := make(slowPromises)
		offline := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
		cl, err := kgo.NewClient(kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(offline), kgo.MaxBufferedBytes(10), kgo.WithHooks(slow))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		s := &session{a: &App{}, cl: cl}
		s.results.done = s.written
		outcome := make(chan error, 1)
		go func() {
			outcome <- s.writeAll(t.Context(), []engine.Message{{Topic: "out", Partition: -1, Value: make([]byte, 11)}})
		}()
		synctest.Wait()
		close(slow)
		err = <-outcome
		if !errors.Is(err, kerr.MessageTooLarge) {
			t.Errorf("got %v", err)
		}
	})
}

func TestOutboxReusesRecords(t *testing.T) {
	o := &outbox{done: func(*kgo.Record, error) {}}
	plain, withHeader := &engine.Message{Topic: "out"}, &engine.Message{Topic: "out", Headers: []Header{{Key: "h"}}}
	pending, _ := o.next(withHeader)
	seen := map[*kgo.Record]bool{}
	const blocks = 100
	for i := range blocks * blockLen {
		m := []*engine.Message{plain, plain, withHeader}[i%3]
		r, promise := o.next(m)
		if r == pending || len(r.Headers) != len(m.Headers) || r.Context != nil {
			t.Fatalf("record %d is in use, or has earlier fields: %+v", i, r)
		}
		seen[r], r.Context = true, t.Context()
		promise(r, nil)
	}
	if len(seen) > blocks*blockLen*3/4 { // with the race detector, a pool drops a quarter of its items
		t.Errorf("%d of %d records were new", len(seen), blocks*blockLen)
	}
}
