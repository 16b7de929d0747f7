package window

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/kafka"
)

func rules() *Rules {
	return &Rules{LockDuration: 30 * time.Second, DeliveryLimit: 5, LocksMax: 2000, Renew: true}
}

func at(d time.Duration) Now {
	var n Now
	return Now{Mono: n.Mono.Add(time.Hour + d), Wall: 1e12 + d.Milliseconds()}
}

// logOf returns batches of the given size from the batch that contains from up to end.
func logOf(from, size, end int64) *Found {
	f := &Found{From: from}
	for first := from / size * size; first < end; first += size {
		f.Batches = append(f.Batches, Range{first, first + size - 1})
	}
	return f
}

func acquire(w *Window, d Demand, size, end int64, r *Rules, now Now) []Acquired {
	w.Tick(r, now)
	wanted := w.Wanted(nil, d.MaxRecords, r)
	if len(wanted) == 0 {
		return nil
	}
	return w.Acquire(d, logOf(wanted[0].First, size, end), r, now)
}

func TestAcquisitionLimits(t *testing.T) {
	for _, c := range []struct {
		name   string
		demand Demand
		locks  int64
		want   string
	}{
		{"to the end of a batch", Demand{MaxRecords: 15, BatchSize: 500}, 2000, "[{{0 19} 1}]"},
		{"record limit", Demand{MaxRecords: 15, BatchSize: 5, Exact: true}, 2000, "[{{0 14} 1}]"},
		{"batch size", Demand{MaxRecords: 50, BatchSize: 15}, 2000, "[{{0 19} 1} {{20 39} 1} {{40 49} 1}]"},
		{"lock limit", Demand{MaxRecords: 500, BatchSize: 500}, 25, "[{{0 29} 1}]"},
	} {
		r := rules()
		r.LocksMax = c.locks
		if got := fmt.Sprint(acquire(New(state.Snapshot{}, r, at(0)), c.demand, 10, 100, r, at(0))); got != c.want {
			t.Errorf("%s: acquired %s, want %s", c.name, got, c.want)
		}
	}
}

// A record that always fails takes ever fewer neighbors with it, and its last delivery is alone.
func TestRepeatedDeliveriesShrink(t *testing.T) {
	r := rules()
	w := New(state.Snapshot{}, r, at(0))
	var sizes []int64
	for w.Start() == 0 {
		got := acquire(w, Demand{Member: "a", MaxRecords: 500, BatchSize: 500}, 64, 64, r, at(0))
		sizes = append(sizes, got[0].size())
		w.ReleaseAll("a", r)
	}
	if want := []int64{64, 64, 64, 32, 1}; !slices.Equal(sizes, want) || w.Start() != 1 {
		t.Errorf("delivered %v records and archived %d, want %v and 1", sizes, w.Start(), want)
	}
}

func TestBackoffDoublesAndSurvivesReload(t *testing.T) {
	r := rules()
	r.Backoff, r.BackoffMax = time.Second, 3*time.Second
	w, now, d := New(state.Snapshot{}, r, at(0)), time.Duration(0), Demand{Member: "a", MaxRecords: 1, BatchSize: 1}
	acquire(w, d, 1, 1, r, at(now))
	for _, seconds := range []time.Duration{1, 2, 3, 3} {
		w.Acknowledge("a", []Ack{{Range{0, 0}, []int8{Release}}}, r, at(now))
		w = New(w.Snapshot(at(now)), r, at(now))
		now += seconds * time.Second
		if early, due := acquire(w, d, 1, 1, r, at(now-time.Millisecond)), acquire(w, d, 1, 1, r, at(now+time.Millisecond)); len(early) != 0 || len(due) != 1 {
			t.Fatalf("backoff of %d s: acquired %v before and %v after it", seconds, early, due)
		}
	}
}

func TestBackoffIgnoresThePreviousLeadersClock(t *testing.T) {
	r := rules()
	r.Backoff = time.Second
	w, d := New(state.Snapshot{}, r, at(0)), Demand{Member: "a", MaxRecords: 1, BatchSize: 1}
	acquire(w, d, 1, 1, r, at(time.Hour))
	w.Acknowledge("a", []Ack{{Range{0, 0}, []int8{Release}}}, r, at(time.Hour))
	w = New(w.Snapshot(at(time.Hour)), r, at(0))
	if early, due := acquire(w, d, 1, 1, r, at(time.Second/2)), acquire(w, d, 1, 1, r, at(2*time.Second)); len(early) != 0 || len(due) != 1 {
		t.Errorf("acquired %v before and %v after the backoff", early, due)
	}
}

func TestHugeGapCostsOneRun(t *testing.T) {
	r := rules()
	w := New(state.Snapshot{}, r, at(0))
	const far = 1 << 40
	got := w.Acquire(Demand{MaxRecords: 5, BatchSize: 5}, &Found{Batches: []Range{{far, far + 1}}}, r, at(0))
	if fmt.Sprint(got) != fmt.Sprint([]Acquired{{Range{far, far + 1}, 1}}) || w.Start() != far {
		t.Errorf("acquired %v from start offset %d", got, w.Start())
	}
}

func TestParseDue(t *testing.T) {
	for text, want := range map[string]int64{"1234": 1234, " 90s\n": 91_000, "1970-01-01T01:00:02+01:00": 2000, "soon": -1, "": -1, "1e3": -1} {
		if got, ok := ParseDue([]byte(text), 1000); ok != (want >= 0) || ok && got != want {
			t.Errorf("ParseDue(%q) = %d, %v, want %d", text, got, ok, want)
		}
	}
}

