package peerhealth

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/clock"
)

var errTimeout = errors.New("timeout")

func at(ms int) clock.Mono { return clock.Mono(time.Duration(ms) * time.Millisecond) }

func TestCulprits(t *testing.T) {
	for _, c := range []struct {
		name                  string
		links                 Links
		before, reached, want []int32
	}{
		{"none", nil, []int32{1}, nil, nil},
		{"closed port", Links{{2, 1}, {3, 1}}, nil, []int32{1}, []int32{1}},
		{"cannot call", Links{{1, 2}, {1, 3}}, []int32{2}, nil, []int32{1}},
		{"nobody reaches the target", Links{{2, 3}}, nil, nil, []int32{3}},
		{"others reach the target", Links{{3, 2}}, nil, []int32{2}, []int32{3}},
		{"half healed", Links{{1, 3}}, []int32{1}, nil, []int32{1}},
		{"both directions", Links{{2, 3}, {3, 2}}, nil, []int32{2, 3}, []int32{2}},
		{"two faults", Links{{2, 1}, {3, 1}, {4, 5}}, nil, nil, []int32{1, 5}},
	} {
		got := c.links.Culprits(Evidence{
			Record:      func(broker int32) int { return slices.Index(c.before, broker) + 1 },
			Reached:     func(broker int32) bool { return slices.Contains(c.reached, broker) },
			Leaderships: func(broker int32) int { return int(broker) },
		})
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestReach(t *testing.T) {
	var r Reach
	peers := []int32{2}
	if due := r.Due(at(0), peers, Doubts{}); len(due) > 0 {
		t.Fatalf("probes %v without a reason", due)
	}
	for _, step := range []struct {
		ms          int
		suspect     bool
		err         error
		unreachable bool
	}{
		{1000, true, errTimeout, false},
		{2000, false, nil, false}, // one failure is forgotten
		{4000, true, errTimeout, false},
		{5000, false, errTimeout, true},
		{6000, false, nil, true},
		{7000, false, errTimeout, true},
		{8000, false, nil, true},
		{9000, false, nil, true},
		{10000, false, nil, false},
	} {
		var doubts Doubts
		if step.suspect {
			doubts.Suspects = peers
		}
		if due := r.Due(at(step.ms), peers, doubts); !slices.Equal(due, peers) {
			t.Fatalf("at %d ms: probes %v", step.ms, due)
		}
		r.Probed(at(step.ms+900), 2, step.err)
		if got := len(r.Failures()) > 0; got != step.unreachable {
			t.Fatalf("at %d ms: unreachable is %t", step.ms, got)
		}
	}
	if due := r.Due(at(11000), peers, Doubts{}); len(due) > 0 || !slices.Equal(r.Reached(), peers) {
		t.Errorf("after the recovery: probes %v, and has reached %v", due, r.Reached())
	}
	if due := r.Due(at(30000), peers, Doubts{}); len(due) > 0 || len(r.Reached()) > 0 {
		t.Errorf("much later: probes %v, and has reached %v", due, r.Reached())
	}
}

func TestIsolation(t *testing.T) {
	type answer struct {
		silence time.Duration
		err     error
	}
	has, lacks, none := answer{}, answer{silence: Never}, answer{err: errTimeout}
	for _, c := range []struct {
		name   string
		rounds [][]answer // by broker; those from 5 on are fenced
		want   bool
	}{
		{"no peers", [][]answer{{}}, false},
		{"last survivor of three", [][]answer{{none, none}}, true},
		{"last survivor of two", [][]answer{{none}}, false},
		{"an isolated zone", [][]answer{{lacks, none, none, none, none}}, true},
		{"half of the brokers", [][]answer{{lacks, lacks, none, none, none}}, false},
		{"fenced brokers do not count", [][]answer{{lacks, lacks, none, none, none, none, none}}, false},
		{"the controllers are down", [][]answer{{lacks, none}, {lacks, none}}, false},
		{"a peer has found a new controller sooner", [][]answer{{lacks, lacks}, {has, lacks}}, false},
		{"a peer keeps its controller", [][]answer{{has, lacks}, {has, lacks}}, true},
		{"the peers return", [][]answer{{none, none}, {has, none}}, true},
	} {
		s := Isolation{Limit: time.Second}
		var got bool
		for i, round := range c.rounds {
			for _, id := range s.Due(at(1000*i), []int32{0, 1, 2, 3, 4, 5, 6}[:len(round)], []int32{0, 1, 2, 3, 4}) {
				s.Probed(at(1000*i), id, round[id].silence, round[id].err)
			}
			got = s.Decide(time.Second)
		}
		if got != c.want || s.Decide(time.Second-1) {
			t.Errorf("%s: cut off is %t, or holds before the limit", c.name, got)
		}
	}
}

func TestMeterIgnoresOutliersAndOldSamples(t *testing.T) {
	var m Meter
	for range meterSamples / 2 {
		m.Add(at(0), time.Second)
	}
	if got := m.Median(at(0)); got != 0 {
		t.Errorf("a few samples give %v", got)
	}
	for range meterSamples/2 + 1 {
		m.Add(at(0), time.Millisecond)
	}
	if got := m.Median(at(0)); got != time.Millisecond {
		t.Errorf("the median is %v", got)
	}
	if got := m.Median(at(1).Add(sampleLifetime)); got != 0 {
		t.Errorf("old samples give %v", got)
	}
}

func TestHearingBeyond(t *testing.T) {
	const ms = time.Millisecond
	active := Hearing{{1, 10 * ms}, {2, 300 * ms}, {3, 300 * ms}, {4, 200 * ms}}
	voter := Hearing{{1, 0}, {2, 20 * ms}, {3, 260 * ms}, {4, 0}, {5, 2000 * ms}, {6, time.Minute}}
	if got := voter.Beyond(active, 300*ms); !slices.Equal(got, []int32{2, 5}) {
		t.Errorf("got %v, want the broker that only the voter hears, and the one that is starting", got)
	}
}

func TestProbesDoNotClearAStuckLeader(t *testing.T) {
	var r Reach
	peers := []int32{2}
	for ms := 0; ms <= 2000; ms += 1000 {
		r.Due(at(ms), peers, Doubts{Stuck: peers})
		r.Probed(at(ms), 2, nil)
	}
	failures := r.Failures()
	if len(failures) != 1 || !errors.Is(failures[0].Err, errStuck) {
		t.Errorf("the failures are %v", failures)
	}
}

func TestHighLatencyExplainsAnUnstableBroker(t *testing.T) {
	onePeer := slices.Values([]Latency{{Network: time.Second}})
	for current, want := range map[Cause]Cause{NotSlow: NotSlow, Unstable: SlowNetwork} { //det:ok independent cases
		if got := Slow(Latency{Network: time.Second}, onePeer, current); got != want {
			t.Errorf("after %v: got %v, want %v", current, got, want)
		}
	}
}
