package explore

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// TestWorlds checks the contract in every state of the small worlds, and in a short search of the
// others. make explore runs the long search.
func TestWorlds(t *testing.T) {
	for i, w := range Full() {
		t.Run(w.Name, func(t *testing.T) {
			o := Options{Heal: HealAll}
			whole := i < len(Small()) && !testing.Short()
			if !whole {
				o = Options{Heal: HealCalm, StatesMax: 20_000}
			}
			r := Explore(w, o)
			t.Logf("%d states, depth %d, complete %t, %d healed", r.States, r.Depth, r.Complete, r.Healed)
			if r.Wrong != "" {
				t.Fatalf("%s, after %d steps:\n%s", r.Wrong, len(r.Steps), r.Trace)
			}
			if whole && !r.Complete {
				t.Error("the search ended before it had seen all")
			}
		})
	}
}

// An acknowledged batch is not truncated unless another broker has led since.
func TestCutWithoutAnotherLeader(t *testing.T) {
	x := newWorker(World{Appends: 1})
	s, _, violation := x.script("append A; sync A")
	b := x.brokers.get(s.brokers[0]).clone()
	b.drive(x.w, func(_ *replica.Replica, ready *replica.Ready) {
		ready.Ops = append(ready.Ops, seglog.Op{Kind: seglog.OpTruncate, Offset: 0})
	})
	if violation != "" || !strings.HasPrefix(b.violation, "P5: a1 is truncated") {
		t.Errorf("%q, then %q", violation, b.violation)
	}
}

// With durability os, the last known leader may return without committed records. A follower that
// has those records then truncates below its high watermark.
func TestLastKnownLeaderLoses(t *testing.T) {
	w := World{
		ISR: abc(), Durability: kafka.DurabilityOS, Appends: 1, Crashes: 2, Elections: 2, Fences: 1,
		Prefix: "append A; fetch B; fetch B; crash B 1; fetch C; fence C; restart B; fetch C; crash A 0; restart A; learn A; learn C; fetch C",
	}
	if r := Explore(w, Options{DepthMax: 1}); r.Wrong != "" {
		t.Errorf("%s:\n%s", r.Wrong, r.Trace)
	}
}

// Two paths to the same state have the same future. A walk that uses shared parts and memoized
// outcomes must match a walk that keeps its own state machines. A third walk gives replicas the
// full metadata and must match too.
func TestEqualEncodingsHaveEqualFutures(t *testing.T) {
	for _, w := range append(Full(), World{Name: "much", Appends: 3, Crashes: 3, Elections: 6, Fences: 3, Alters: 3, Held: 2, Lags: 1, Torn: true, Reports: true}) {
		verbose := w
		verbose.Verbose = true
		shared := newWorker(w)
		for seed := range uint64(40) {
			rng := rand.New(rand.NewPCG(seed, 1))
			own, full := forgetful(w), forgetful(verbose)
			s, o, v := shared.initial(), own.initial(), full.initial()
			for range 40 {
				all := shared.successors(&s)
				if len(all) == 0 {
					break
				}
				a := all[rng.IntN(len(all))]
				if a.violation == "" {
					a.violation = shared.check(&a.state)
				}
				b, wrongB, okB := own.next(o, a.by)
				c, wrongC, okC := full.next(v, a.by)
				if !okB || a.violation != wrongB || !bytes.Equal(shared.encode(&a.state), own.encode(&b)) {
					t.Fatalf("%s, seed %d: %q from\n%s\nleads, shared, to\n%s %q\nand alone to\n%s %q %t",
						w.Name, seed, a.by, shared.describe(&s), shared.describe(&a.state), a.violation, own.describe(&b), wrongB, okB)
				}
				if !okC || a.violation != wrongC || shared.observable(&a.state) != full.observable(&c) {
					t.Fatalf("%s, seed %d: %q from\n%s\nleads to\n%s %q\nand, with full metadata, to\n%s %q %t",
						w.Name, seed, a.by, shared.describe(&s), shared.describe(&a.state), a.violation, full.describe(&c), wrongC, okC)
				}
				if a.violation == "" && !shared.beyond(&a.state) {
					s, o, v = a.state, b, c
				}
			}
		}
	}
}

// forgetful returns a worker without memoization.
func forgetful(w World) *worker {
	x := newWorker(w)
	x.forget, x.controls.fresh, x.brokers.fresh, x.pasts.fresh, x.helds.fresh = true, true, true, true, true
	return x
}

// observable formats the part of a state that is visible from outside the replicas.
func (x *worker) observable(s *state) string {
	b := append([]byte(nil), x.controls.get(s.control).key...)
	for i := range Brokers {
		k := x.brokers.get(s.brokers[i])
		ask, asks := replica.Ask{}, false
		if k.up {
			ask, asks = k.r.NextAsk()
		}
		b = fmt.Appendf(k.disk.encode(b), "%t %t %d %d %v %t", k.up, k.status.Leader, k.status.HighWatermark, k.status.LeaderEpoch, ask, asks)
	}
	return string(x.pasts.get(s.past).encode(b))
}

