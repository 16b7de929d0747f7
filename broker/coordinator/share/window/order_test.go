package window

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/internal/protocol/shareapi"
)

func orderedRules(waitingMax int64) *Rules {
	r := rules()
	r.Order = OrderRules{Enabled: true, WaitingMax: waitingMax}
	return r
}

// The letters of a log that are not keys.
const (
	keyless    = '-'
	absent     = '_'
	unreadable = '!' // makes its batch malformed
)

// batchesOf returns a log with one offset for each letter. An upper-case letter is a delayed record.
func batchesOf(log []byte, size int) (list []*Batch) {
	for letters := range slices.Chunk(log, size) {
		first := int64(len(list) * size)
		b := &Batch{Range: Range{first, first + int64(len(letters)) - 1}}
		b.Malformed = slices.Contains(letters, unreadable)
		for i, letter := range letters {
			r := Record{Offset: first + int64(i), Key: keyOf(letter), Size: 10}
			if letter == 'A' {
				r.DueMs = at(time.Minute).Wall
			}
			if letter != absent && !b.Malformed {
				b.Records = append(b.Records, r)
			}
		}
		list = append(list, b)
	}
	return list
}

func keyOf(letter byte) []byte {
	if letter == keyless {
		return nil
	}
	return []byte{letter | ' '}
}

// acquireOrdered performs the rounds of a fetch, each with only the batches that the window wants.
func acquireOrdered(w *Window, d Demand, log []*Batch, r *Rules, now Now) []Acquired {
	w.Tick(r, now)
	for from := int64(-1); ; {
		wanted := w.Wanted(nil, d.MaxRecords, r)
		if len(wanted) == 0 || wanted[0].First == from {
			return nil
		}
		from = wanted[0].First
		read := slices.DeleteFunc(slices.Clone(log), func(b *Batch) bool {
			return !slices.ContainsFunc(wanted, func(r Range) bool { return r.First <= b.Last && b.First <= r.Last })
		})
		if out := w.AcquireOrdered(d, Budget{Bytes: 1 << 20}, read, r, now); len(out) > 0 {
			return out
		}
	}
}

// orderModel tracks each offset of an ordered window.
type orderModel struct {
	*rapid.T
	w     *Window
	rules *Rules
	now   time.Duration
	log   []byte
	size  int
	// delivered marks the offsets that a member has received.
	delivered map[int64]bool
}

func (m *orderModel) malformed(offset int64) bool {
	return batchesOf(m.log, m.size)[offset/int64(m.size)].Malformed
}

// mustPrecede reports whether the record at a must be complete before the one at b is delivered.
func (m *orderModel) mustPrecede(a, b int64) bool {
	switch {
	case m.log[a] == absent && !m.malformed(a):
		return false
	case m.malformed(a) || m.malformed(b):
		return a/int64(m.size) != b/int64(m.size)
	}
	return m.log[a] != keyless && slices.Equal(keyOf(m.log[a]), keyOf(m.log[b]))
}

func (m *orderModel) take(member string, records int64) []Acquired {
	m.w.Tick(m.rules, at(m.now))
	d, old := Demand{Member: member, MaxRecords: records}, m.w.clone()
	got := acquireOrdered(m.w, d, batchesOf(m.log, m.size), m.rules, at(m.now))
	for _, a := range got {
		for offset := a.First; offset <= a.Last; offset++ {
			m.delivered[offset] = true
			records--
			early := m.log[offset] == 'A' && m.now < time.Minute
			if (early || m.log[offset] == absent) && !m.malformed(offset) {
				m.Fatalf("acquired offset %d of %s at %v", offset, m.log, m.now)
			}
			for before := range offset {
				if m.mustPrecede(before, offset) && !old.statusAt(before).state.Complete() {
					m.Fatalf("acquired offset %d of %s before offset %d is complete", offset, m.log, before)
				}
			}
		}
	}
	if records < 0 {
		m.Fatalf("acquired %v for %+v", got, d)
	}
	return got
}

func (m *orderModel) acknowledge(t *rapid.T) {
	held := slices.DeleteFunc(slices.Clone(m.w.runs), func(r run) bool { return r.state != state.Acquired })
	if len(held) == 0 {
		t.Skip("no record is acquired") // rapid then draws another action
	}
	r := rapid.SampledFrom(held).Draw(t, "run")
	offset := rapid.Int64Range(r.First, r.Last).Draw(t, "offset")
	ack := Ack{Range{offset, offset}, []int8{rapid.Int8Range(Accept, Renew).Draw(t, "type")}}
	m.w.Acknowledge(r.member, []Ack{ack}, m.rules, at(m.now))
}

// drain accepts all records, and checks that none was skipped.
func (m *orderModel) drain() {
	m.now += time.Hour
	end := int64(len(m.log))
	for stalls := 0; m.w.Start() < end; stalls++ {
		if stalls > 2*len(m.log) {
			m.Fatalf("the queue %s is stalled at %d", m.log, m.w.Start())
		}
		m.w.Archived(Range{0, end})
		for _, a := range m.take("a", 5) {
			m.w.Acknowledge("a", []Ack{{a.Range, []int8{Accept}}}, m.rules, at(m.now))
		}
	}
	for offset, letter := range m.log {
		if letter != absent && !m.delivered[int64(offset)] {
			m.Fatalf("offset %d of %s was never delivered", offset, m.log)
		}
	}
}

