package replay

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

func stream() *rand.Rand { return rand.New(rand.NewPCG(1, 2)) }

// action is what a round did.
type action struct {
	at    time.Duration
	value uint64
}

// play runs a track for a minute. Each round draws a varying number of values.
func play(r Reduction) (actions []action, rounds []Round) {
	var now time.Duration
	s := &Schedule{Reduction: r, Now: func() time.Duration { return now }, Sleep: func(d time.Duration) bool {
		now += d
		return now < time.Minute
	}}
	track := s.Track("kill", stream)
	for track.Next(time.Duration(1+track.Rand.IntN(5000)) * time.Millisecond) {
		for range track.Rand.IntN(4) {
			track.Rand.Uint64()
		}
		actions = append(actions, action{now, track.Rand.Uint64()})
		now += time.Second
	}
	return actions, s.Rounds()
}

func TestRoundsRepeatWithoutTheOthers(t *testing.T) {
	all, rounds := play(Reduction{})
	if len(rounds) < 10 || rounds[3].End != rounds[3].At+time.Second {
		t.Fatalf("recorded %+v", rounds)
	}
	for _, kept := range [][]int{nil, {0}, {7}, {2, 3, 9}} {
		r, want := Reduction{Fixed: true}, []action(nil)
		for _, i := range kept {
			r.Rounds, want = append(r.Rounds, rounds[i]), append(want, all[i])
		}
		parsed, _, err := Split(r.String())
		if got, _ := play(parsed); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v, want %v", r, got, err, want)
		}
	}
}

func TestTrackDrawsTheValuesOfItsStream(t *testing.T) {
	plain, counted := stream(), new(Schedule).Track("kill", stream).Rand
	for range 100 {
		if plain.IntN(7) != counted.IntN(7) || plain.ExpFloat64() != counted.ExpFloat64() {
			t.Fatal("the streams differ")
		}
	}
}

func TestSplit(t *testing.T) {
	const reduction = "rounds=kill@3120.14+9000.31,script/store@4000.2 idle=c2,c4 nodes=1 heal=all"
	r, rest, err := Split("faults=kill " + reduction + " schedule=uniform:8")
	if err != nil || r.String() != reduction || rest != "faults=kill schedule=uniform:8" || !r.Rounds[1].Scripted() {
		t.Errorf("got %+v, %q, %v", r, rest, err)
	}
	for _, text := range []string{"rounds=", "rounds=kill", "rounds=kill@1", "rounds=kill@-1.0", "rounds=kill@1.99999999999", "nodes=0", "nodes=x", "heal=some", "ending=", "nudge=-1", "branch=1", "branch=2.1+1.1", "branch=1.65536"} {
		if _, _, err := Split(text); err == nil || !strings.Contains(err.Error(), "must be") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// The journal gives the same record as a completed run, and ends a round that was in progress.
func TestJournal(t *testing.T) {
	var journal strings.Builder
	var now time.Duration
	s := &Schedule{Journal: &journal, Now: func() time.Duration { return now }, Sleep: func(d time.Duration) bool {
		now += d
		return true
	}}
	want := Record{Began: time.Second, Clients: []string{"c1", "c2"}, Nodes: 3}
	s.Start(want)
	kill, script := s.Track("kill", stream), s.Track(Script, stream)
	for range 2 {
		kill.Next(time.Second)
		kill.Hits("n2")
		kill.Rand.Uint64()
		script.Next(0)
		now += time.Second
	}
	want.Rounds = s.Rounds()
	want.Rounds[2].End, want.Rounds[3].End = now, now

	var got Record
	for text := range strings.Lines(journal.String()) {
		line := struct {
			Record *Record
			Round  *Round
		}{Record: &got}
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			t.Fatal(err)
		}
		if line.Round != nil {
			got.Apply(*line.Round)
		}
	}
	if got.Finish(want.Began + now); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// A branch changes only the later rounds, and a fixed schedule repeats them without the branch.
func TestBranch(t *testing.T) {
	const options = "branch=20000.500+40000.7 ending=safety nudge=3"
	r, _, err := Split(options)
	if err != nil || r.String() != options {
		t.Fatalf("got %s, %v", r, err)
	}
	previous, _ := play(Reduction{})
	for n, b := range r.Branches {
		got, _ := play(Reduction{Branches: r.Branches[:n+1]})
		i := slices.IndexFunc(previous, func(a action) bool { return a.at >= b.At })
		if !slices.Equal(got[:i], previous[:i]) || got[i].value == previous[i].value {
			t.Errorf("branch at %v: got %v after %v", b.At, got, previous)
		}
		previous = got
	}
	_, r.Rounds = play(r)
	r.Fixed = true
	if got, _ := play(r); !slices.Equal(got, previous) || strings.Contains(r.String(), branchKey) {
		t.Errorf("%s: got %v, want %v", r, got, previous)
	}
}
