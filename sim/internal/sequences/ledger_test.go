package sequences

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

type kind string

const (
	plain     kind = "plain"
	compacted kind = "compacted"
	tiered    kind = "tiered"
	// unchecked is the kind of a topic whose records the ledger does not know. It may also be absent.
	unchecked kind = "unchecked"
)

// record is a committed record. An empty value is a tombstone.
type record struct {
	offset     int64
	key, value string
	// optional is set if retention or an accepted loss may have removed the record.
	optional bool
}

type topic struct {
	kind       kind
	partitions [][]record
	// position is the group's offset in partition 0, or 0.
	position int64
}

func (t *topic) clone() *topic {
	c := *t
	c.partitions = nil
	for _, records := range t.partitions {
		c.partitions = append(c.partitions, slices.Clone(records))
	}
	return &c
}

// state is what read_committed consumers find in a cluster.
type state map[string]*topic

func (s state) clone() state {
	c := state{}
	for name, t := range s {
		c[name] = t.clone()
	}
	return c
}

// names returns the sorted names of the topics of some kinds.
func (s state) names(kinds ...kind) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s)), func(name string) bool { return !slices.Contains(kinds, s[name].kind) })
}

func (s state) checked() []string { return s.names(plain, compacted, tiered) }

// add inserts a record by its offset, because a transaction can commit after later writes.
func (s state) add(w written) {
	records := append(s[w.topic].partitions[w.partition], w.records...)
	slices.SortFunc(records, func(a, b record) int { return cmp.Compare(a.offset, b.offset) })
	s[w.topic].partitions[w.partition] = records
}

// excuse makes the records in [from, to) optional.
func excuse(records []record, from, to int64) {
	for i := range records {
		records[i].optional = records[i].optional || from <= records[i].offset && records[i].offset < to
	}
}

// entry is a state, with the times at which its change was requested and acknowledged.
type entry struct {
	state            state
	beganMs, ackedMs int64
}

// ledger is the history of one cluster. It has one writer, so a consistent backup equals one entry.
type ledger struct{ entries []entry }

func newLedger(first state) *ledger { return &ledger{entries: []entry{{state: first}}} }

func (l *ledger) now() state { return l.entries[len(l.entries)-1].state }

// change runs a request, which applies its effect to a copy of the newest state.
func (l *ledger) change(request func(next state)) {
	time.Sleep(time.Millisecond) // virtual; gives each change its own time
	e := entry{state: l.now().clone(), beganMs: time.Now().UnixMilli()}
	request(e.state)
	e.ackedMs = time.Now().UnixMilli()
	l.entries = append(l.entries, e)
}

// match returns the first state that existed between two times and equals what was found, apart from
// the shredded topics.
func (l *ledger) match(found contents, fromMs, toMs int64, shredded map[string]bool) (state, error) {
	var problems error
	for i, e := range l.entries {
		if e.beganMs > toMs || i+1 < len(l.entries) && l.entries[i+1].ackedMs < fromMs {
			continue
		}
		s := e.state.clone()
		maps.DeleteFunc(s, func(name string, _ *topic) bool { return shredded[name] })
		err := s.compare(found)
		if err == nil {
			return s, nil
		}
		problems = errors.Join(problems, fmt.Errorf("state %d: %w", i, err))
	}
	return nil, problems
}

// contents is what a client has read from a cluster.
type contents map[string]*foundTopic

type foundTopic struct {
	partitions []foundPartition
	position   int64
	// err is the reason why the topic cannot be read.
	err error
}

type foundPartition struct {
	records []record
	// openAt is the first offset of an open transaction, or math.MaxInt64. The records end there.
	openAt int64
}

func (s state) compare(found contents) error {
	for name := range found {
		if s[name] == nil {
			return fmt.Errorf("topic %s must not exist", name)
		}
	}
	for _, name := range s.checked() {
		want, got := s[name], found[name]
		switch {
		case got == nil:
			return fmt.Errorf("topic %s is missing", name)
		case got.err != nil:
			return fmt.Errorf("topic %s: %w", name, got.err)
		case len(got.partitions) != len(want.partitions) || got.position != want.position:
			return fmt.Errorf("topic %s has %d partitions and the group offset %d, want %d and %d", name, len(got.partitions), got.position, len(want.partitions), want.position)
		}
		for i, p := range got.partitions {
			err := compareRecords(want.partitions[i], p, want.kind == compacted)
			if err != nil {
				return fmt.Errorf("partition %s-%d: %w", name, i, err)
			}
		}
	}
	return nil
}

func compareRecords(want []record, got foundPartition, compacts bool) error {
	rest := got.records
	newest, newestFound := map[string]string{}, map[string]string{}
	for _, r := range want {
		if r.offset >= got.openAt {
			break
		}
		newest[r.key] = r.value
		switch {
		case len(rest) > 0 && rest[0].offset < r.offset:
			return fmt.Errorf("offset %d has %.12q, which was not committed", rest[0].offset, rest[0].value)
		case len(rest) > 0 && rest[0].offset == r.offset:
			if rest[0].key != r.key || rest[0].value != r.value {
				return fmt.Errorf("offset %d has %.12q, want %.12q", r.offset, rest[0].value, r.value)
			}
			newestFound[r.key], rest = r.value, rest[1:]
		case !r.optional && !compacts:
			return fmt.Errorf("offset %d is missing", r.offset)
		}
	}
	if len(rest) > 0 {
		return fmt.Errorf("offset %d has %.12q, which was not committed", rest[0].offset, rest[0].value)
	}
	for key, value := range newest {
		if compacts && newestFound[key] != value {
			return fmt.Errorf("key %s has the value %.12q, want %.12q", key, newestFound[key], value)
		}
	}
	return nil
}

const endless = math.MaxInt64
