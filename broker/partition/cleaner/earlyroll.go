package cleaner

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
)

// Apache Kafka does not compact the active segment for up to seven days, so a small, frequently
// updated topic grows to many times its live size. This cleaner rolls and cleans a segment as soon
// as most of it is dead. Usually it cleans only that segment. Tombstones can be removed only
// together with the records that they delete, so for tombstones it cleans the whole log, and cleans
// it again once their delete horizon has passed.
const (
	// deadBytesMin is the minimum number of dead bytes. They must also be more than half of the
	// segment.
	deadBytesMin = 1 << 20
	// deadShare requires that at least 1/deadShare of the whole log is dead too, because each early
	// roll leaves a small segment until the whole log is cleaned.
	deadShare = 64
	// growthShare triggers an immediate rescan of a segment that has grown by 1/growthShare. All of
	// these scans together read a few times the segment's size.
	growthShare = 2
	// rereadBytesPerSecond limits, across all logs, the rescans of segments that have changed but
	// hardly grown.
	rereadBytesPerSecond = 1 << 20
	// busyBytesMax is the largest segment that is scanned while other logs are due, because those
	// logs must wait for the scan.
	busyBytesMax = 32 << 20
)

// activeScan records the last scan of an active segment for dead records.
type activeScan struct {
	base, size int64
	scanInputs scanInputs
	at         clock.Mono
	ripe       int64 // wall ms at which enough tombstones have expired to justify another scan; 0 for never
}

// scanInputs holds everything except time on which the result of a scan depends.
type scanInputs struct{ stable, cuts, deleteRetention, least int64 }

func (x *candidate) scanInputs() scanInputs {
	return scanInputs{x.view.Stable, x.view.Cuts, x.log.Config.DeleteRetention, x.deadThreshold()}
}

// active returns the segment that receives appends.
func (x *candidate) active() *seglog.Segment { return &x.view.Segments[len(x.view.Segments)-1] }

// deadThreshold returns the number of bytes that must be dead.
func (x *candidate) deadThreshold() int64 {
	return max(x.deadMin, (x.plan.Clean+x.plan.Dirty+x.active().Size)/deadShare)
}

// mayRoll reports whether the active segment would be rolled if most of it were dead.
func (x *candidate) mayRoll(now int64) bool {
	a, k := x.active(), x.state
	return k.failed == nil && k.tail < 0 && a.Size >= x.deadThreshold() && x.view.Stable > a.Base &&
		(x.log.Config.LagMin <= 0 || a.MaxTimestamp <= now-x.log.Config.LagMin)
}

// worthScanning reports whether the active segment may have enough dead records by now. A few small
// records can supersede many large records, so any change counts, after a delay. All logs share
// rereadBytesPerSecond.
func (x *candidate) worthScanning(now int64, mono clock.Mono, sharing int) bool {
	a, last := x.active(), &x.state.active
	if last.base != a.Base || a.Size >= last.size+last.size/growthShare {
		return true
	}
	if !x.log.Away && last.ripe > 0 && last.ripe <= now {
		return true
	}
	wait := time.Duration(a.Size) * (time.Second / rereadBytesPerSecond)
	return last.scanInputs != x.scanInputs() && mono.Sub(last.at)/time.Duration(sharing) >= wait
}

// overdue reports whether the active segment should be rolled for max.compaction.lag.ms. Apache
// Kafka waits for the next append, which may never come. Records with old timestamps cause at most
// one roll per lag interval.
func (x *candidate) overdue(now int64) bool {
	a, last := x.active(), &x.state.overdue
	if !x.log.Config.Overdue(a, now) {
		return false
	}
	if last.at <= now-x.log.Config.LagMax || last.at > now { // the wall clock may have moved back
		last.base, last.at = a.Base, now
	}
	return last.base == a.Base
}

