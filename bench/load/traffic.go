package load

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Driver is the client that sends a Produce load.
type Driver string

// The drivers.
const (
	// Franz is franz-go's producer. It encodes and compresses every record, so it often needs more
	// CPU than the broker.
	Franz Driver = "franz"
	// Replay sends batches that franz-go has encoded and compressed in advance. It needs little CPU,
	// so the broker limits the throughput.
	Replay Driver = "replay"
	// Java is Kafka's ProducerPerformance tool.
	Java Driver = "java"
)

// TrafficScenarios returns the loads that compare default settings, at full size for one node and
// the Replay driver.
func TrafficScenarios() []Scenario {
	out := []Scenario{
		compressed("lz4", 2_400_000, 0.65), compressed("zstd", 2_000_000, 0.7), compressed("gzip", 1_200_000, 0.65), compressed("snappy", 2_400_000, 0.65),
		{Name: "1k-16k", RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 6, Records: 400_000, CPUMax: 0.6, MBMin: 0.85, DiskMax: journaledMax},
		{Name: "1k-large", RecordBytes: 1 << 10, BatchBytes: 1 << 20, Partitions: 6, Records: 500_000, CPUMax: 0.6, MBMin: 1, DiskMax: writtenOnceMax},
		{Name: "50-producers", RecordBytes: 1 << 10, BatchBytes: 5 << 10, Partitions: 100, Producers: 50, Records: 300_000, CPUMax: 0.3, MBMin: 1.7, DiskMax: journaledMax},
	}
	for i := range out {
		s := &out[i]
		s.Kind, s.Driver, s.RSSMax = Produce, Replay, 0.25
	}
	return out
}

// The targets for disk bytes per log byte, with and without a copy in the journal.
const (
	journaledMax   = 2.1
	writtenOnceMax = 1.1
)

func compressed(codec string, records int64, cpuMax float64) Scenario {
	return Scenario{Name: codec, Codec: codec, RecordBytes: 500, BatchBytes: 128 << 10, Partitions: 6, Records: records, CPUMax: cpuMax, MBMin: 1, DiskMax: journaledMax}
}

// LagDefault is how far the consumer of the load "lagging" is behind by default.
const LagDefault = 30 * time.Second

// SingleScenarios returns the loads that compare default settings on one node with one driver.
func SingleScenarios(lag time.Duration) []Scenario {
	const rate = 50_000
	out := []Scenario{
		{Name: "100b-16k", RecordBytes: 100, BatchBytes: 16 << 10, Partitions: 6, Records: 3_000_000},
		{Name: "100b-large", RecordBytes: 100, BatchBytes: 1 << 20, Partitions: 6, Records: 5_000_000, MillionsMin: 3},
		{Name: "tailing", RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 6, Records: 3 * rate, PerSecond: rate, Consumers: 3},
		{Name: "lagging", RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 6, Records: 3 * rate, PerSecond: rate, Consumers: 1, Lead: lag},
		// One record per partition and second. Kafka takes minutes to create and delete the topics.
		{Name: "10k-partitions", RecordBytes: 1 << 10, Partitions: 10_000, Records: 30_000, PerSecond: 10_000, Lead: time.Second, MoldauOnly: true},
	}
	for i := range out {
		out[i].Kind, out[i].Driver = Produce, Replay
	}
	return slices.Insert(out, 2, Scenario{Name: "consume", Kind: Consume, RecordBytes: 1 << 10, BatchBytes: 1 << 20, Partitions: 6, Records: 1_000_000})
}

// LimitedScenario returns the load for a disk with the given bytes per second.
func LimitedScenario(bandwidth float64) Scenario {
	return Scenario{
		Name: "lz4-16-producers", Kind: Produce, Driver: Replay, Codec: "lz4", RecordBytes: 500, BatchBytes: 128 << 10, Partitions: 6, Producers: 16,
		Records: 2_000_000, Bandwidth: bandwidth, ShareMin: 0.75,
	}
}

// LatencyScenarios returns the loads with fixed rates. Each load runs for ten seconds.
func LatencyScenarios() (out []Scenario) {
	for _, thousands := range []int{1, 10} {
		out = append(out, Scenario{
			Name: fmt.Sprintf("rate-%dk", thousands), Kind: Paced, RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 6,
			PerSecond: 1000 * thousands, Records: 10_000 * int64(thousands),
		})
	}
	return out
}

// With returns the scenario for another driver. A driver that compresses every batch gets a quarter
// of the records, because it is that much slower.
func (s Scenario) With(d Driver) Scenario {
	if s.Driver = d; d != Replay && s.Codec != "" {
		return s.Scale(0.25)
	}
	return s
}

// producers returns the number of producers.
func (s Scenario) producers() int { return max(1, s.Producers) }

// eventsCount is the number of distinct values of a compressed load. It is much larger than a batch.
const eventsCount = 8192

// payload returns the values that a scenario sends in turn.
func (s Scenario) payload() [][]byte {
	if s.Codec != "" {
		return events(eventsCount, s.RecordBytes)
	}
	return values(s.RecordBytes)
}

// events returns n JSON documents of exactly the given size, which must be at least 400 bytes. They
// have the mix of field names, identifiers, numbers and text of typical business events.
func events(n, size int) [][]byte {
	rng := rand.New(rand.NewPCG(1, 2))
	one := func(list []string) string { return list[rng.IntN(len(list))] }
	kinds := strings.Fields("order.created order.paid order.shipped cart.updated page.viewed user.login")
	countries := strings.Fields("US DE FR GB JP BR IN CA")
	agents := strings.Fields("Firefox/131.0 Chrome/130.0.6723 Safari/605.1.15 okhttp/4.12.0")
	words := strings.Fields(`the a of to and in for with on at from please deliver leave parcel door neighbor office morning evening
		gift wrap invoice address customer called about late order refund size color blue black large small return label express
		standard warehouse stock item missing damaged replace thanks again weekend before after noon phone email confirm payment`)
	out := make([][]byte, n)
	for i := range out {
		b := fmt.Appendf(make([]byte, 0, size+16), `{"id":"%08x-%04x-4%03x-%04x-%012x","type":%q,"time":%d,"user":{"id":%d,"country":%q,"agent":%q},`,
			rng.Uint32(), rng.IntN(1<<16), rng.IntN(1<<12), rng.IntN(1<<16), rng.Int64N(1<<48), one(kinds),
			1_760_000_000_000+int64(i)*7+rng.Int64N(7), rng.IntN(1_000_000), one(countries), one(agents))
		b = fmt.Appendf(b, `"items":[{"sku":"SKU-%05d","quantity":%d,"price":%d.%02d},{"sku":"SKU-%05d","quantity":%d,"price":%d.99}],"currency":"EUR","express":%t,"note":"`,
			rng.IntN(20_000), 1+rng.IntN(4), rng.IntN(200), rng.IntN(100), rng.IntN(20_000), 1+rng.IntN(4), rng.IntN(200), rng.IntN(4) == 0)
		for len(b) < size {
			b = append(append(b, one(words)...), ' ')
		}
		out[i] = append(b[:size-2], `"}`...)
	}
	return out
}
