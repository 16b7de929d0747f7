package cluster

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// steadyLoad sends numbered records with the default client settings, and measures their latency.
type steadyLoad struct {
	mu        sync.Mutex
	latencies []time.Duration
	failures  []error
}

func (l *steadyLoad) run(ctx context.Context, client *kgo.Client) {
	pace := time.NewTicker(2 * time.Millisecond)
	defer pace.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		<-pace.C
		began := time.Now()
		client.Produce(context.Background(), &kgo.Record{Topic: "rot", Value: fmt.Appendf(nil, "%01000d", n)}, func(_ *kgo.Record, err error) {
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.latencies = append(l.latencies, time.Since(began)); err != nil {
				l.failures = append(l.failures, err)
			}
		})
	}
}

func (l *steadyLoad) completed() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.latencies)
}

func p99(latencies []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(latencies))[len(latencies)*99/100]
}

// corruptBatch overwrites the end of the nth batch in a node's first segment, and returns the batch's
// offsets as the broker prints them.
func corruptBatch(t *testing.T, n *node.Node, topic string, nth int) string {
	t.Helper()
	name := filepath.Join(n.Data, topic+"-0", "00000000000000000000.log")
	raw, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	at, size := 0, 0
	for range nth + 1 {
		at += size
		size = 12 + int(binary.BigEndian.Uint32(raw[at+8:]))
	}
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("rotten"), int64(at+size-6)); err != nil {
		t.Fatal(err)
	}
	first, delta := binary.BigEndian.Uint64(raw[at:]), binary.BigEndian.Uint32(raw[at+23:])
	if delta == 0 {
		return fmt.Sprint(first)
	}
	return fmt.Sprintf("%d-%d", first, first+uint64(delta))
}

// The segments of all three nodes are corrupted under load. No send fails, and no record is lost.
func TestSegmentIsCorruptedUnderLoad(t *testing.T) {
	peer.Heavy(t)
	const phase = 3000 // records
	c := node.StartCluster(t, "--set", "moldau.scrub.interval.ms=1000")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	moldau := func(status int, input string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(ctx, node.Binary(t), append(args, "-b", c.Seeds())...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != status {
			t.Fatalf("moldau %v: %v\n%s", args, err, out)
		}
		if args[1] == "verify" {
			t.Logf("moldau %v\n%s", args, out)
		}
		return string(out)
	}
	await := func(what string, holds func() bool) {
		t.Helper()
		if err := wait.Until(ctx, func() error { return wait.Expect(holds(), "waiting for %s", what) }); err != nil {
			t.Fatal(err)
		}
	}
	moldau(0, "", "topic", "create", "rot", "-p", "1")
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.ConsumeTopics("rot"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	client.PauseFetchTopics("rot")

	var load steadyLoad
	var sending sync.WaitGroup
	loading, stop := context.WithCancel(ctx)
	defer stop()
	sending.Go(func() { load.run(loading, client) })
	await("the first records", func() bool { return load.completed() >= phase+phase/10 })
	leader, err := node.Leader(ctx, client, "rot", 0)
	if err != nil {
		t.Fatal(err)
	}
	corrupted := load.completed()
	corruptBatch(t, c.Node(leader), "rot", 10)
	await("the leader's repair", func() bool { return strings.Contains(c.Log(leader), "corruption-repaired") })
	if !strings.Contains(c.Log(leader), "leadership-handed-over") {
		t.Errorf("node %d did not hand over its leadership", leader)
	}
	await("further records", func() bool { return load.completed() >= corrupted+phase })
	for _, id := range c.Up() {
		corruptBatch(t, c.Node(id), "rot", 20+int(id))
	}
	moldau(0, "", "topic", "verify", "rot")
	stop()
	sending.Wait()
	if err := client.Flush(ctx); err != nil || len(load.failures) > 0 {
		t.Fatalf("%d sends failed: %v, %v", len(load.failures), load.failures, err)
	}
	before, during := p99(load.latencies[corrupted-phase:corrupted]), p99(load.latencies[corrupted:corrupted+phase])
	t.Logf("%d sends; p99 %v before the corruption, and %v with the handover and the repair", len(load.latencies), before, during)

	client.ResumeFetchTopics("rot")
	for next := 0; next < len(load.latencies); {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("read at offset %d: %v", next, err)
		}
		for _, r := range fetches.Records() {
			if r.Offset != int64(next) || string(r.Value) != fmt.Sprintf("%01000d", next) {
				t.Fatalf("record %d is missing or wrong", next)
			}
			next++
		}
	}

	// The same record is corrupted on all nodes.
	moldau(0, "", "topic", "create", "lost", "-p", "1")
	for _, value := range []string{"first", "second", "third"} {
		moldau(0, value+"\n", "produce", "lost")
	}
	moldau(0, "", "config", "alter", "broker", "--config", "moldau.scrub.interval.ms=0")
	await("the replication", func() bool {
		return strings.Count(moldau(0, "", "topic", "verify", "lost", "--format", "json"), `"end": 3`) == len(c.Up())
	})
	var offsets string
	for _, id := range c.Up() {
		offsets = corruptBatch(t, c.Node(id), "lost", 1)
	}
	if out := moldau(1, "", "topic", "verify", "lost"); !strings.Contains(out, "no replica has a good copy of offsets "+offsets+";") {
		t.Errorf("the command does not name offset %s", offsets)
	}
	moldau(0, "", "topic", "verify", "lost", "--accept-loss")
	if got := moldau(0, "", "consume", "lost", "-n", "2"); got != "first\nthird\n" {
		t.Errorf("the topic has %q", got)
	}
	if err := c.Fallen(); err != nil {
		t.Error(err)
	}
}