// Withholding metadata from replicas does not change the set of observable states, although a world
// with full metadata has many more internal states.
func TestFullMetadataIsEquivalent(t *testing.T) {
	for _, w := range Small() {
		t.Run(w.Name, func(t *testing.T) {
			few, _ := observables(w)
			w.Verbose = true
			many, whole := observables(w)
			t.Logf("%d observable states, %d with full metadata", len(few), len(many))
			for key, text := range many {
				if _, ok := few[key]; !ok {
					t.Fatalf("observable only with full metadata:\n%s", text)
				}
			}
			if whole && len(few) > len(many) {
				t.Error("some states are observable only with reduced metadata")
			}
		})
	}
}

// observables returns the observable states that a short search of a world finds.
func observables(w World) (all map[string]string, whole bool) {
	s, r := explore(w, Options{StatesMax: 40_000})
	all = make(map[string]string)
	for at := range s.st.n {
		n := &s.st.at(at).state
		if key := s.x.observable(n); all[key] == "" {
			all[key] = s.x.describe(n)
		}
	}
	return all, r.Complete
}

// encode encodes the parts of a state, without the spent budgets.
func (x *worker) encode(s *state) []byte {
	b := append([]byte(nil), x.controls.get(s.control).key...)
	for i := range Brokers {
		b = x.brokers.get(s.brokers[i]).encode(b)
	}
	return x.helds.get(s.held).encode(x.pasts.get(s.past).encode(b))
}

// Formatting and parsing a step round-trips.
func TestSteps(t *testing.T) {
	for k := range stepKinds {
		for i := range Brokers {
			s := makeStep(k, i, 0)
			switch k {
			case stepElect, stepElectUnclean, stepDeliver, stepSetMinISR, stepReassign:
				s = makeStep(k, 0, 0)
			case stepCrash:
				s = makeStep(k, i, 2*i+1)
			}
			if got, err := parseStep(s.String()); err != nil || got != s {
				t.Errorf("%q is read as %q, %v", s, got, err)
			}
		}
	}
	for _, text := range []string{"", "append", "append D", "crash A", "crash A x", "deliver", "fly A", "deliver -1"} {
		if s, err := parseStep(text); err == nil {
			t.Errorf("%q is read as %q", text, s)
		}
	}
}

// An impossible step ends a script with an error.
func TestScript(t *testing.T) {
	x := newWorker(World{Appends: 1, Crashes: 1, Elections: 1})
	if _, steps, violation := x.script("append A; sync A\nfetch B"); violation != "" || len(steps) != 3 {
		t.Errorf("%q after %q", violation, steps)
	}
	if _, _, violation := x.script("append B"); !strings.Contains(violation, "not possible") {
		t.Errorf("an append by a follower: %q", violation)
	}
	if _, _, violation := x.script("append"); violation == "" {
		t.Error("an append without a broker was accepted")
	}
}

// A replica whose empty log starts above the leader's log start offset must not join the ISR before
// it knows what precedes its log. Otherwise it could lead without committed records. The search of
// all deletions needs 14 steps and a minute to find this case.
func TestEmptyLogWithAnotherStart(t *testing.T) {
	w := World{Appends: 1, Deletes: 1, Fences: 1, Elections: 1, Alters: 1, SlowLogStart: true}
	const before = "append A; sync A; fence A; fetch B; sync B; fetch B; delete A; learn B; fetch C; learn C; fetch C"
	x := newWorker(w)
	if _, _, violation := x.script(before); violation != "" {
		t.Fatal(violation)
	}
	if _, _, violation := x.script(before + "; alter B"); !strings.Contains(violation, "not possible") {
		t.Errorf("the leader asks for the replica: %q", violation)
	}
}

// With Arrivals set, the high watermark waits for a follower that is about to join the ISR, but not
// for a follower that exceeds the lag limit.
func TestHighWatermarkWaitsForArrivals(t *testing.T) {
	const during = "fetch B; fence B; learn A; append A; sync A; unfence B; learn A; append A; sync A"
	for _, c := range []struct {
		arrivals bool
		steps    string
		hw       int64
	}{
		{false, during, 2},
		{true, during, 1},
		{true, during + "; lag A", 2},
	} {
		w := joining()
		w.Arrivals = c.arrivals
		x := newWorker(w)
		s, _, violation := x.script(c.steps)
		if hw := x.brokers.get(s.brokers[0]).status.HighWatermark; violation != "" || hw != c.hw {
			t.Errorf("arrivals %t, %s: the high watermark is %d, not %d; %q", c.arrivals, c.steps, hw, c.hw, violation)
		}
	}
}

// The store finds the states that were added and holds each state once.
func TestStore(t *testing.T) {
	st := new(store)
	for round := range 2 {
		for i := range uint32(10_000) {
			s := state{control: i % 7, past: i, spent: spent(i) << 40}
			if added := st.add(&s, s.hash(), 0, step(i)); added != (round == 0) {
				t.Fatalf("state %d in round %d: added %t", i, round, added)
			}
		}
	}
	if st.n != 10_000 {
		t.Errorf("%d states", st.n)
	}
}
