package records

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/base/budget"
)

func TestSearchWaitsForTheBudget(t *testing.T) {
	const count = 6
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
	for range count {
		err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 500_000)}).FirstErr()
		if err != nil {
			t.Fatal(err)
		}
	}
	memory := budget.WithLimit(1 << 20)
	stalled := memory.Open(budget.Buffers)
	stalled.Exceeds(1 << 20)
	var released atomic.Bool
	search := func(memory *budget.Budget, report func([]*Record, Progress) error) {
		reader := &Reader{Client: client, Topic: "t", Memory: memory}
		p, err := reader.Search(t.Context(), sysclock.New(), Query{Ranges: []Range{{To: count}}}, report)
		if err != nil || p.Found != count {
			t.Errorf("found %d records: %v", p.Found, err)
		}
	}
	var waiting sync.WaitGroup
	waiting.Go(func() {
		search(memory, func(found []*Record, _ Progress) error {
			if len(found) > 0 && !(released.Load() && memory.Crowded()) {
				t.Error("the search holds records that the budget does not cover")
			}
			return nil
		})
	})
	search(nil, func([]*Record, Progress) error { return nil }) // takes as long as the other one would
	released.Store(true)
	stalled.Close()
	waiting.Wait()
	if memory.Crowded() {
		t.Error("the finished search is still charged")
	}
}
