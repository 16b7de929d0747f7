package explore

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// past records what clients could have observed, which must never be undone.
type past struct {
	// committed holds the batches that any high watermark has passed, starting at offset 0.
	committed []entry
	// facts holds the batches that have been in any log, ordered by epoch and offset.
	facts []fact
	// start is the highest log start offset returned to a DeleteRecords request.
	start int64
	// undone is true if an unclean election, which the operator allowed, may have lost records.
	undone bool
}

// fact is a batch and its predecessor in the log.
type fact struct {
	offset   int8
	entry    entry
	previous entry
}

// view is the observable state of a broker.
type view struct {
	disk                // only base, start and log are used
	highWatermark int64 // 0 while the broker is down
	deleted       int64
}

func (v *view) encode(dst []byte) []byte {
	dst = appendEntries(dst, v.log)
	for _, n := range []int64{v.base, v.start, v.highWatermark, v.deleted} {
		dst = binary.AppendVarint(dst, n)
	}
	return dst
}

func (p *past) clone() *past {
	c := *p
	c.committed, c.facts = slices.Clone(p.committed), slices.Clone(p.facts)
	return &c
}

func (p *past) encode(dst []byte) []byte {
	dst = appendEntries(dst, p.committed)
	dst = append(dst, byte(len(p.facts)), flag(p.undone))
	for _, f := range p.facts {
		dst = append(dst, byte(f.offset), byte(f.entry.epoch), f.entry.value, byte(f.previous.epoch), f.previous.value)
	}
	return binary.AppendVarint(dst, p.start)
}

// observe adds a broker's view to the past. It returns the new past, or a description of the
// contradiction.
func (p *past) observe(i int, k *view) (after *past, violation string) {
	q := p.clone()
	for j, e := range k.log {
		f := fact{offset: int8(k.base) + int8(j), entry: e}
		if j > 0 {
			f.previous = k.log[j-1]
		} else if k.base > 0 {
			continue // the predecessor was deleted
		}
		if violation := q.learn(f); violation != "" {
			return nil, fmt.Sprintf("P3: %s has %s", name(i), violation)
		}
	}
	q.start = max(q.start, k.deleted)
	if q.undone {
		return q, ""
	}
	for offset := k.base; offset < k.highWatermark; offset++ {
		e, ok := k.at(offset)
		switch {
		case offset < k.start:
		case !ok:
			return nil, fmt.Sprintf("P2: the high watermark of %s is %d, and offset %d is not there", name(i), k.highWatermark, offset)
		case offset < int64(len(q.committed)) && q.committed[offset] != e:
			return nil, fmt.Sprintf("P1: %s shows %s at offset %d, where %s is committed", name(i), e, offset, q.committed[offset])
		case offset == int64(len(q.committed)):
			q.committed = append(q.committed, e)
		}
	}
	return q, ""
}

// learn adds a fact, or describes the contradiction.
func (p *past) learn(f fact) (violation string) {
	for _, g := range p.facts {
		if g.offset != f.offset || g.entry.epoch != f.entry.epoch {
			continue
		}
		switch {
		case g.entry != f.entry:
			return fmt.Sprintf("%s at offset %d, where %s was written in that epoch", f.entry, f.offset, g.entry)
		case g.previous != f.previous:
			return fmt.Sprintf("%s at offset %d follows a different batch than before", f.entry, f.offset)
		}
		return ""
	}
	at, _ := slices.BinarySearchFunc(p.facts, f, func(a, b fact) int {
		return int(a.entry.epoch)*64 + int(a.offset) - int(b.entry.epoch)*64 - int(b.offset)
	})
	p.facts = slices.Insert(p.facts, at, f)
	return ""
}

// checkLeader describes the committed data that the elected leader is missing, if any.
func (p *past) checkLeader(i int, k *view) (violation string) {
	if p.undone {
		return ""
	}
	for offset, e := range p.committed {
		if int64(offset) < k.start {
			continue // deleted; observe reports a deletion that was not requested
		}
		got, ok := k.at(int64(offset))
		switch {
		case !ok:
			return fmt.Sprintf("P1: %s is elected and is missing %s, which is committed at offset %d", name(i), e, offset)
		case got != e:
			return fmt.Sprintf("P1: %s is elected and has %s at offset %d, where %s is committed", name(i), got, offset, e)
		}
	}
	if k.start < p.start {
		return fmt.Sprintf("P4: %s is elected with the log start %d, and a deletion up to %d was acknowledged", name(i), k.start, p.start)
	}
	return ""
}
