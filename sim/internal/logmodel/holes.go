package logmodel

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
)

// flip changes one bit of a file, in the page cache and on the disk.
func (e *episode) flip(disk *memfs.FS, name string, position int64) {
	f, err := disk.Open(name)
	e.require(err == nil, "cannot open %s: %v", name, err)
	b := make([]byte, 1)
	_, err = f.ReadAt(b, position)
	b[0] ^= 1 << e.rand.IntN(8)
	f.(memfs.Damager).Damage(b, position)
	e.require(errors.Join(err, f.Close()) == nil, "cannot change %s: %v", name, err)
	e.note("flip a bit at position %d of %s", position, name)
}

// corruptible returns the batches of a log, and those of them whose corruption a reader would notice.
// Readers get the batches of a tail from memory.
func (e *episode) corruptible(l *log) (batches, candidates []stored) {
	e.flush(l)
	batches = e.verify(l)
	if e.tailMemory() == 0 {
		l.cold = l.end()
	}
	return batches, slices.DeleteFunc(slices.Clone(batches), func(b stored) bool { return b.BaseOffset < l.start || b.end > l.cold })
}

// makeHole flips a bit of a batch, and ends the step's fault, because a failed read is corruption too.
func (e *episode) makeHole(l *log, b stored) logdir.Hole {
	e.disk.arm(noFault)
	e.await("the end of a shortage", func() bool { return !e.disk.relieve() })
	size := int64(len(b.raw))
	l.corrupt = true
	e.flip(e.disk.FS, e.fileName(l, b.segment, seglog.LogSuffix), b.position+e.rand.Int64N(oneOf(e.rand, 17, 61, size)))
	return logdir.Hole{From: b.BaseOffset, To: b.end, Position: b.position, Size: size}
}

// truncateCorrupt truncates a log above a hole, and then deletes it. The producers may lose details, but the log
// may not append the retry of a batch that it still has.
func (e *episode) truncateCorrupt(l *log) {
	_, candidates := e.corruptible(l)
	above := l.from(max(l.hw, l.start))
	if len(above) == 0 {
		return
	}
	// The cache has no earlier batch of a producer that starts an epoch, so its truncation needs the log.
	starts := slices.DeleteFunc(slices.Clone(above), func(b *entry) bool { return b.ProducerEpoch <= 0 || b.BaseSequence != 0 })
	if len(starts) > 0 && e.rand.IntN(4) > 0 {
		above = starts
	}
	first := oneOf(e.rand, above...)
	own := e.rand.IntN(4) > 0
	candidates = slices.DeleteFunc(candidates, func(b stored) bool { return b.end > first.BaseOffset || own && b.ProducerID != first.ProducerID })
	if len(candidates) == 0 {
		return
	}
	e.makeHole(l, oneOf(e.rand, *last(candidates), oneOf(e.rand, candidates...)))
	e.truncateTo(l, first.BaseOffset, first.BaseOffset)
	for _, p := range l.producers() {
		if len(p.batches) > 0 && !l.vague[p.id] {
			retry := e.describe((*last(p.batches)).raw)
			c := l.machine.Producers().Check(&retry, true)
			e.require(c.Verdict != seglog.Accept, "%v: the retry of offset %d would be appended again", l, retry.BaseOffset)
		}
	}
	e.delete(l, l.part)
}

// corrupt corrupts a batch. The engine must isolate exactly that batch, remember it, and repair it.
func (e *episode) corrupt(l *log) {
	batches, candidates := e.corruptible(l)
	if len(candidates) == 0 {
		return
	}
	b, aborted := oneOf(e.rand, candidates...), e.allAborted(l)
	hole := e.makeHole(l, b)
	v := e.isolate(l, hole)
	i := slices.IndexFunc(v.Segments, func(s seglog.Segment) bool { return s.Base == b.segment })
	for k := range v.Segments {
		e.require(k != i && len(v.Holes(k)) == 0 || k == i && slices.Equal(v.Holes(k), []logdir.Hole{hole}), "%v: segment %d has the holes %+v, but %+v is corrupt", l, k, v.Holes(k), hole)
	}
	e.checkAround(l, v, batches, hole)
	if e.rand.IntN(3) == 0 {
		e.checkRemembered(l, i, hole)
	}
	e.disk.arm(e.drawFault())
	e.repair(l, v, i, hole, batches, aborted)
	_, err := l.part.CheckSuspects()
	e.must(err)
	e.checkAlive()
	e.require(!l.part.Corrupt() && !slices.Contains(e.dirs[l.dir].Corrupt(), l.part) && len(e.readFile(e.folder(l)+"/"+seglog.CorruptFile)) == 0, "%v is corrupt after its repair", l)
	l.corrupt = false
	e.verify(l)
}

// isolate lets the engine find a hole, in one of the ways in which a broker does.
func (e *episode) isolate(l *log, hole logdir.Hole) *logdir.CleanView {
	if e.rand.IntN(2) == 0 {
		l.part.Suspect(hole.From)
	} else {
		v, err := l.part.View()
		e.must(err)
		_, err = v.Batches(hole.From, 1)
		e.checkAlive()
		e.require(errors.Is(err, logdir.ErrCorrupt) && l.part.Isolate(err), "%v: a read of %+v returns %v", l, hole, err)
	}
	e.require(slices.Contains(e.dirs[l.dir].Corrupt(), l.part), "%v is not listed as corrupt", l)
	v, err := l.part.CheckSuspects()
	e.must(err)
	e.checkAlive()
	return v
}

