package logmodel

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/memfs"
)

// brokerEpoch is the broker epoch of each clean shutdown.
const brokerEpoch = 7

// recoverFrom starts processes until one has recovered and verified all logs. Faults may hit each of them.
func (e *episode) recoverFrom(image *memfs.FS, c crash) {
	for {
		e.start(image)
		e.disk.arm(e.drawFault())
		x, interrupted := e.attempt(func() {
			e.openDirs()
			for _, dir := range e.dirs {
				got := dir.PreviousBrokerEpoch()
				e.require(got == brokerEpoch || got == -1 && !c.clean, "the previous broker epoch is %d after %+v", got, c)
			}
			e.adoptAll(c)
		})
		if !interrupted {
			return
		}
		power := c.power
		image, c = e.end(x)
		c.power = c.power || power
		for _, l := range e.logs {
			l.hwSaved, l.cleanedSaved = 0, 0
		}
	}
}

// found returns the recovered log with an ID, or nil.
func found(dir *logdir.Dir, id kafka.TopicPartition) *logdir.Recovered {
	list := dir.Recovered()
	if i := slices.IndexFunc(list, func(r logdir.Recovered) bool { return r.ID == id }); i >= 0 && dir.Unadopted(id) {
		return &list[i]
	}
	return nil
}

// adoptAll compares the recovered logs with the model, and opens them.
func (e *episode) adoptAll(c crash) {
	for _, l := range slices.Clone(e.logs) {
		e.locate(l)
		r := found(e.dirs[l.dir], l.id)
		switch {
		case l.deleting, l.creating && r == nil:
			e.forget(l)
		case r == nil:
			e.require(false, "recovery does not find %v", l)
		case l.corrupt:
			kept := r.State.End >= l.durable || l.truncateTo >= 0 && r.State.End >= l.truncateTo
			e.require(kept || standingOf(&r.State) != seglog.Intact, "%v is truncated silently: %+v", l, r.State)
			e.forget(l)
		case c.power && l.isHeadless(&r.State):
			e.require(standingOf(&r.State) == seglog.Damaged, "%v has lost its first segment silently: %+v", l, r.State)
			e.forget(l)
		default:
			e.checkRecovered(l, &r.State, c)
			e.accept(l, &r.State)
		}
	}
	for _, l := range e.logs {
		e.cutUngranted(l)
		e.adopt(l)
	}
	e.deleteOthers()
	for _, l := range e.logs {
		e.verify(l)
	}
}

func standingOf(st *seglog.State) seglog.Standing {
	return seglog.Classify(kafka.DurabilitySync, st.Evidence)
}

// isHeadless reports whether only a later segment survives of a log that has never been synced.
func (l *log) isHeadless(st *seglog.State) bool {
	return l.durable == l.origin && st.LogStart > l.start && st.LogStart != l.restartAt
}

// checkRecovered checks that recovery has found everything that was acknowledged.
func (e *episode) checkRecovered(l *log, st *seglog.State, c crash) {
	x := st.Evidence
	e.note("%v: recovered from %d to %d: %+v", l, st.LogStart, st.End, x)
	if st.LogStart == l.restartAt {
		l.restart()
	}
	if injected, _ := e.disk.state(); injected.fault != noFault { // an unreadable checkpoint counts as empty
		l.hwSaved, l.cleanedSaved = 0, 0
	}
	if c.power || x.Recorded == seglog.Damaged { // a scan rebuilds the indexes with the default interval
		l.indexedFrom = st.End + 1
	}
	least, marked := l.written, l.marked
	if c.power {
		least = l.durable
	}
	if l.truncateTo >= 0 {
		least, marked = min(least, l.truncateTo), min(marked, l.truncateTo)
	}
	e.require(st.End >= least && st.End <= l.end() && x.End == st.End, "%v is recovered up to %d, not %d to %d", l, st.End, least, l.end())
	e.require(st.LogStart >= l.started && st.LogStart <= l.start, "%v starts at %d, not at %d to %d", l, st.LogStart, l.started, l.start)
	e.require(x.SyncedThrough >= marked || l.restartAt >= 0, "%v was durable up to %d for a long time, but its mark is %d", l, marked, x.SyncedThrough)
	e.require(st.HighWatermark >= l.hwSaved && st.HighWatermark <= max(l.hw, st.LogStart), "%v has the high watermark %d, not %d to %d; the checkpoint is %q",
		l, st.HighWatermark, l.hwSaved, l.hw, e.readFile(e.settings.paths[l.dir]+"/"+seglog.HighWatermarkFile))
	x.Recorded, l.marked = seglog.Intact, min(l.marked, x.SyncedThrough)
	standing := seglog.Classify(kafka.DurabilitySync, x)
	e.require(standing != seglog.Damaged && (!c.clean || x.Clean && standing == seglog.Intact), "%v is %s after %+v", l, standing, c)
	e.require(standing == seglog.Intact || c.power, "%v is %s after a kill", l, standing)
	if below := l.below(st.End); st.End > l.origin && (st.End > st.LogStart || !l.forgetful) {
		e.require(x.LastEpoch == (*last(below)).LeaderEpoch, "%v ends in epoch %d, not %d", l, (*last(below)).LeaderEpoch, x.LastEpoch)
	}
}

