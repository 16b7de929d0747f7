package compare

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/peer"
	"github.com/moldau/moldau/bench/proc"
	"github.com/moldau/moldau/bench/stats"
	"github.com/moldau/moldau/bench/table"
)

func scenario() load.Scenario {
	return load.Scenario{Name: "s", Kind: load.Produce, RecordBytes: 1000, CPUMax: 0.6}
}

// rounds builds runs with the given CPU time per GB. A negative value represents a run on a busy
// host.
func rounds(system System, cpu ...float64) (out []Run) {
	for i, c := range cpu {
		r := Run{Scenario: "s", System: system, Round: i, CPUPerGB: c, MBPerS: 100, OthersShare: 0.05}
		if c < 0 {
			r.CPUPerGB, r.TooBusy, r.OthersShare = -c, true, 0.5
		}
		out = append(out, r)
	}
	return out
}

func first(t *testing.T, runs []Run, n int) Row {
	t.Helper()
	return ByDurability().Summary(scenario(), runs, n)[0]
}

func TestRatioWithinRounds(t *testing.T) {
	// Medians 2 and 4; ratios 0.25, 1, 0.5.
	row := first(t, append(rounds(MoldauOS, 1, 4, 2), rounds(Kafka, 4, 4, 4)...), 3)
	if row.Values[MoldauOS] != "2.00" || row.Values[Kafka] != "4.00" || row.Values[MoldauSync] != "-" {
		t.Errorf("%+v", row)
	}
	if row.Ratio != "0.50 (0.25 to 1.00)" || row.Wanted != "at most 0.60" || row.Met != "yes" {
		t.Errorf("%+v", row)
	}
	row = first(t, append(rounds(MoldauOS, 3, 3, 3), rounds(Kafka, 4, 4, 4)...), 3)
	if row.Met != "no" {
		t.Errorf("%+v", row)
	}
}

// A run on a busy host is excluded from its system's median and from the ratio. With fewer than
// three valid rounds, no number is shown.
func TestTooBusy(t *testing.T) {
	runs := append(rounds(MoldauOS, 1, 1, -9, 1), rounds(Kafka, 2, 2, 2, 2)...)
	if row := first(t, runs, 4); row.Values[MoldauOS] != "1.00" || row.Ratio != "0.50 (0.50 to 0.50)" {
		t.Errorf("%+v", row)
	}
	runs = append(rounds(MoldauOS, 1, -9, 1), rounds(Kafka, 2, 2, 2)...)
	row := first(t, runs, 3)
	if row.Values[MoldauOS] != table.TooBusy || row.Others != "5 / 5 / -" || row.Values[Kafka] != "2.00" {
		t.Errorf("%+v", row)
	}
	if row.Ratio != "-" || row.Met != "" {
		t.Errorf("a verdict on a busy host: %+v", row)
	}
}

// Only the last attempt of a round is used.
func TestRepeatedRun(t *testing.T) {
	runs := append(rounds(MoldauOS, -9, 1, 1), rounds(Kafka, 2, 2, 2)...)
	runs = append(runs, Run{Scenario: "s", System: MoldauOS, Round: 0, Attempt: 1, CPUPerGB: 1})
	if row := first(t, runs, 3); row.Values[MoldauOS] != "1.00" {
		t.Errorf("%+v", row)
	}
}

func TestSmokeHasNoVerdict(t *testing.T) {
	row := first(t, append(rounds(MoldauOS, 1), rounds(Kafka, 2)...), 1)
	if row.Ratio == "-" || row.Met != "" {
		t.Errorf("%+v", row)
	}
	if row := first(t, rounds(MoldauOS, 1), 1); row.Ratio != "-" || row.Values[Kafka] != "-" {
		t.Errorf("without Kafka: %+v", row)
	}
}

