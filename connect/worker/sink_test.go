package worker

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/sdk"
)

// slowSink is a sink whose Flush blocks. It counts the calls that arrive before the first call
// returns.
type slowSink struct {
	release chan struct{}
	calls   atomic.Int32
}

func (s *slowSink) Put(context.Context, []sdk.Record) error { return nil }
func (s *slowSink) Close() error                            { return nil }
func (s *slowSink) ClosePartitions([]sdk.TopicPartition)    { s.calls.Add(1) }
func (s *slowSink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) {
	s.calls.Add(1)
	<-s.release
	return map[sdk.TopicPartition]int64{}, nil
}

// TestOneAtATime checks that a sink is not notified of revoked partitions until its final flush has
// returned.
func TestOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := &slowSink{release: make(chan struct{})}
		plan, wrong := NewPlan(Connectors{{Name: "slow", Kind: sdk.Sink}}, nil, map[string]string{"name": "a", "connector.class": "slow", "topics": "t"})
		if len(wrong) > 0 {
			t.Fatal(wrong)
		}
		place := sdk.TopicPartition{Topic: "t"}
		task, err := (&run{Worker: New(Config{}, Edges{Clock: sysclock.New()}), log: slog.New(slog.DiscardHandler)}).newTask(plan)
		if err != nil {
			t.Fatal(err)
		}
		s := newSinkRun(task)
		s.to, s.next[place], s.offered[place] = to, 5, 5
		var interrupted error
		s.owned, s.lease.heartbeat = t.Context(), func(context.Context) error { return nil }
		s.lease.interrupt = func(cause error) { interrupted = cause }
		go func() {
			if err := s.flush(t.Context()); err != nil {
				t.Error(err)
			}
		}()
		synctest.Wait()
		go s.revoked(t.Context(), nil, map[string][]int32{"t": {0}})
		synctest.Wait()
		if n := to.calls.Load(); n != 1 {
			t.Errorf("%d calls at a time", n)
		}
		close(to.release)
		synctest.Wait()
		if n := to.calls.Load(); n != 3 || interrupted != nil {
			t.Errorf("%d calls in all, %v", n, interrupted)
		}
	})
}
