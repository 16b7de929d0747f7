package security

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/node"
)

// BenchmarkTenantIsolation measures the 99th percentile of one tenant's produce latency, in
// alternating rounds without and with a flood from another tenant. It reports their ratio.
func BenchmarkTenantIsolation(b *testing.B) {
	const rounds = 3
	n := startSharedNode(b)
	n.succeeds("root", "tenant create loud --member alice --max-partitions 500 --max-bytes 100GB --produce-rate 20MB")
	n.succeeds("root", "tenant create quiet --member bob")
	n.succeeds("alice", "topic create loud.records --partitions 6")
	n.succeeds("bob", "topic create quiet.records")
	victim := n.client("bob", kgo.ProducerLinger(0))
	var calm, flooded []time.Duration
	for b.Loop() {
		for range rounds {
			calm = append(calm, latencies(b, victim)...)
			stop := startFlooder(b, n)
			flooded = append(flooded, latencies(b, victim)...)
			stop()
		}
	}
	p99 := func(all []time.Duration) float64 {
		slices.Sort(all)
		return all[len(all)*99/100].Seconds() * 1000
	}
	b.ReportMetric(p99(calm), "calm-p99-ms")
	b.ReportMetric(p99(flooded), "flooded-p99-ms")
	b.ReportMetric(p99(flooded)/p99(calm), "ratio")
}

// latencies sends 200 records per second for ten seconds, one at a time.
func latencies(b *testing.B, client *kgo.Client) (all []time.Duration) {
	ticks := time.NewTicker(5 * time.Millisecond)
	defer ticks.Stop()
	for range 2000 {
		<-ticks.C
		began := time.Now()
		if err := client.ProduceSync(b.Context(), &kgo.Record{Topic: "quiet.records", Value: make([]byte, 1000)}).FirstErr(); err != nil {
			b.Fatal(err)
		}
		all = append(all, time.Since(began))
	}
	return all
}

// floodVariable passes the node's address to the flooding process.
const floodVariable = "MOLDAU_TEST_FLOOD"

// startFlooder runs BenchmarkFlooder in a process with the lowest CPU priority. A tenant's clients
// run on other machines, so their own work must not delay the node or the other tenant's client.
func startFlooder(b *testing.B, n sharedNode) (stop func()) {
	cmd := exec.Command("nice", "-n", "19", os.Args[0], "-test.run=^$", "-test.bench=^BenchmarkFlooder$", "-test.benchtime=1x")
	cmd.Env = append(os.Environ(), floodVariable+"="+n.Kafka)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.Fatal(err)
	}
	return func() {
		if err := errors.Join(input.Close(), cmd.Wait()); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkFlooder is the child process of BenchmarkTenantIsolation. It floods the node until its
// standard input is closed, and reports what the node accepted.
func BenchmarkFlooder(b *testing.B) {
	address := os.Getenv(floodVariable)
	if address == "" {
		b.Skip("runs only as a child of BenchmarkTenantIsolation")
	}
	ctx, stop := context.WithCancel(b.Context())
	var accepted floodCounts
	wait := flood(ctx, sharedNode{&node.Node{Kafka: address}, b}, &accepted)
	_, err := io.Copy(io.Discard, os.Stdin)
	stop()
	wait()
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(accepted.bytes.Load())/1e6/b.Elapsed().Seconds(), "MB/s")
	b.ReportMetric(float64(accepted.topics.Load())/b.Elapsed().Seconds(), "topics/s")
	b.ReportMetric(float64(accepted.connections.Load())/b.Elapsed().Seconds(), "connections/s")
}

// floodCounts is the part of a flood that the node accepted.
type floodCounts struct{ bytes, topics, connections atomic.Int64 }

// flood writes records, creates and deletes topics, and opens connections as fast as the node
// allows, until ctx is canceled. It ignores errors, because the node is expected to reject much.
func flood(ctx context.Context, n sharedNode, accepted *floodCounts) (wait func()) {
	var wg sync.WaitGroup
	loop := func(goroutines int, step func(i int)) {
		for g := range goroutines {
			wg.Go(func() {
				for i := g; ctx.Err() == nil; i += goroutines {
					step(i)
				}
			})
		}
	}
	producer, value := n.client("alice", kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedBytes(16<<20)), make([]byte, 10_000)
	count := func(r *kgo.Record, err error) {
		if err == nil {
			accepted.bytes.Add(int64(len(r.Value)))
		}
	}
	loop(1, func(int) { producer.Produce(ctx, &kgo.Record{Topic: "loud.records", Value: value}, count) })
	admin := kadm.NewClient(n.client("alice"))
	loop(2, func(i int) {
		name := fmt.Sprint("loud.", i)
		if _, err := admin.CreateTopic(ctx, 10, 1, nil, name); err == nil {
			accepted.topics.Add(1)
			_, _ = admin.DeleteTopic(context.WithoutCancel(ctx), name)
		}
	})
	loop(4, func(int) {
		if client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha512Mechanism())); err == nil {
			if client.Ping(ctx) == nil {
				accepted.connections.Add(1)
			}
			client.Close()
		}
	})
	return func() {
		wg.Wait()
		producer.Close()
	}
}