// accept updates the model to a recovered log, all of which must be durable from now on.
func (e *episode) accept(l *log, st *seglog.State) {
	l.cut(st.End)
	e.require(l.end() == st.End, "%v is recovered up to %d, where no batch ends", l, st.End)
	l.start, l.started, l.written, l.durable = st.LogStart, st.LogStart, st.End, st.End
	l.creating, l.refused, l.truncateTo, l.restartAt = false, false, -1, -1
	l.epoch++
	for _, p := range l.producers() {
		if l.lostWithMarker(p, st.Producers) || l.forgetful && (len(p.batches) == 0 || (*last(p.batches)).BaseOffset < l.start) {
			l.vague[p.id] = true
		}
	}
	if l.forgetful {
		l.detailedFrom = st.End
	}
	e.checkProducers(l, "recovery", st.Producers)
}

// adopt opens a recovered log, and clears its standing.
func (e *episode) adopt(l *log) {
	p, st, err := e.dirs[l.dir].Adopt(l.id, l.options)
	e.must(err)
	e.attach(l, p, st)
	v, err := p.View()
	e.must(err)
	e.require(v.Cleaned <= l.indexed, "%v counts as compacted up to %d, not at most %d", l, v.Cleaned, l.indexed)
	e.require(v.Cleaned >= l.cleanedSaved || l.forgetful, "%v counts as compacted up to %d, not at least %d", l, v.Cleaned, l.cleanedSaved)
	l.cleaned, l.cleanedSaved, l.hwSaved = v.Cleaned, 0, 0
	e.must(p.SetStanding(seglog.Intact))
}

// cutUngranted sometimes pretends that the controller never granted the last uncommitted leader epoch.
func (e *episode) cutUngranted(l *log) {
	epochs, dir := l.epochs(), e.dirs[l.dir]
	if len(epochs) < 2 || last(epochs).Offset < l.hw || e.rand.IntN(4) > 0 {
		e.must(dir.CutUngranted(l.id, l.epoch-1))
		return
	}
	x, synced := *last(epochs), found(dir, l.id).State.Evidence.SyncedThrough
	e.note("%v: epoch %d at %d is not granted", l, x.Epoch, x.Offset)
	l.beginTruncation(x.Offset)
	e.must(dir.CutUngranted(l.id, x.Epoch-1))
	e.checkAlive()
	st := found(dir, l.id).State
	want := seglog.Doubtful
	if x.Offset < synced {
		want = seglog.Damaged
	}
	e.require(st.End == x.Offset && st.Evidence.Recorded >= want && st.Evidence.LastEpoch == epochs[len(epochs)-2].Epoch, "%v is truncated to %+v", l, st)
	e.checkSaved(l, l.from(x.Offset)[0].raw)
	e.accept(l, &st)
}

// deleteOthers deletes the logs that the model does not have, like a broker that has read the metadata.
func (e *episode) deleteOthers() {
	for _, dir := range e.dirs {
		for _, r := range dir.Recovered() {
			e.require(r.Err == nil, "recovery cannot identify a log: %v", r.Err)
			if dir.Unadopted(r.ID) {
				p, _, err := dir.Adopt(r.ID, logdir.Options{})
				e.must(err)
				e.retry(func() error { return dir.Delete(p) })
			}
		}
		for _, id := range dir.Arrivals() {
			e.must(dir.ForgetArrival(id))
		}
	}
	for _, l := range e.logs {
		e.require(!e.dirs[l.dir].Lost(l.topic, l.id), "%v counts as lost", l)
		if l.moving {
			e.forgetSource(l)
		}
	}
}
