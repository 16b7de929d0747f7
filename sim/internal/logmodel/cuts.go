package logmodel

import "github.com/moldau/moldau/broker/storage/seglog"

// truncate truncates a log at a random offset above its high watermark.
func (e *episode) truncate(l *log) {
	above := l.from(max(l.hw, l.start))
	if len(above) == 0 {
		return
	}
	b := oneOf(e.rand, above...)
	if b.BaseOffset <= l.start {
		return
	}
	e.truncateTo(l, b.BaseOffset, e.between(b.BaseOffset, b.end-1))
	e.verify(l)
}

// truncateTo requests a truncation at an offset of the batch that starts at base, and waits for it.
func (e *episode) truncateTo(l *log, base, offset int64) {
	e.note("%v: truncate to %d", l, base)
	l.beginTruncation(base)
	e.submit(l, seglog.Op{Kind: seglog.OpTruncate, Offset: offset})
	e.await("a truncation", func() bool { return l.truncateTo < 0 })
	l.epoch++
}

// restartLog restarts a log above its end, like a follower that has fallen behind.
func (e *episode) restartLog(l *log) {
	var producers []seglog.ProducerEntry
	if l.restartKeeps = l.stable() == l.end(); l.restartKeeps {
		var err error
		producers, err = seglog.DecodeProducers(seglog.EncodeProducers(l.machine.Producers().Entries()))
		e.require(err == nil, "%v: the encoded producers are unreadable: %v", l, err)
	}
	l.restartAt = l.end() + oneOf[int64](e.rand, 1, 100, 1<<31)
	e.note("%v: restart at %d with %d producers", l, l.restartAt, len(producers))
	e.submit(l, l.machine.RestartAt(e.clock.Wall(), l.restartAt, producers))
	e.await("a restart", func() bool { return l.restartAt < 0 })
	e.setHighWatermark(l, l.hw)
}

// truncated applies the completion of a truncation or a restart.
func (e *episode) truncated(l *log, d seglog.Done) {
	e.require(d.UpTo == max(l.truncateTo, l.restartAt), "%v: truncated to %d, not to %d", l, d.UpTo, max(l.truncateTo, l.restartAt))
	if l.restartAt >= 0 {
		l.restart()
		return
	}
	l.machine.Truncated(d.UpTo, *d.Last)
	l.machine.Producers().Restore(d.Producers)
	l.cut(d.UpTo)
	l.truncateTo = -1
}

// deleteRecords raises the log start offset to a random stable offset.
func (e *episode) deleteRecords(l *log) {
	start := oneOf(e.rand, l.stable(), e.between(l.start, max(l.start, l.stable())))
	e.raiseStart(l, start)
	e.deleteSegments(l, l.machine.BelowStart(), l.deletable(l.start, -1, -1, 0))
}

// applyRetention deletes the segments that have expired, and rolls the log if all have.
func (e *episode) applyRetention(l *log) {
	segments, c := l.machine.Segments(), &l.config
	now := l.lastWrite(e.rand.IntN(len(segments))) + c.RetentionMs + e.between(0, 1)
	want := 0
	if c.Delete {
		want = l.deletable(l.stable(), c.RetentionMs, c.RetentionBytes, now)
	} else {
		want = l.deletable(l.stable(), -1, -1, now)
	}
	e.deleteSegments(l, l.machine.Expired(now, l.stable()), want)
}

// deletable counts the segments that Kafka's UnifiedLog.deleteOldSegments would delete. It applies the
// log start offset, the size limit and the time limit in this order.
func (l *log) deletable(hw, retentionMs, retentionBytes, now int64) (n int) {
	segments, size := l.machine.Segments(), int64(0)
	for _, s := range segments {
		size += s.Size
	}
	rules := []func(i int) bool{
		func(i int) bool { return l.segmentEnd(i) <= l.start },
		func(i int) bool { return retentionBytes >= 0 && size-segments[i].Size >= retentionBytes },
		func(i int) bool { return retentionMs >= 0 && now-l.lastWrite(i) > retentionMs },
	}
	for _, deletes := range rules {
		for ; n < len(segments) && segments[n].Size > 0 && l.segmentEnd(n) <= hw && deletes(n); n++ {
			size -= segments[n].Size
		}
	}
	return n
}

// lastWrite returns the time from which the age of segment i counts. A segment without records was last
// written when the next segment was created. Kafka uses the time of the file.
func (l *log) lastWrite(i int) int64 {
	segments := l.machine.Segments()
	if segments[i].MaxTimestamp >= 0 {
		return segments[i].MaxTimestamp
	}
	return segments[min(i+1, len(segments)-1)].Created
}

func (l *log) segmentEnd(i int) int64 {
	if segments := l.machine.Segments(); i+1 < len(segments) {
		return segments[i+1].Base
	}
	return l.end()
}

// deleteSegments checks that x lists want segments, and deletes them.
func (e *episode) deleteSegments(l *log, x seglog.Expiry, want int) {
	segments := l.machine.Segments()
	closed := min(want, len(segments)-1)
	ok := len(x.Bases) == closed && x.Roll == (want > closed) && x.LogStart == max(l.start, segments[closed].Base)
	e.require(ok, "%v: retention returns %+v, but %d of the segments %+v have expired", l, x, want, segments)
	if e.raiseStart(l, x.LogStart); closed > 0 {
		e.note("%v: delete the segments %v", l, x.Bases)
		e.submit(l, l.machine.Delete(x.Bases))
	}
	if x.Roll {
		e.roll(l)
	}
}

func (e *episode) raiseStart(l *log, start int64) {
	raised := l.machine.SetLogStart(start)
	e.require(raised == (start > l.start), "%v: the log start offset %d replaces %d: %t", l, start, l.start, raised)
	if raised {
		e.note("%v: start at %d", l, start)
		l.start = start
		e.submit(l, seglog.Op{Kind: seglog.OpLogStart, Offset: start})
		e.await("a log start offset", func() bool { return l.started == l.start })
	}
}

// roll closes the active segment without an append.
func (e *episode) roll(l *log) {
	if last(l.machine.Segments()).Size > 0 {
		e.note("%v: roll at %d", l, l.end())
		e.submit(l, l.machine.Roll(e.clock.Wall()))
		e.awaitWritten(l)
	}
}