// No record is acquired before its predecessors are complete, and every record is delivered in the end.
func TestOrderAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := orderedRules(rapid.Int64Range(1, 12).Draw(t, "waiting"))
		r.LocksMax, r.DeliveryLimit = rapid.Int64Range(1, 20).Draw(t, "locks"), rapid.Int16Range(2, 5).Draw(t, "limit")
		r.Backoff = rapid.SampledFrom([]time.Duration{0, 7 * time.Second}).Draw(t, "backoff")
		r.DeadLetters = rapid.Bool().Draw(t, "letters")
		m := &orderModel{T: t, w: New(state.Snapshot{}, r, at(0)), rules: r, delivered: map[int64]bool{}}
		m.log = rapid.SliceOfN(rapid.SampledFrom([]byte("aaabbbccdeA-_aabc!")), 10, 40).Draw(t, "log")
		m.size = rapid.IntRange(1, 8).Draw(t, "batch")
		member := rapid.SampledFrom([]string{"a", "b"})
		t.Repeat(map[string]func(*rapid.T){
			"acquire":     func(t *rapid.T) { m.take(member.Draw(t, "member"), rapid.Int64Range(1, 9).Draw(t, "max")) },
			"acknowledge": m.acknowledge,
			"leave":       func(t *rapid.T) { m.w.ReleaseAll(member.Draw(t, "member"), r) },
			"forward":     func(*rapid.T) { m.w.Archived(Range{0, int64(len(m.log))}) },
			"wait":        func(*rapid.T) { m.now += 16 * time.Second },
			"reload":      func(*rapid.T) { m.w = New(m.w.Snapshot(at(m.now)), r, at(m.now)) },
			"forget keys": func(*rapid.T) { m.w.Tick(&Rules{DeliveryLimit: r.DeliveryLimit}, at(m.now)) },
			"compact": func(t *rapid.T) {
				if i := rapid.IntRange(0, len(m.log)-1).Draw(t, "offset"); m.log[i] != unreadable {
					m.log[i] = absent
				}
			},
			"": func(t *rapid.T) {
				m.w.Tick(r, at(m.now))
				if o := m.w.Order(r, at(m.now)); o.Waiting > o.WaitingMax || (o.Limit != "" && len(o.Blockers) == 0) {
					t.Fatalf("%+v", o)
				}
			},
		})
		m.drain()
	})
}

// Waiting records are not locks. Other keys continue up to the limit, which names its cause.
func TestOtherKeysContinueUntilTheLimit(t *testing.T) {
	r := orderedRules(4)
	r.LocksMax = 2
	w, log := New(state.Snapshot{}, r, at(0)), batchesOf([]byte("aabcabdaeaf"), 4)
	acquireOrdered(w, Demand{Member: "stuck", MaxRecords: 1}, log, r, at(0))
	drain := func() (offsets []int64) {
		for {
			got := acquireOrdered(w, Demand{Member: "b", MaxRecords: 9}, log, r, at(time.Second))
			if len(got) == 0 {
				return offsets
			}
			for _, a := range got {
				offsets = append(offsets, a.First)
				w.Acknowledge("b", []Ack{{Range{a.First, a.First}, []int8{Accept}}}, r, at(time.Second))
			}
		}
	}
	if got := drain(); !slices.Equal(got, []int64{2, 3, 5, 6, 8}) {
		t.Errorf("acquired %v beside the blocked key", got)
	}
	blocker := shareapi.Blocker{State: "acquired", Member: "stuck", Deliveries: 1, Waiting: 4, Key: []byte("a")}
	want := shareapi.Order{Waiting: 4, WaitingMax: 4, Limit: "waiting", StalledMs: 9000}
	want.Blockers = []shareapi.Blocker{blocker}
	if got := *w.Order(r, at(10*time.Second)); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("report %+v, want %+v", got, want)
	}
	r.LocksMax = 1
	w.Acknowledge("stuck", []Ack{{Range{0, 0}, []int8{Reject}}}, r, at(time.Second))
	if got := drain(); !slices.Equal(got, []int64{1, 4, 7, 9, 10}) {
		t.Errorf("acquired %v after the blocker", got)
	}
}

// Delayed records with the same due time share a run, so the number of runs does not limit their keys.
func TestKeysAreBounded(t *testing.T) {
	r := orderedRules(1000)
	w, b := New(state.Snapshot{}, r, at(0)), &Batch{Range: Range{0, 2*KeysMax - 1}}
	for offset := range b.size() {
		b.Records = append(b.Records, Record{Offset: offset, Key: fmt.Append(nil, offset), DueMs: at(time.Hour).Wall})
	}
	acquireOrdered(w, Demand{Member: "a", MaxRecords: 1}, []*Batch{b}, r, at(0))
	o := w.Order(r, at(0))
	if len(w.order.records) != KeysMax || o.Limit != shareapi.LimitState || o.Blockers[0].State != "delayed" {
		t.Errorf("%d keys, report %+v", len(w.order.records), o)
	}
}