// record is the model of one offset.
type record struct {
	holder string
	count  int16
	until  time.Duration // end of the lock or of the backoff
	done   bool
}

// The window agrees with a model that tracks each offset, and it delivers every record in the end.
func TestAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := rules()
		r.LocksMax, r.DeliveryLimit = rapid.Int64Range(1, 40).Draw(t, "locks"), rapid.Int16Range(2, 6).Draw(t, "limit")
		r.Backoff = rapid.SampledFrom([]time.Duration{0, 7 * time.Second}).Draw(t, "backoff")
		size := rapid.Int64Range(1, 6).Draw(t, "batch")
		model, w, now := make([]record, 10*size), New(state.Snapshot{}, r, at(0)), time.Duration(0)
		member := rapid.SampledFrom([]string{"a", "b"})
		release := func(m *record, due time.Duration) { m.holder, m.until, m.done = "", due, m.count >= r.DeliveryLimit }
		wait := func(d time.Duration) {
			now += d
			w.Tick(r, at(now))
			for i := range model {
				if m := &model[i]; m.holder != "" && m.until <= now {
					release(m, m.until+r.Backoff)
				}
			}
		}
		take := func(d Demand) []Acquired {
			got, n := acquire(w, d, size, int64(len(model)), r, at(now)), int64(0)
			for _, a := range got {
				for o := a.First; o <= a.Last; o, n = o+1, n+1 {
					if m := model[o]; m.holder != "" || m.done || m.until > now || m.count+1 != a.Count {
						t.Fatalf("acquired %v, but offset %d is %+v at %v", a, o, m, now)
					}
					model[o] = record{holder: d.Member, count: a.Count, until: now + r.LockDuration}
				}
			}
			if n > d.MaxRecords && d.Exact || n >= d.MaxRecords+size {
				t.Fatalf("acquired %v for %+v", got, d)
			}
			return got
		}
		t.Repeat(map[string]func(*rapid.T){
			"acquire": func(t *rapid.T) {
				take(Demand{
					Member: member.Draw(t, "member"), MaxRecords: rapid.Int64Range(1, 20).Draw(t, "max"),
					BatchSize: rapid.Int64Range(0, 9).Draw(t, "size"), Exact: rapid.Bool().Draw(t, "exact"),
				})
			},
			"acknowledge": func(t *rapid.T) {
				who, types := member.Draw(t, "member"), rapid.SliceOfN(rapid.Int8Range(Gap, Renew), 1, 3).Draw(t, "types")
				first := w.Start() + rapid.Int64Range(0, 6).Draw(t, "first")
				a := Ack{Range{first, first + int64(len(types)) - 1}, types}
				valid := a.Last < int64(len(model)) && !slices.ContainsFunc(model[a.First:a.Last+1], func(m record) bool { return m.holder != who })
				if code, _ := w.Acknowledge(who, []Ack{a}, r, at(now)); (code == kafka.ErrNone) != valid {
					t.Fatalf("%v of %s: %s", a, who, code)
				}
				for i := 0; valid && i < len(types); i++ {
					switch m := &model[first+int64(i)]; types[i] {
					case Renew:
						m.until = now + r.LockDuration
					case Release:
						release(m, now+r.Backoff)
					default:
						m.holder, m.done = "", true
					}
				}
			},
			"wait": func(t *rapid.T) { wait(time.Duration(rapid.IntRange(1, 5).Draw(t, "wait")) * 4 * time.Second) },
			"reload": func(*rapid.T) {
				w = New(w.Snapshot(at(now)), r, at(now))
				for i := range model {
					if m := &model[i]; m.holder != "" {
						*m = record{count: m.count - 1}
					}
				}
			},
			"": func(t *rapid.T) {
				start := slices.IndexFunc(append(model, record{}), func(m record) bool { return !m.done })
				complete := len(slices.DeleteFunc(slices.Clone(model[start:]), func(m record) bool { return !m.done }))
				if s := w.Snapshot(at(now)); s.Start != int64(start) || int(s.Complete) != complete {
					t.Fatalf("snapshot %+v, want start %d and %d complete", s, start, complete)
				}
			},
		})
		wait(time.Hour)
		for w.Start() < int64(len(model)) {
			got := take(Demand{Member: "a", MaxRecords: 5, BatchSize: 5})
			if len(got) == 0 {
				t.Fatalf("the queue is stalled at %d", w.Start())
			}
			for _, a := range got {
				w.Acknowledge("a", []Ack{{a.Range, []int8{Accept}}}, r, at(now))
			}
		}
	})
}

// The lock limit applies to all members together, and acknowledgements make room again.
func TestLockLimitSpansAcquisitions(t *testing.T) {
	r := rules()
	r.LocksMax = 20
	w := New(state.Snapshot{}, r, at(0))
	take := func(member, want string) {
		t.Helper()
		if got := fmt.Sprint(acquire(w, Demand{Member: member, MaxRecords: 10, BatchSize: 10}, 10, 100, r, at(0))); got != want {
			t.Errorf("%s acquired %s, want %s", member, got, want)
		}
	}
	take("a", "[{{0 9} 1}]")
	take("b", "[{{10 19} 1}]")
	take("c", "[]")
	w.Acknowledge("a", []Ack{{Range{0, 9}, []int8{Accept}}}, r, at(0))
	take("c", "[{{20 29} 1}]")
}