// rollSmall requests rolls of the active segments that are worth cleaning. While other logs are
// due, it scans only the least recently scanned segment.
func (c *Cleaner) rollSmall(all []*candidate, set *Settings, now int64, busy bool) {
	var list []*candidate
	changed := 0
	for _, x := range all {
		// Repeat the request for an early roll until it succeeds, because the disk may have been
		// full.
		if x.state.tail == x.active().Base || x.overdue(now) {
			x.log.Roll()
			continue
		}
		if x.mayRoll(now) && (!busy || x.active().Size <= busyBytesMax) {
			list = append(list, x)
			changed += b2i(x.state.active.scanInputs != x.scanInputs())
		}
	}
	mono := c.cfg.Clock.Mono()
	list = slices.DeleteFunc(list, func(x *candidate) bool { return !x.worthScanning(now, mono, changed) })
	if len(list) == 0 {
		return
	}
	if busy {
		list = []*candidate{slices.MinFunc(list, func(a, b *candidate) int { return cmp.Compare(a.state.active.at, b.state.active.at) })}
	}
	w := newWorker(c, set)
	for _, x := range list {
		if err := w.scanActive(x, now); errors.Is(err, errStopped) {
			return
		}
	}
}

// scanActive scans a log's active segment and requests a roll if most of it is dead.
func (w *worker) scanActive(x *candidate, now int64) error {
	w.keys.Reset()
	w.yielder.begin(w.c.cfg.Clock.Mono(), w.c.cfg.Appended())
	dead, err := x.view.Dead(&logdir.CleanJob{Config: x.log.Config, Away: x.log.Away, Now: now, Keys: w.keys, Codecs: w.codecs, Buffer: w.buffer, Pace: w.take})
	if errors.Is(err, errStopped) {
		return err
	}
	a, k := x.active(), x.state
	k.active = activeScan{base: a.Base, size: a.Size, scanInputs: x.scanInputs(), at: w.c.cfg.Clock.Mono()}
	enough := func(bytes int64) bool { return bytes >= x.deadThreshold() && bytes > a.Size/2 }
	switch {
	case err != nil: // a later read of the segment will report the error
	case enough(dead.Bytes):
		k.tail, k.whole = a.Base, dead.Old >= x.deadThreshold() || !enough(dead.Bytes-dead.Old)
		x.log.Roll()
	case enough(dead.Bytes + dead.Young):
		if k.active.ripe = dead.RipeAt; x.log.Away {
			k.active.ripe = now // rescan when all replicas are in sync again
		}
	}
	return err
}

// planEarly adds the cleanings that Kafka's settings do not require: for a segment that was rolled
// early, and for tombstones whose delete horizon has passed.
func (x *candidate) planEarly(now int64) {
	k := x.state
	if k.tail < x.plan.From || !slices.ContainsFunc(x.view.Segments, func(s seglog.Segment) bool { return s.Base == k.tail }) {
		k.tail, k.whole = -1, false // the segment was cleaned with the whole log, deleted or truncated
	}
	x.early = x.sweeps(now)
	alone := x.plan
	if k.tail < 0 || x.early || x.plan.Due(x.log.Config) || !alone.Tail(x.view.Segments, k.tail) {
		return
	}
	if x.early = true; !k.whole {
		x.plan, x.tail = alone, true
	}
}

// sweepDue reports whether the delete horizon of the pending tombstones has passed.
func (x *candidate) sweepDue(now int64) bool { return x.state.sweepAt > 0 && x.state.sweepAt <= now }

// sweeps reports whether some of the pending tombstones may be removed now.
func (x *candidate) sweeps(now int64) bool {
	return !x.log.Away && x.sweepDue(now) && (x.keepFrom == 0 || x.keepFrom > x.state.heldAt)
}

// cleaned records the work that remains after a successful cleaning.
func (x *candidate) cleaned(r *logdir.CleanResult, now int64) {
	k := x.state
	if x.tail {
		if k.whole = r.BytesRead == 0; !k.whole { // nothing is read if an aborted transaction begins below the segment
			k.tail = -1
		}
		return
	}
	if !x.log.Away && x.sweepDue(now) {
		k.sweepAt = 0
	}
	if k.whole && r.Tombstones > 0 || r.Tombstones >= x.deadMin && r.Tombstones > r.BytesKept/2 {
		k.sweepAt = r.Horizon
	}
	k.heldAt = r.HeldAt
	if k.heldAt > 0 && k.sweepAt == 0 {
		k.sweepAt = now // when the other replicas have advanced
	}
}
