package journal_test

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/connect/internal/journal"
)

// After a new leader has claimed the topic, the old leader's writes have no effect. The entries of
// one call are written atomically.
func TestClaim(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	got := map[string]string{}
	open := func(take func(key, value []byte, _ int64)) *journal.Journal {
		return follow(ctx, t, cluster, sysclock.New(), take)
	}
	ignore := func(_, _ []byte, _ int64) {}
	old, next := open(ignore), open(func(key, value []byte, _ int64) { got[string(key)] = string(value) })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(old.Claim(ctx, "leader"))
	must(old.Write(ctx, journal.Entry{Key: "a", Value: []byte("old")}))
	must(next.Claim(ctx, "leader"))
	if err := old.Write(ctx, journal.Entry{Key: "a", Value: []byte("late")}, journal.Entry{Key: "b", Value: []byte("late")}); !errors.Is(err, journal.ErrFenced) {
		t.Errorf("the old leader's write ends with %v", err)
	}
	must(next.Write(ctx, journal.Entry{Key: "c", Value: []byte("new")}))
	done := make(chan struct{})
	reading, stop := context.WithCancel(ctx)
	go func() { defer close(done); next.Run(reading) }()
	must(next.CatchUp(ctx))
	stop()
	<-done
	if len(got) != 2 || got["a"] != "old" || got["c"] != "new" {
		t.Errorf("the topic contains %v", got)
	}
	must(old.Claim(ctx, "leader")) // the old leader is elected again
	must(old.Write(ctx, journal.Entry{Key: "a", Value: []byte("again")}))
}

// follow opens a Journal for the topic "configs". Its clients are closed when the test ends.
func follow(ctx context.Context, t *testing.T, cluster *kfake.Cluster, on clock.Clock, take func(key, value []byte, at int64)) *journal.Journal {
	t.Helper()
	j, err := journal.Open(ctx, journal.Config{
		Topic: "configs", Partitions: 1, Clock: on, Logger: slog.New(slog.DiscardHandler), Take: take,
		Client: func(opts ...kgo.Opt) (*kgo.Client, error) {
			client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(cluster.ListenAddrs()...))...)
			if err == nil {
				t.Cleanup(client.Close)
			}
			return client, err
		},
		CloseClient: (*kgo.Client).Close,
	})
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// The claiming process can write again after a caller canceled its context during a commit.
func TestCanceledCommit(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	j := follow(t.Context(), t, cluster, sysclock.New(), func(_, _ []byte, _ int64) {})
	if err := j.Claim(t.Context(), "leader"); err != nil {
		t.Fatal(err)
	}
	canceled, leave := context.WithCancel(t.Context())
	cluster.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
		leave()
		return nil, errors.New("the connection ends"), true
	})
	if err := j.Write(canceled, journal.Entry{Key: "a", Value: []byte("1")}); err == nil {
		t.Fatal("a write succeeded although its commit was not confirmed")
	}
	if err := j.Write(t.Context(), journal.Entry{Key: "a", Value: []byte("2")}); err != nil {
		t.Errorf("the next write: %v", err)
	}
}

// After Settle, CatchUp also reads records that were committed after the start of another
// producer's open transaction.
func TestSettle(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var last atomic.Pointer[string]
	j := follow(t.Context(), t, cluster, sysclock.New(), func(_, value []byte, _ int64) { last.Store(new(string(value))) })
	reading, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	all.Go(func() { j.Run(reading) })

	dead, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.TransactionalID("dead"), kgo.DefaultProduceTopic("configs"))
	if err != nil {
		t.Fatal(err)
	}
	defer dead.Close()
	if err := errors.Join(dead.BeginTransaction(), dead.ProduceSync(t.Context(), kgo.StringRecord("open")).FirstErr()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(j.Claim(t.Context(), "source"), j.Write(t.Context(), journal.Entry{Key: "a", Value: []byte("mine")})); err != nil {
		t.Fatal(err)
	}
	asked := make(chan struct{})
	var times atomic.Int32
	cluster.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if times.Add(1) == 3 { // Settle has seen the open transaction
			close(asked)
		}
		return nil, nil, false
	})
	all.Go(func() {
		select {
		case <-asked:
			if err := dead.EndTransaction(reading, kgo.TryAbort); err != nil {
				t.Error(err)
			}
		case <-reading.Done():
		}
	})
	if err := errors.Join(j.Settle(t.Context()), j.CatchUp(t.Context())); err != nil {
		t.Fatal(err)
	}
	if got := last.Load(); got == nil || *got != "mine" {
		t.Error("what was committed behind an open transaction was not read")
	}
}

// fastClock shortens long sleeps and counts them.
type fastClock struct {
	clock.Clock
	waits atomic.Int32
}

func (h *fastClock) Sleep(d time.Duration, done <-chan struct{}) bool {
	if d < time.Second || h.waits.Load() > 2 {
		return h.Clock.Sleep(d, done)
	}
	if !h.Clock.Sleep(d/10, done) {
		return false
	}
	h.waits.Add(1)
	return true
}

// If no records arrive, CatchUp succeeds only when it has read a barrier.
func TestStalledFetch(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	on := &fastClock{Clock: sysclock.New()}
	var taken atomic.Int32
	cluster.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if req.(*kmsg.FetchRequest).MaxWaitMillis > 0 && on.waits.Load() < 2 { // the reader's fetches stall
			cluster.SleepControl(func() { on.Clock.Sleep(10*time.Millisecond, t.Context().Done()) })
			return req.ResponseKind(), nil, true
		}
		return nil, nil, false
	})
	j := follow(t.Context(), t, cluster, on, func(_, _ []byte, _ int64) { taken.Add(1) })
	if err := j.Write(t.Context(), journal.Entry{Key: "a", Value: []byte("1")}); err != nil {
		t.Fatal(err)
	}
	reading, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	all.Go(func() { j.Run(reading) })
	if err := j.CatchUp(t.Context()); err != nil || taken.Load() != 1 {
		t.Errorf("caught up with %d records of 1: %v", taken.Load(), err)
	}

	admin, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	gone := kadm.Offsets{}
	gone.AddOffset("configs", 0, 1, -1)
	if resp, err := kadm.NewClient(admin).DeleteRecords(t.Context(), gone); err != nil || resp.Error() != nil {
		t.Fatal(err, resp.Error())
	}
	on.waits.Store(2)
	late := follow(t.Context(), t, cluster, on, func(_, _ []byte, _ int64) { taken.Add(1) })
	all.Go(func() { late.Run(reading) })
	if err := late.CatchUp(t.Context()); err != nil || taken.Load() != 1 {
		t.Errorf("caught up with an emptied topic after %d records: %v", taken.Load(), err)
	}
}
