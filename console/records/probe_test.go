package records

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/budget"
)

// workClock advances only when the test simulates work.
type workClock struct {
	clock.Clock
	now atomic.Int64
}

func (c *workClock) Mono() clock.Mono { return clock.Mono(c.now.Load()) }

func (c *workClock) Sleep(time.Duration, <-chan struct{}) bool { return true }

func (c *workClock) work() { c.now.Add(int64(20 * time.Millisecond)) }

// TestOwnWorkIsNoSlowBroker checks that, on one CPU, time spent in the filter does not lower the
// rate, but broker latency does.
func TestOwnWorkIsNoSlowBroker(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	on := &workClock{}
	s := &search{
		Reader: &Reader{Memory: budget.New(), Client: client, Topic: "t"}, clock: on,
		working: make(chan struct{}, readersMax), pace: settled(0, 1),
		q:      Query{Filter: func(*Record) bool { on.work(); return false }},
		report: func([]*Record, Progress) error { return nil },
	}
	if err := s.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stop()
	for range readersMax {
		readers.Go(func() {
			for ctx.Err() == nil {
				s.read(ctx, Range{To: 1}, s.foundIn)
			}
		})
	}
	slowed := func() bool {
		before := s.pace.rate // only probes change it
		if err := s.probe(ctx, near); err != nil {
			t.Fatal(err)
		}
		return s.pace.rate < before
	}
	for i := range 200 {
		if slowed() {
			t.Fatalf("probe %d took the search's own work for a slow broker", i)
		}
	}
	cluster.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
		on.work()
		return nil, nil, false
	})
	if !slowed() {
		t.Error("the search did not slow down for a slow broker")
	}
}
