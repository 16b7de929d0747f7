package wake

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestFetchesDoNotStall sets a consumer's offsets many times in a row. Without the option, the
// consumer stalls after a few hundred rounds on two CPUs.
func TestFetchesDoNotStall(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("t"), kgo.DefaultProduceTopic("t"), kgo.FetchMaxWait(10*time.Millisecond), Option())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := cl.ProduceSync(ctx, kgo.StringRecord("a")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for round, began := 0, time.Now(); time.Since(began) < 2*every; round++ {
		if fetches := cl.PollFetches(ctx); fetches.NumRecords() == 0 {
			t.Fatalf("round %d: %v", round, fetches.Err())
		}
		for range 20 {
			cl.SetOffsets(map[string]map[int32]kgo.EpochOffset{"t": {0: {Epoch: -1, Offset: 0}}})
		}
	}
}

// Without the option, the client keeps dialing the stopped broker for five minutes.
func TestOffsetFetchLeavesAStoppedCoordinator(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), Option())
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	request := &kmsg.OffsetFetchRequest{Group: "g"}
	if _, err := cl.Request(ctx, request); err != nil {
		t.Fatal(err)
	}
	if err := cluster.RemoveNode(cluster.CoordinatorFor("g")); err != nil {
		t.Fatal(err)
	}
	err = wait.Until(ctx, func() error {
		_, err := cl.Request(ctx, request)
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
