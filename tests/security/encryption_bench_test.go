package security

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// BenchmarkEncryption produces and consumes 1 GB of 1 kB records on a node with and without
// encryption. It reports the throughput, and the node's CPU time for each. Run it with
// -benchtime 1x. It needs Linux.
func BenchmarkEncryption(b *testing.B) {
	const recordBytes, records, partitions = 1000, 1_000_000, 6
	value := make([]byte, recordBytes)
	rand.NewChaCha8([32]byte{}).Read(value)
	_, encrypted := newKeyFile(b)
	for i, flags := range [][]string{nil, encrypted} {
		b.Run([]string{"off", "on"}[i], func(b *testing.B) {
			for b.Loop() {
				n := node.Start(b, node.Options{Flags: flags})
				client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(50_000))
				if err == nil {
					_, err = kadm.NewClient(client).CreateTopic(b.Context(), partitions, 1, nil, "t")
				}
				if err != nil {
					b.Fatal(err)
				}
				measure(b, n, "produce", recordBytes*records, func(ctx context.Context) error {
					first := kgo.AbortingFirstErrPromise(client)
					for range records {
						client.Produce(ctx, kgo.SliceRecord(value), first.Promise())
					}
					return first.Err()
				})
				measure(b, n, "consume", recordBytes*records, func(ctx context.Context) (err error) {
					client.AddConsumeTopics("t")
					for got := 0; got < records && err == nil; {
						fetches := client.PollFetches(ctx)
						got, err = got+fetches.NumRecords(), fetches.Err()
					}
					return err
				})
				client.Close()
				n.Kill()
			}
		})
	}
}

func measure(b *testing.B, n *node.Node, name string, bytes float64, work func(context.Context) error) {
	began, node, client := time.Now(), cpuSeconds(b, n.PID), cpuSeconds(b, os.Getpid())
	if err := work(b.Context()); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(bytes/1e6/time.Since(began).Seconds(), name+"-MB/s")
	b.ReportMetric((cpuSeconds(b, n.PID)-node)/(bytes/1e9), name+"-node-CPU-s/GB")
	b.ReportMetric((cpuSeconds(b, os.Getpid())-client)/(bytes/1e9), name+"-client-CPU-s/GB")
}

// cpuSeconds returns the user and system time of a process.
func cpuSeconds(b *testing.B, pid int) (seconds float64) {
	const ticksPerSecond = 100
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		b.Skip(err)
	}
	for _, field := range strings.Fields(string(text[strings.LastIndex(string(text), ")"):]))[12:14] {
		ticks, _ := strconv.ParseFloat(field, 64)
		seconds += ticks / ticksPerSecond
	}
	return seconds
}
