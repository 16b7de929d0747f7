package search

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/moldau/moldau/sim/internal/replay"
)

func scenarios() []string { return []string{"a", "b", "c", "d", "e", "f", "g", "h", "mix"} }

func newSearch(seed uint64, c *Corpus) *Search {
	return New(Config{Rotation: scenarios(), Rand: rand.New(rand.NewPCG(seed, 0))}, c)
}

// model runs a plan in a simulator that has three rare states. The state "bound" needs a seed with a certain
// setting, "scenario" needs the scenario b, and "feature" needs a feature of the scenario mix.
func model(p Plan) Result {
	h := fnv.New64a()
	fmt.Fprint(h, p.Options())
	settings, course := rand.New(rand.NewPCG(p.Seed, 0)), rand.New(rand.NewPCG(p.Seed, h.Sum64()))
	r := Result{CPU: p.Duration / 20, States: map[string]replay.Span{"common": {Last: p.Duration}}}
	reach := func(state string, possible bool, oneIn int) {
		if possible && course.IntN(oneIn) == 0 {
			at := time.Duration(course.Int64N(int64(p.Duration)))
			r.States[state] = replay.Span{First: at, Last: at}
		}
	}
	reach("bound", settings.IntN(50) == 0, 2)
	reach("scenario", p.Scenario == "b", 8)
	for _, name := range []string{"u", "v", "w", "x"} {
		if p.Scenario == "mix" && (settings.IntN(4) == 0 || p.Feature == name) {
			r.Features = append(r.Features, name)
		}
	}
	reach("feature", slices.Contains(r.Features, "x"), 3)
	return r
}

// inertia is the time before a state from which other faults no longer prevent it.
const inertia = 1500 * time.Millisecond

// repeat adds the states that a variation reaches because it has left its parent so late.
func repeat(p Proposal, r Result) {
	if p.parent == nil || p.repeats == 0 {
		return
	}
	for _, state := range sorted(p.parent.Moments) {
		at := p.parent.Moments[state]
		if p.repeats <= at && at < p.repeats+inertia {
			r.States[state] = replay.Span{First: at, Last: at}
		}
	}
}

// sweep runs a search for a CPU time, and passes each proposal to visit before the search learns from it.
func sweep(s *Search, budget time.Duration, visit func(Proposal, Result)) {
	for budget > 0 {
		p := s.Next()
		r := model(p.Plan)
		repeat(p, r)
		visit(p, r)
		s.Learn(p, r)
		budget -= r.CPU
	}
}

func TestSearchReachesRareStatesMoreOften(t *testing.T) {
	const budget = 20 * time.Minute
	var guided, blind Tally
	for seed := range uint64(3) {
		sweep(newSearch(seed, &Corpus{}), budget, func(p Proposal, r Result) { guided.Add(r.CPU.Seconds(), p.Reached(r)) })
	}
	for s := newSearch(9, &Corpus{}); blind.CPUSeconds < guided.CPUSeconds; {
		r := model(s.rotate().Plan)
		blind.Add(r.CPU.Seconds(), sorted(r.States))
	}
	for _, state := range []string{"bound", "scenario", "feature"} {
		if guided.Reached[state] < 3*blind.Reached[state] {
			t.Errorf("%s: guided %d, blind %d", state, guided.Reached[state], blind.Reached[state])
		}
	}
}

func TestTimeIsShared(t *testing.T) {
	const budget = 20 * time.Minute
	var first []string
	spent, endings := map[Step]time.Duration{}, map[replay.Ending]int{}
	sweep(newSearch(1, &Corpus{}), budget, func(p Proposal, r Result) {
		first = append(first, p.Scenario)
		spent[p.Step] += r.CPU
		endings[p.Ending]++
	})
	if first = first[:len(scenarios())]; !slices.Equal(first, scenarios()) {
		t.Errorf("the first runs are %v, want each scenario once", first)
	}
	for _, s := range shares {
		if got := spent[s.step].Seconds() / budget.Seconds(); got < s.share-0.02 || got > s.share+0.02 {
			t.Errorf("%s has a share of %.2f, want %.2f", s.step, got, s.share)
		}
	}
	if full, safety := endings[replay.Full], endings[replay.Safety]; len(endings) != 2 || safety < 2*full || safety > 4*full {
		t.Errorf("endings %v, want about one full ending in four", endings)
	}
}

// One search also favors the scenarios that were lucky, so the test adds up several.
func TestRareScenariosAndFeaturesAreFavored(t *testing.T) {
	favored := map[string]int{}
	for seed := range uint64(8) {
		sweep(newSearch(seed, &Corpus{}), 20*time.Minute, func(p Proposal, _ Result) {
			if p.Step == Favor {
				favored[p.Scenario+p.Feature]++
			}
		})
	}
	if favored["b"] < 2*favored["a"] || favored["mixx"] < 2*favored["mixu"] {
		t.Errorf("favored %v, want mostly b, and mix with x", favored)
	}
}