func TestFigures(t *testing.T) {
	var h stats.Histogram
	h.AddN(time.Millisecond, 98)
	h.AddN(5*time.Millisecond, 2)
	s := load.Scenario{Name: "s", Kind: load.Lone, RecordBytes: 1000}
	result := load.Result{Records: 2_000_000, Lead: 1_000_000, Wall: 4 * time.Second, Ack: &h, Disk: load.Disk{Bytes: 3e9, Batches: 2e8}}
	r := newRun(s, result, cost{
		Usage:  proc.Usage{Server: 2 * time.Second, Kernel: time.Second, Driver: time.Second, OthersShare: 0.16},
		Memory: proc.Memory{RSS: 5, PeakRSS: 6}, machine: 5 * time.Second, flush: time.Second, written: 5e9,
	}, 0.15)
	want := map[string][2]float64{
		"MB/s": {r.MBPerS, 500}, "s/GB": {r.CPUPerGB, 1.5}, "s/million": {r.CPUPerMillion, 1.5},
		"machine": {r.MachinePerGB, 2.5}, "disk": {r.DiskPerLogByte, 2.5}, "stored": {r.StoredMBPerS, 400},
		"p50": {r.AckP50Ms, 1}, "p99": {r.AckP99Ms, 5}, "end to end": {r.EndToEndP50Ms, 0}, "batch": {float64(r.MeanBatchBytes), 15},
	}
	for name, v := range want {
		if math.Abs(v[0]-v[1]) > 0.01*v[1] {
			t.Errorf("%s is %v, want %v", name, v[0], v[1])
		}
	}
	if !r.TooBusy || r.RSSBytes != 5 || r.PeakRSSBytes != 6 {
		t.Errorf("%+v", r)
	}
}

// Each target applies to the correct metric.
func TestTargets(t *testing.T) {
	for _, s := range load.Scenarios() {
		found := false
		for _, m := range metrics(s) {
			found = found || m.want.atMost == s.CPUMax && strings.HasPrefix(m.name, "server CPU")
			if m.want.atLeast != 0 && m.name != "MB/s" {
				t.Errorf("%s: %s", s.Name, m.name)
			}
		}
		if !found {
			t.Errorf("%s has no CPU target", s.Name)
		}
	}
}

// A further system gets its own ratio, which a figures file keeps.
func TestFurtherSystem(t *testing.T) {
	l := Layout{Ours: MoldauDefault, Theirs: Kafka, Also: []System{Baseline}}
	rows := l.Summary(scenario(), append(rounds(MoldauDefault, 1, 4, 2), rounds(Baseline, 4, 5, 1)...), 3)
	var file strings.Builder
	if err := WriteFigures(&file, Figures("p", rows[:1])); err != nil {
		t.Fatal(err)
	}
	got, err := ReadFigures(strings.NewReader(file.String()))
	want := []Figure{{"p", "s", CPU, Baseline, 4, 0.8}, {"p", "s", CPU, MoldauDefault, 2, 0}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}

// The target for disk bytes applies to Moldau's own value, and needs no peer.
func TestAbsoluteTarget(t *testing.T) {
	s := scenario()
	s.DiskMax = 2.1
	for bytes, want := range map[float64]string{2: "yes", 3: "no", 0: ""} {
		runs := rounds(MoldauOS, 1, 1, 1)
		for i := range runs {
			runs[i].DiskPerLogByte = bytes
		}
		rows := ByDurability().Summary(s, runs, 3)
		row := rows[slices.IndexFunc(rows, func(r Row) bool { return r.Metric == DiskBytes })]
		if row.Met != want || row.Values[MoldauOS] == table.TooBusy {
			t.Errorf("%v: %+v", bytes, row)
		}
	}
}

func TestOrderRotates(t *testing.T) {
	c := Config{Layout: Layout{MoldauDefault, Kafka, []System{KafkaFlush, Baseline}}, Moldau: &peer.Cluster{}, Kafka: &peer.Cluster{}}
	if got := c.systems(scenario(), 4); !slices.Equal(got, []System{Kafka, KafkaFlush, MoldauDefault}) {
		t.Errorf("got %v", got)
	}
	if got := c.systems(load.Scenario{MoldauOnly: true}, 1); !slices.Equal(got, []System{MoldauDefault}) {
		t.Errorf("without Kafka: got %v", got)
	}
}
