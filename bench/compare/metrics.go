package compare

import (
	"slices"

	"github.com/moldau/moldau/bench/load"
)

// The names of the metrics that the manual's tables show.
const (
	CPU          = "server CPU, s/GB"
	CPUPerRecord = "server CPU, µs/record"
	MachineCPU   = "machine CPU, s/GB"
	Throughput   = "MB/s"
	Capacity     = "records/s"
	Millions     = "million records/s"
	DiskBytes    = "disk bytes per log byte"
	Share        = "share of the bandwidth"
	RSS          = "RSS, MB"
	EndToEndP50  = "end to end p50, ms"
	EndToEndP99  = "end to end p99, ms"
	EndToEndP999 = "end to end p99.9, ms"
)

// metric is one value derived from a run.
type metric struct {
	name   string
	format string
	of     func(Run) float64
	want   want
	sync   bool // compare Kafka with Moldau at sync instead of os
}

// want is the target for the ratio of Moldau to Kafka.
type want struct {
	atMost, atLeast float64 // 0 means no target
	absolute        bool    // the target is for Moldau's own value
}

func (w want) met(value float64) bool {
	return (w.atMost == 0 || value <= w.atMost) && (w.atLeast == 0 || value >= w.atLeast)
}

// metrics returns the metrics for a kind of load, in table order.
func metrics(s load.Scenario) []metric {
	rss := metric{name: RSS, format: "%.0f", of: func(r Run) float64 { return float64(r.RSSBytes) / 1e6 }, want: want{atMost: s.RSSMax}}
	switch {
	case s.Kind == load.Capacity:
		rate := func(r Run) float64 { return float64(r.Capacity) }
		return []metric{{name: Capacity, format: "%.0f", of: rate, want: want{atLeast: s.MBMin}}}
	case s.Kind == load.Lone || s.Kind == load.Paced:
		return append(latencyMetrics(s), rss)
	case s.Driver == load.Java && s.PerSecond > 0:
		return []metric{latencyMetrics(s)[0], rss}
	}
	mbs := func(r Run) float64 { return r.MBPerS }
	throughput := metric{name: Throughput, format: "%.0f", of: mbs, want: want{atLeast: s.MBMin}}
	disk := metric{name: DiskBytes, format: "%.2f", of: diskBytes, want: want{atMost: s.DiskMax, absolute: true}}
	if s.Bandwidth > 0 { // the kernel's threads also emulate the disk, so the CPU time says little
		share := func(r Run) float64 { return r.StoredMBPerS * 1e6 / s.Bandwidth }
		return []metric{{name: Share, format: "%.2f", of: share, want: want{atLeast: s.ShareMin, absolute: true}}, throughput, disk}
	}
	out := []metric{
		{name: CPU, format: "%.2f", of: func(r Run) float64 { return r.CPUPerGB }, want: want{atMost: s.CPUMax}},
		{name: MachineCPU, format: "%.2f", of: func(r Run) float64 { return r.MachinePerGB }},
		throughput,
	}
	if s.SyncMBMin > 0 {
		out = append(out, metric{name: "MB/s at sync", format: "%.0f", of: mbs, want: want{atLeast: s.SyncMBMin}, sync: true})
	}
	if s.RecordBytes <= 100 {
		millions := func(r Run) float64 { return float64(r.Records) / 1e6 / r.WallS }
		out = append(out, metric{name: Millions, format: "%.2f", of: millions, want: want{atLeast: s.MillionsMin, absolute: true}})
	}
	if s.Kind == load.Produce {
		out = append(out, disk)
	}
	return append(out, rss)
}

// diskBytes has no value if the file system has no block device.
func diskBytes(r Run) float64 {
	if r.DiskPerLogByte == 0 {
		return missing()
	}
	return r.DiskPerLogByte
}

func latencyMetrics(s load.Scenario) []metric {
	out := []metric{
		{name: CPUPerRecord, format: "%.0f", of: func(r Run) float64 { return r.CPUPerMillion }, want: want{atMost: s.CPUMax}},
		{name: EndToEndP50, format: "%.3f", of: func(r Run) float64 { return r.EndToEndP50Ms }},
		{name: EndToEndP99, format: "%.3f", of: func(r Run) float64 { return r.EndToEndP99Ms }, want: want{atMost: s.P99Max}},
		{name: "ack p50, ms", format: "%.3f", of: func(r Run) float64 { return r.AckP50Ms }},
		{name: "ack p99, ms", format: "%.3f", of: func(r Run) float64 { return r.AckP99Ms }},
	}
	if s.Kind == load.Paced {
		out = append(out, metric{name: "context switches per record", format: "%.1f", of: func(r Run) float64 { return r.Switches }})
		calls := func(r Run) float64 { return r.Calls }
		out = append(out, metric{name: "reads and writes per record", format: "%.1f", of: calls})
		out = slices.Insert(out, 3, metric{name: EndToEndP999, format: "%.3f", of: func(r Run) float64 { return r.EndToEndP999Ms }})
		out = append(out, metric{name: "ack p99.9, ms", format: "%.3f", of: func(r Run) float64 { return r.AckP999Ms }})
	}
	return out
}