// A variation has the plan of its parent until its last branch, and gets credit only for what follows.
func TestVariationsRepeatTheirParent(t *testing.T) {
	steps := map[Step]bool{}
	sweep(newSearch(2, &Corpus{}), 10*time.Minute, func(p Proposal, r Result) {
		parsed, _, err := replay.Split(p.Options())
		if err != nil || !slices.Equal(parsed.Branches, p.Branches) || parsed.Nudge != p.Nudge {
			t.Fatalf("%s: got %+v, %v", p.Options(), parsed, err)
		}
		if p.parent == nil {
			return
		}
		steps[p.Step] = true
		parent, n := p.parent.Plan, len(p.Branches)-1
		at := p.Branches[n].At
		if p.Seed != parent.Seed || p.Feature != parent.Feature || at > 0 && p.Nudge != parent.Nudge ||
			!slices.Equal(p.Branches[:n], parent.Branches[:n]) || at > parent.Duration || at >= p.Duration {
			t.Fatalf("%s: %+v does not continue %+v", p.Step, p.Plan, parent)
		}
		got := p.Reached(Result{States: map[string]replay.Span{"before": {First: -1, Last: at - 1}, "again": {First: -1, Last: at + 1}}})
		if !slices.Contains(got, "again") || slices.Contains(got, "before") != (at == 0) {
			t.Fatalf("%s at %v: credit for %v", p.Step, at, got)
		}
	})
	if len(steps) != len(shares)-2 {
		t.Errorf("variations came only from %v", steps)
	}
}

func TestBranchesFollowAStateAndApproachesPrecedeIt(t *testing.T) {
	const moment = 7 * time.Second
	s := newSearch(1, &Corpus{})
	p := s.rotate()
	s.Learn(p, Result{CPU: time.Second, States: map[string]replay.Span{"rare": {First: moment, Last: moment}}})
	for range 20 {
		after, before := s.propose(Branch).repeats, s.propose(Approach).repeats
		if after != moment+time.Millisecond || before < moment-leadMax || before > moment-leadMin+time.Millisecond {
			t.Fatalf("a branch starts at %v and an approach at %v, for a state at %v", after, before, moment)
		}
	}
}

func TestWhichPlansAreKept(t *testing.T) {
	s := newSearch(1, &Corpus{})
	learn := func(failed bool, states ...string) Lesson {
		r := Result{CPU: time.Second, Failed: failed, States: map[string]replay.Span{}}
		for _, name := range states {
			r.States[name] = replay.Span{}
		}
		return s.Learn(s.rotate(), r)
	}
	for i := range 200 {
		learn(false, "common", fmt.Sprint("rare", i%40))
	}
	for _, c := range []struct {
		name   string
		lesson Lesson
		want   Lesson
	}{
		{"known", learn(false, "common", "rare1"), Lesson{Rare: 1}},
		{"new pair", learn(false, "rare1", "rare2"), Lesson{Rare: 2, Pairs: 1, Kept: true}},
		{"known pair", learn(false, "rare1", "rare2"), Lesson{Rare: 2}},
		{"new state", learn(false, "common", "new"), Lesson{States: []string{"new"}, Rare: 1, Kept: true}},
		{"failure", learn(true, "fatal"), Lesson{States: []string{"fatal"}, Rare: 1}},
	} {
		if !reflect.DeepEqual(c.lesson, c.want) {
			t.Errorf("%s: got %+v, want %+v", c.name, c.lesson, c.want)
		}
	}
	for i := range 2 * entriesMax {
		learn(false, fmt.Sprint("unique", i))
	}
	if len(s.corpus.Entries) != entriesMax || slices.ContainsFunc(s.corpus.Entries, func(e *entry) bool { return e.Yield.Reached["rare1"] > 0 }) {
		t.Errorf("%d plans are kept, want the %d most valuable", len(s.corpus.Entries), entriesMax)
	}
}

func TestCorpusSurvivesSweepsAndEdits(t *testing.T) {
	old := &Corpus{Version: "1"}
	sweep(newSearch(1, old), 10*time.Minute, func(Proposal, Result) {})
	text, err := json.Marshal(old)
	if err != nil {
		t.Fatal(err)
	}
	c := &Corpus{}
	err = json.Unmarshal(text, c)
	c.Update("1", func(string, string) bool { return true })
	again, _ := json.Marshal(c)
	if err != nil || !slices.Equal(again, text) || !reflect.DeepEqual(c.Total, old.Total) || len(newSearch(2, c).untried) > 0 {
		t.Fatalf("the same code changes the corpus: %v", err)
	}

	c.Update("2", func(scenario, feature string) bool { return scenario != "b" && feature != "x" })
	if c.Total.Runs != old.Total.Runs/2 || len(c.Entries) == 0 || slices.ContainsFunc(c.Entries, func(e *entry) bool { return e.Moments != nil }) {
		t.Errorf("after an edit, %v of %v runs count, and the plans are %v", c.Total.Runs, old.Total.Runs, c.Entries)
	}
	s := New(Config{Rotation: []string{"a", "mix", "new"}, Rand: rand.New(rand.NewPCG(3, 0))}, c)
	if p := s.Next(); p.Scenario != "new" {
		t.Errorf("the first plan is %+v, want the new scenario", p)
	}
	for range 200 {
		p := s.Next()
		if !slices.Contains(s.cfg.Rotation, p.Scenario) || p.Feature == "x" {
			t.Fatalf("%+v was removed or is not selected", p)
		}
		s.Learn(p, Result{CPU: time.Second})
	}
}

func TestRarestTenth(t *testing.T) {
	sample, states := Tally{Reached: map[string]int{"tie": 2}}, []string{"never", "tie"}
	for i := 1; i < 20; i++ {
		states = append(states, fmt.Sprint(i))
		sample.Reached[fmt.Sprint(i)] = i
	}
	rarest, unreached := sample.RarestTenth(states)
	times, distinct := sample.Count(append(rarest, unreached...))
	if !slices.Equal(rarest, []string{"tie", "1", "2"}) || !slices.Equal(unreached, []string{"never"}) || times != 5 || distinct != 3 {
		t.Errorf("rarest %v, unreached %v, %d times, %d distinct", rarest, unreached, times, distinct)
	}
	if rarest, _ := new(Tally).RarestTenth(states); rarest != nil {
		t.Errorf("an empty sample selects %v", rarest)
	}
}
