package load

import (
	"fmt"
	"time"
)

// Kind is a type of load.
type Kind string

// The kinds.
const (
	Produce Kind = "produce" // as fast as possible
	Lone    Kind = "lone"    // one record in flight, from produce to its arrival at a tailing consumer
	Paced   Kind = "paced"   // a fixed rate, from each record's scheduled time to its arrival at a tailing consumer
	Consume Kind = "consume" // read back from the page cache
	// Capacity is the highest rate of a Paced load whose p99 stays below CapacityP99.
	Capacity Kind = "capacity"
)

// Scenario is one load.
type Scenario struct {
	Name        string
	Kind        Kind
	RecordBytes int // size of a record value
	BatchBytes  int // maximum size of a record batch
	Partitions  int
	Records     int64
	PerSecond   int    // Paced, and optionally Replay and Java: records per second
	Codec       string // Produce: the compression of JSON values, or empty for uncompressed random values
	Producers   int    // Produce and Paced: the number of producers; 0 means 1
	Driver      Driver // Produce: empty means Franz
	// Consumers is the number of consumers that each read Records records during the load. They start at
	// the beginning of the log. A Paced load has at least one, and Replay needs a rate for them.
	Consumers int
	Linger    time.Duration // Paced and Java with a rate: how long a producer waits to fill a batch
	// Lead is how long a Replay load with a rate runs before the measurement, and therefore how far
	// its consumers are behind.
	Lead       time.Duration
	MoldauOnly bool // Kafka does not run this load
	// Bandwidth is the bytes per second of the limited disk that the load runs on, or 0.
	Bandwidth float64
	// Targets for the ratios of Moldau to Kafka; 0 means no target. CPUMax applies to server CPU
	// time, MBMin to throughput at os or to capacity, SyncMBMin to throughput at sync, P99Max to end-to-end
	// latency, and RSSMax to memory.
	CPUMax, MBMin, SyncMBMin, P99Max, RSSMax float64
	// Targets for Moldau's own figures; 0 means no target. DiskMax applies to disk bytes per log
	// byte, MillionsMin to millions of records per second, and ShareMin to the share of Bandwidth.
	DiskMax, MillionsMin, ShareMin float64
}

// Scenarios returns the single-node loads at full size.
func Scenarios() []Scenario {
	return []Scenario{
		{Name: "1k-large", Kind: Produce, RecordBytes: 1 << 10, BatchBytes: 1 << 20, Partitions: 6, Records: 2_000_000, CPUMax: 0.6, MBMin: 1},
		{Name: "1k-16k", Kind: Produce, RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 6, Records: 1_000_000, CPUMax: 0.6, MBMin: 1},
		{Name: "100b-large", Kind: Produce, RecordBytes: 100, BatchBytes: 1 << 20, Partitions: 6, Records: 10_000_000, CPUMax: 0.6, MBMin: 1},
		{Name: "100b-16k", Kind: Produce, RecordBytes: 100, BatchBytes: 16 << 10, Partitions: 6, Records: 5_000_000, CPUMax: 0.6, MBMin: 1},
		{Name: "lone", Kind: Lone, RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 1, Records: 20_000, CPUMax: 0.6},
		{Name: "consume", Kind: Consume, RecordBytes: 1 << 10, BatchBytes: 1 << 20, Partitions: 6, Records: 3_000_000, CPUMax: 0.9, MBMin: 1},
	}
}

// ClusterScenarios returns the three-node loads at full size.
func ClusterScenarios() []Scenario {
	out := []Scenario{
		{Name: "1k-large", Kind: Produce, RecordBytes: 1 << 10, BatchBytes: 1 << 20, Partitions: 6, Records: 1_000_000},
		{Name: "1k-16k", Kind: Produce, RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 6, Records: 500_000},
		{Name: "100b-large", Kind: Produce, RecordBytes: 100, BatchBytes: 1 << 20, Partitions: 6, Records: 5_000_000},
		{Name: "100b-16k", Kind: Produce, RecordBytes: 100, BatchBytes: 16 << 10, Partitions: 6, Records: 2_500_000},
		{Name: "lone", Kind: Lone, RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 1, Records: 10_000},
		{Name: "paced", Kind: Paced, RecordBytes: 1 << 10, BatchBytes: 16 << 10, Partitions: 6, Records: 30_000, PerSecond: 1000},
		{Name: "consume", Kind: Consume, RecordBytes: 1 << 10, BatchBytes: 1 << 20, Partitions: 6, Records: 1_000_000},
	}
	for i := range out {
		s := &out[i]
		s.CPUMax, s.RSSMax = 0.6, 0.1
		switch s.Kind {
		case Produce:
			s.MBMin, s.SyncMBMin = 1.2, 0.9
		case Consume:
			s.CPUMax, s.MBMin = 0.9, 1
		case Lone, Paced:
			s.P99Max = 0.8
		}
	}
	return out
}

// Scale multiplies the record count by factor. It keeps at least one record per partition, except in a
// paced load, which reaches each partition before it starts.
func (s Scenario) Scale(factor float64) Scenario {
	least := int64(s.Partitions)
	if s.Kind == Paced {
		least = 1
	}
	s.Records = max(int64(float64(s.Records)*factor), least)
	return s
}

// evenly rounds the record count so that every producer sends the same amount, and the Replay driver
// sends only full batches.
func (s Scenario) evenly() Scenario {
	if s.Driver == Replay {
		s.Records = s.passes() * s.recordsPerPass()
	}
	s.Records = max(1, s.Records/int64(s.producers())) * int64(s.producers())
	return s
}

// ValueBytes returns the total size of all record values.
func (s Scenario) ValueBytes() int64 { return s.Records * int64(s.RecordBytes) }

const (
	// batchHeadBytes is the size of a record batch header (format 2).
	batchHeadBytes = 61
	// recordHeadBytesMax is the maximum overhead of a record of at most 16 KiB without key or
	// headers, in a batch of at most 1 MiB: length 3, attributes 1, timestamp delta 3, offset delta
	// 3, key length 1, value length 3, headers 1.
	recordHeadBytesMax = 15
	// recordHeadBytesMin is the overhead when every varint takes one byte.
	recordHeadBytesMin = 7
)

// recordsPerBatch returns the number of records that always fit in a batch.
func (s Scenario) recordsPerBatch() int {
	return max(1, (s.BatchBytes-batchHeadBytes)/(s.RecordBytes+recordHeadBytesMax))
}

// checkSize checks that the size of the logs matches the record count: each value once, plus at
// most the format overhead. Compressed logs must be smaller.
func (s Scenario) checkSize(disk Disk) error {
	switch low := s.Records * int64(s.RecordBytes+recordHeadBytesMin); {
	case s.Codec == "" && disk.Bytes < low:
		return fmt.Errorf("the logs of %d records have %d bytes, less than %d", s.Records, disk.Bytes, low)
	case s.Codec != "" && disk.Bytes >= low:
		return fmt.Errorf("the logs of %d records have %d bytes, so they are not compressed", s.Records, disk.Bytes)
	}
	if high := s.Records*int64(s.RecordBytes+recordHeadBytesMax) + disk.Batches*batchHeadBytes; disk.Bytes > high {
		return fmt.Errorf("the logs of %d records have %d bytes, more than %d", s.Records, disk.Bytes, high)
	}
	if disk.Records != s.Records {
		return fmt.Errorf("the batches in the logs have %d records, not %d", disk.Records, s.Records)
	}
	return nil
}
