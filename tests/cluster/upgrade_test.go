package cluster

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// firstFormat is the first commit whose data directories every later version opens.
const firstFormat = "1b15d4d"

// TestRollingUpgrade upgrades three nodes of version 0.1.0 one by one while a compacted topic is written to.
// No node compacts it before the last one is upgraded; then all do, and every key keeps its newest value.
func TestRollingUpgrade(t *testing.T) {
	peer.Heavy(t) // builds another release
	ctx, cancel := context.WithTimeout(context.Background(), 2*waitTimeout)
	defer cancel()
	const topic = "compacted"
	cluster := node.StartReleased(t, node.Released(t, firstFormat), append([]string{"--set", "log.cleaner.backoff.ms=100"}, nodeFlags...)...)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Kafka()...), kgo.DefaultProduceTopic(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	policy := "compact"
	if _, err := admin.CreateTopic(ctx, 1, 3, map[string]*string{"cleanup.policy": &policy}, topic); err != nil {
		t.Fatal(err)
	}
	newest, commits := map[string]string{}, int64(0)
	write := func() {
		t.Helper()
		var records []*kgo.Record
		for range 2000 {
			commits++
			k, v := fmt.Sprintf("k%d", commits*commits%101), fmt.Sprintf("%d %0200d", commits, 0)
			newest[k] = v
			records = append(records, kgo.KeyStringRecord(k, v))
		}
		if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, commits, -1)
		if err := admin.CommitAllOffsets(ctx, "readers", offsets); err != nil {
			t.Fatal(err)
		}
	}
	compacts := func(id int32) bool { return strings.Contains(cluster.Log(id), "log-cleaned topic="+topic) }
	for id := int32(1); id <= node.Nodes; id++ {
		for range 5 {
			write()
		}
		for other := int32(1); other <= node.Nodes; other++ {
			if compacts(other) {
				t.Fatalf("node %d compacts before node %d is upgraded", other, id)
			}
		}
		done := make(chan error, 1)
		go func() { done <- cluster.Upgrade(id) }()
		for upgrading := true; upgrading; {
			select {
			case err := <-done:
				if err != nil {
					t.Fatal(err)
				}
				upgrading = false
			default:
				write()
			}
		}
	}
	for id := int32(1); id <= node.Nodes; id++ {
		for !compacts(id) {
			write()
		}
	}
	got := map[string]string{}
	reader, err := kgo.NewClient(kgo.SeedBrokers(cluster.Kafka()...), kgo.ConsumeTopics(topic))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for records, next := 0, int64(0); next < commits; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("at offset %d of %d: %v", next, commits, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < next {
				t.Errorf("offset %d after %d", r.Offset, next)
			}
			got[string(r.Key)], next = string(r.Value), r.Offset+1
			records++
		})
		t.Logf("%d records up to offset %d", records, next)
	}
	for k, v := range newest {
		if got[k] != v {
			t.Errorf("%s is %.20q, want %.20q", k, got[k], v)
		}
	}
	committed, err := admin.FetchOffsets(ctx, "readers")
	if o, ok := committed.Lookup(topic, 0); err != nil || !ok || o.At != commits {
		t.Errorf("committed is %+v, want %d: %v", o, commits, err)
	}
}
