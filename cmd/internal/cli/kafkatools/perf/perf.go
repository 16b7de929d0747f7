// Package perf implements Kafka's performance tests for producers, consumers, share consumers and
// end-to-end latency.
package perf

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

const mebibyte = 1 << 20

// Tools returns the performance tests.
func Tools() []tool.Tool {
	const prefix = "org.apache.kafka.tools."
	return []tool.Tool{
		{Name: "kafka-producer-perf-test", Class: prefix + "ProducerPerformance", Summary: "Measure the throughput and latency of a producer.", Run: runProducer},
		{Name: "kafka-consumer-perf-test", Class: prefix + "ConsumerPerformance", Summary: "Measure the throughput of a consumer.", Run: runConsumer},
		{Name: "kafka-share-consumer-perf-test", Class: prefix + "ShareConsumerPerformance", Summary: "Measure the throughput of share consumers.", Run: runShareConsumer},
		{Name: "kafka-e2e-latency", Class: prefix + "EndToEndLatency", Summary: "Measure the time from producing a record to consuming it.", Run: runLatency},
	}
}

// letters returns random capital letters, which compress like the payloads of Kafka's tools.
func letters(n int) []byte {
	text, random := make([]byte, n), rand.New(rand.NewPCG(0, 0))
	for i := range text {
		text[i] = byte('A' + random.Uint32N(26))
	}
	return text
}

// perSecond returns the rate of an amount, or 0 if no time has passed.
func perSecond(amount float64, d time.Duration) float64 {
	if d <= 0 {
		return 0
	}
	return amount / d.Seconds()
}

// printMetrics prints those metrics of Java's clients that the tools measure.
func printMetrics(c *tool.Call, group, clientID string, values map[string]float64) {
	names, width := slices.Sorted(maps.Keys(values)), 0
	label := func(name string) string { return fmt.Sprintf("%s:%s:{client-id=%s}", group, name, clientID) }
	for _, name := range names {
		width = max(width, len(label(name)))
	}
	c.Printf("\n%-*s   Value\n", width, "Metric Name")
	for _, name := range names {
		c.Printf("%-*s : %.3f\n", width, label(name), values[name])
	}
}