// checkAround checks that reads end before a hole, fail in it, and work after it.
func (e *episode) checkAround(l *log, v *logdir.CleanView, batches []stored, hole logdir.Hole) {
	for i, b := range batches {
		if b.end <= l.start || b.BaseOffset != hole.From && b.end != hole.From && b.BaseOffset != hole.To && e.rand.IntN(8) > 0 {
			continue
		}
		var want []byte
		for _, x := range batches[i:] {
			if x.segment != b.segment || x.BaseOffset == hole.From {
				break
			}
			want = append(want, x.raw...)
		}
		from := e.between(max(b.BaseOffset, l.start), b.end-1)
		got, _, err := read(l.part, planAll(from, l.end()))
		verified, failure := v.Batches(from, math.MaxInt32)
		if errors.Is(failure, logdir.ErrOffline) { // a fault has hit a background task
			e.must(failure)
		}
		inHole := new(logdir.HoleError)
		ok := want == nil && errors.As(err, &inHole) && inHole.Hole == hole && errors.As(failure, &inHole) || want != nil && err == nil && failure == nil
		e.require(ok && bytes.Equal(got, want) && bytes.Equal(verified, want), "%v: a read at %d near %+v returns %d of %d bytes: %v, %v", l, from, hole, len(got), len(want), err, failure)
	}
}

// checkRemembered checks that a process knows a hole after a crash, and keeps the batches after it.
// The journal may also have repaired the hole.
func (e *episode) checkRemembered(l *log, i int, hole logdir.Hole) {
	base := l.machine.Segments()[i].Base
	c := e.fork(oneOf(e.rand, kill, powerLoss))
	defer c.abandon()
	c.succeed(func() {
		c.openDirs()
		p, st, err := c.dirs[l.dir].Adopt(l.id, l.options)
		c.must(err)
		v, err := p.View()
		c.must(err)
		if st.End < l.end() {
			c.require(st.End == hole.From && st.Evidence.Recorded != seglog.Intact || seglog.Classify(l.options.Durability, st.Evidence) == seglog.Damaged, "%v is truncated silently at its hole: %+v", l, st)
			return
		}
		k := slices.IndexFunc(v.Segments, func(s seglog.Segment) bool { return s.Base == base })
		_, err = v.Batches(hole.From, 1)
		c.require(k >= 0 && p.Corrupt() && (err == nil || slices.Equal(v.Holes(k), []logdir.Hole{hole})), "%v has forgotten its hole %+v", l, hole)
	})
}

// repair fills a hole of segment i, or rebuilds closed segments.
func (e *episode) repair(l *log, v *logdir.CleanView, i int, hole logdir.Hole, batches []stored, aborted []seglog.AbortedTxn) {
	repairs := l.part.Repairs()
	k := slices.IndexFunc(batches, func(b stored) bool { return b.BaseOffset == hole.From })
	raw := batches[k].raw
	shifted := slices.Clone(raw)
	shifted[7]++
	e.require(len(v.Valid(raw, hole.From)) == len(raw) && len(v.Valid(shifted[:len(raw)-1], hole.From)) == 0, "%v: wrong validation of the batch for %+v", l, hole)
	for _, wrong := range [][]byte{raw[1:], shifted} {
		err := v.Patch(i, hole, wrong)
		e.checkAlive()
		e.require(err != nil, "%v: the wrong batch fills %+v", l, hole)
	}
	unchanged := batches[k].entry == l.from(hole.From)[0]
	switch closed := i < len(v.Segments)-1; {
	case closed && (!unchanged || e.rand.IntN(2) == 0):
		e.rewriteFrom(l, v, i, batches, aborted)
	default:
		e.note("%v: patch %+v", l, hole)
		e.must(v.Patch(i, hole, raw))
	}
	e.require(l.part.Repairs() != repairs, "%v: the repair is not counted", l)
}

func (e *episode) allAborted(l *log) []seglog.AbortedTxn {
	list, err := l.part.AbortedTransactions(l.machine.Segments()[0].Base, l.end())
	e.must(err)
	return list
}

// rewrite rebuilds intact segments, so that a crash must leave the log unchanged.
func (e *episode) rewrite(l *log) {
	e.flush(l)
	batches := e.verify(l)
	v, err := l.part.View()
	if e.must(err); len(v.Segments) > 1 {
		e.rewriteFrom(l, v, e.rand.IntN(len(v.Segments)-1), batches, e.allAborted(l))
		e.verify(l)
	}
}

// rewriteFrom rebuilds segment i or all closed segments from random pieces of a replica with the same batches.
func (e *episode) rewriteFrom(l *log, v *logdir.CleanView, i int, batches []stored, aborted []seglog.AbortedTxn) {
	source := func(from, _ int64) (logdir.Piece, error) {
		piece := logdir.Piece{Aborted: aborted}
		rest := batches[slices.IndexFunc(batches, func(b stored) bool { return b.end > from }):]
		for _, b := range rest[:min(len(rest), 1+e.rand.IntN(4))] {
			piece.Batches = append(piece.Batches, b.raw...)
		}
		return piece, nil
	}
	if e.rand.IntN(2) == 0 {
		e.note("%v: rewrite segment %d", l, v.Segments[i].Base)
		e.must(v.Rewrite(i, e.cleanJob(l), source))
		return
	}
	e.note("%v: rewrite all segments", l)
	l.cleaned = 0
	e.must(v.RewriteAll(e.cleanJob(l), source))
}
