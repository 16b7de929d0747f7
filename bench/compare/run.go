package compare

import (
	"math"
	"time"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/stats"
)

// System is one side of the comparison.
type System string

// The systems. With MoldauOS, as with a single Kafka node, an ack means that the operating system
// has the data. MoldauSync responds after fdatasync.
const (
	MoldauOS   System = "moldau-os"
	MoldauSync System = "moldau-sync"
	Kafka      System = "kafka"
	// MoldauDefault has the default settings. MoldauTrusted does not decompress produced batches.
	MoldauDefault System = "moldau"
	MoldauTrusted System = "moldau-trusted"
	// Baseline is an earlier build of Moldau with the default settings.
	Baseline System = "baseline"
	// KafkaFlush is Kafka with flush.messages=1, which is as durable as Moldau's default.
	KafkaFlush System = "kafka-flush"
)

// flushScale is the fraction of an unthrottled load with small batches that KafkaFlush runs. It syncs
// each batch alone, so its runs would take most of the time.
const flushScale = 0.15

// runs reports whether the system takes part in a scenario.
func (s System) runs(l load.Scenario) bool {
	reads := l.Kind == load.Consume
	switch s {
	case Kafka:
		return !l.MoldauOnly
	case KafkaFlush:
		return !l.MoldauOnly && !reads && l.Consumers == 0
	case MoldauSync, MoldauTrusted:
		return !reads // they differ only in their writes
	}
	return true
}

// Run is the result of one run. It is one line of the JSON file. Fields that do not apply to the
// kind of load are omitted.
type Run struct {
	Part     string    `json:"part"`
	At       time.Time `json:"at"`
	Scenario string    `json:"scenario"`
	System   System    `json:"system"`
	Round    int       `json:"round"`   // from 0
	Attempt  int       `json:"attempt"` // from 0
	// TooBusy is set if background CPU usage exceeded the limit. Such a run is discarded.
	TooBusy bool `json:"too_busy"`

	Records    int64   `json:"records"`
	ValueBytes int64   `json:"value_bytes"`
	WallS      float64 `json:"wall_s"`
	MBPerS     float64 `json:"mb_per_s"` // 10^6 bytes of values

	ServerCPUS     float64 `json:"server_cpu_s"`
	DriverCPUS     float64 `json:"driver_cpu_s"`
	KernelCPUS     float64 `json:"kernel_threads_cpu_s"`
	OthersShare    float64 `json:"others_share"`                     // background share of the host's CPU time, 0 to 1
	CPUPerGB       float64 `json:"server_cpu_s_per_gb"`              // of the server and the kernel's threads
	CPUPerMillion  float64 `json:"server_cpu_s_per_million_records"` // equals µs per record
	MachinePerGB   float64 `json:"machine_cpu_s_per_gb"`
	Switches       float64 `json:"server_switches_per_record"`
	Calls          float64 `json:"server_reads_and_writes_per_record"`
	Capacity       int     `json:"capacity_records_per_s,omitempty"`
	RSSBytes       int64   `json:"rss_bytes"`
	PeakRSSBytes   int64   `json:"peak_rss_bytes"`
	DiskBytes      int64   `json:"disk_bytes,omitempty"`
	MeanBatchBytes int64   `json:"mean_batch_bytes,omitempty"`
	// DiskPerLogByte is what the block device wrote per byte of all replicas' logs.
	DiskPerLogByte float64 `json:"disk_bytes_per_log_byte,omitempty"`
	// StoredMBPerS is the rate of log bytes, over the time until the page cache is flushed.
	StoredMBPerS float64 `json:"stored_mb_per_s,omitempty"`

	AckP50Ms       float64 `json:"ack_p50_ms,omitempty"`
	AckP99Ms       float64 `json:"ack_p99_ms,omitempty"`
	AckP999Ms      float64 `json:"ack_p999_ms,omitempty"`
	EndToEndP50Ms  float64 `json:"end_to_end_p50_ms,omitempty"`
	EndToEndP99Ms  float64 `json:"end_to_end_p99_ms,omitempty"`
	EndToEndP999Ms float64 `json:"end_to_end_p999_ms,omitempty"`
}

// newRun computes a run's results from the raw counters.
func newRun(s load.Scenario, r load.Result, u cost, othersMax float64) Run {
	cpu := (u.Server + u.Kernel).Seconds()
	bytes := r.Records * int64(s.RecordBytes)
	run := Run{
		Scenario: s.Name, TooBusy: u.OthersShare > othersMax,
		Records: r.Records, ValueBytes: bytes,
		WallS: r.Wall.Seconds(), MBPerS: float64(bytes) / 1e6 / r.Wall.Seconds(),
		ServerCPUS: u.Server.Seconds(), DriverCPUS: u.Driver.Seconds(), KernelCPUS: u.Kernel.Seconds(),
		OthersShare:  u.OthersShare,
		MachinePerGB: u.machine.Seconds() / (float64(bytes) / 1e9),
		CPUPerGB:     cpu / (float64(bytes) / 1e9), CPUPerMillion: cpu / (float64(r.Records) / 1e6),
		Switches: float64(u.switches) / float64(r.Records),
		Calls:    float64(u.calls) / float64(r.Records),
		RSSBytes: u.RSS, PeakRSSBytes: u.PeakRSS,
		DiskBytes: r.Disk.Bytes, MeanBatchBytes: r.Disk.MeanBatch(),
	}
	if logged := float64(r.Disk.Bytes) * float64(r.Records) / float64(r.Lead+r.Records); logged > 0 {
		run.DiskPerLogByte, run.StoredMBPerS = float64(u.written)/logged, logged/1e6/(r.Wall+u.flush).Seconds()
	}
	run.AckP50Ms, run.AckP99Ms, run.AckP999Ms = quantiles(r.Ack)
	run.EndToEndP50Ms, run.EndToEndP99Ms, run.EndToEndP999Ms = quantiles(r.EndToEnd)
	return run
}

func quantiles(h *stats.Histogram) (p50, p99, p999 float64) {
	if h == nil {
		return 0, 0, 0
	}
	return ms(h.Quantile(0.5)), ms(h.Quantile(0.99)), ms(h.Quantile(0.999))
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// missing returns the value that represents a discarded run.
func missing() float64 { return math.NaN() }
