package leader

import (
	"cmp"
	"errors"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// This file acquires the records of a group that is ordered by key (ADR 0158).

// orderedReadsMax is the number of places at which one acquisition reads the log.
const orderedReadsMax = 16

// acquireOrdered is acquireFrom for an ordered group.
func (f *fetch) acquireOrdered(pt *part, plan seglog.ReadPlan, records int64) (moved bool, err error) {
	p, rules := pt.p, &f.set.rules
	// Fetches that woke together would otherwise all decode the same batch for the same record.
	p.acquiring.Lock()
	defer p.acquiring.Unlock()
	c := collection{f: f, pt: pt, plan: plan, wanted: p.wanted(f.set, records)}
	c.skipTo(plan.From) // lower offsets may be in the object store, and need another plan
	if err := c.collect(); err != nil {
		return false, err
	}
	batches := make([]*window.Batch, len(c.batches))
	for i, d := range c.batches {
		batches[i] = &d.Batch
	}
	budget := window.Budget{Bytes: plan.MaxBytes, PerBatch: batch.HeaderSize, AtLeastOne: plan.AtLeastOne}
	p.change(f.set, func(w *window.Window, now window.Now) {
		if !f.ss.closed.Load() {
			pt.Acquired = w.AcquireOrdered(f.demand(records), budget, batches, rules, now)
			p.totals.Acquired += count(pt.Acquired)
		}
		next := w.Wanted(nil, 1, rules)
		moved = len(next) == 0 || next[0].First != plan.From
	})
	if len(pt.Acquired) == 0 {
		signal(p.kick) // there may be new timers or archived records, which the write of an acquisition covers
		return moved, nil
	}
	pt.Extent = f.respond(pt, c.batches)
	return moved, nil
}

// collection gathers the decoded batches that hold the wanted offsets of one partition.
type collection struct {
	f      *fetch
	pt     *part
	plan   seglog.ReadPlan
	wanted []window.Range // the offsets that are still missing

	batches []*decoded
	bytes   int // the memory of the batches
}

// collect takes batches from the cache and from the log, until they exceed the size of the response.
func (c *collection) collect() error {
	for reads := 0; !c.full() && reads < orderedReadsMax; {
		var err error
		had := len(c.batches)
		if d := c.f.s.decoded.get(c.pt.p, c.f.set.view(), c.wanted[0].First); d != nil {
			if err = reserved(c.reserve, d.size()); err == nil {
				c.add(d)
			}
		} else {
			reads++
			err = c.read()
		}
		if errors.Is(err, errNoMemory) {
			return nil
		}
		if err != nil || len(c.batches) == had {
			return err
		}
	}
	return nil
}

func (c *collection) full() bool {
	return len(c.wanted) == 0 || c.wanted[0].First >= c.plan.UpTo || c.bytes >= c.plan.MaxBytes
}

// reserve claims the memory for another batch.
func (c *collection) reserve(bytes int) bool { return c.f.reserve(c.bytes + bytes) }

func (c *collection) add(d *decoded) {
	c.batches = append(c.batches, d)
	c.bytes += d.size()
	c.skipTo(d.Last + 1)
}

// skipTo removes the wanted offsets below an offset.
func (c *collection) skipTo(offset int64) {
	for len(c.wanted) > 0 && c.wanted[0].Last < offset {
		c.wanted = c.wanted[1:]
	}
	if len(c.wanted) > 0 {
		c.wanted[0].First = max(c.wanted[0].First, offset)
	}
}

// read adds the wanted batches of one read of the log.
func (c *collection) read() error {
	plan := planFrom(c.plan, c.wanted[0].First)
	var stored int
	sc, err := c.f.scanLog(c.pt, plan, c.wanted, func(bytes int) bool {
		stored = bytes
		return c.reserve(bytes)
	})
	if sc == nil {
		return err
	}
	defer sc.reader.ext.Release()
	if first := sc.found.Batches[0].First; plan.From < first {
		c.add(&decoded{Batch: window.Batch{Range: window.Range{First: plan.From, Last: first - 1}}})
	}
	for rest := sc.reader.ext.Unsealed(); len(rest) > 0 && !c.full(); {
		h, raw, next, err := batch.Next(rest)
		if err != nil {
			return err
		}
		rest = next
		offsets := window.Range{First: h.BaseOffset, Last: h.LastOffset()}
		if offsets.Last < c.wanted[0].First {
			continue
		}
		if h.IsControl() || slices.Contains(sc.found.Void, offsets) {
			c.add(&decoded{Batch: window.Batch{Range: offsets}})
			continue
		}
		d, err := c.f.decode(c.pt.p, h, raw, func(bytes int) bool { return c.reserve(stored + bytes) })
		if err != nil {
			c.pt.p.reportUnreadable(err)
			return err
		}
		c.add(d)
	}
	return nil
}

// reserve claims memory beside that of the acquired records. If it is not available, the fetch waits for
// it before the next round. That round keeps all of it, because it needs the memory in several steps.
func (f *fetch) reserve(bytes int) bool {
	if f.held+bytes <= f.granted || f.Memory.Hold(f.held+bytes) {
		return true
	}
	f.needed = cmp.Or(f.needed, bytes)
	return false
}

// releaseDeleted archives the records of an ordered group that retention has deleted. No fetch reads a
// record during its delay, so it would otherwise block its key although it no longer exists.
func (p *partition) releaseDeleted(set *settings) {
	if now := p.s.cfg.Clock.Mono(); set.Ordered && now.Sub(p.checkedAt) >= leadershipCheck {
		p.checkedAt = now
		p.outOfRange(set, 0)
	}
}
