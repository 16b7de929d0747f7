package simfs

import (
	"slices"
	"time"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

// fits reports whether match selects name. A nil match selects all names.
func fits(match func(name string) bool, name string) bool { return match == nil || match(name) }

// begin delays a call according to the faults, and fails it if its directory is lost. The caller
// does not hold the disk's mu.
func (fsys *FS) begin(op simcore.Op, name string) error {
	fsys.fence.Enter(op, name)
	d := fsys.disk
	if !d.active.Load() {
		return nil
	}
	delay, held := d.waits(op, name)
	if held != nil || delay > d.config.SyncLatency {
		since := d.base.Now()
		defer func() { d.marks.kind[Slow].Lasted(d.config.Node, name, since, d.base.Now()) }()
	}
	if held != nil {
		d.marks.hang.Hit(d.config.Node + ":" + name)
		fsys.fence.Wait(held)
	}
	if delay > 0 {
		fsys.fence.Sleep(d.base, delay, nil)
	}
	if d.isLost(name) {
		d.marks.lostDir.Hit(d.config.Node + ":" + name)
		return ErrIO
	}
	return nil
}

// waits returns the delay of a call and the channel that blocks it, if any.
func (d *Disk) waits(op simcore.Op, name string) (delay time.Duration, held chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, h := range d.hangs {
		if fits(h.match, name) {
			held = h.release
			break
		}
	}
	if op == OpSync || op == OpSyncDir {
		delay = d.config.SyncLatency
	}
	if op == OpCreate && d.config.CreatesWait {
		delay = d.config.SyncLatency
	}
	if fits(d.faults.Match, name) {
		switch op {
		case OpRead, OpWrite:
			delay = d.faults.Latency
		case OpSync, OpSyncDir:
			delay = max(delay, d.faults.SyncLatency)
		}
	}
	if d.draws(Slow, name) && d.faults.SlowMax > 0 {
		delay += time.Duration(d.draw[Slow].Int64N(int64(d.faults.SlowMax)) + 1)
		d.marks.kind[Slow].Add()
	}
	return delay, held
}

func (d *Disk) isLost(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.lostDirs, func(dir string) bool { return below(clean(name), dir) })
}

// draws decides whether to inject a fault into a call. The caller holds mu.
func (d *Disk) draws(kind Kind, name string) bool {
	for i, o := range d.once {
		if o.kind == kind && fits(o.match, name) {
			d.once = slices.Delete(d.once, i, i+1)
			if kind == Misdirect {
				d.lands = o.onto
			}
			d.refresh()
			return true
		}
	}
	share := d.faults.Share[kind]
	if share == 0 || !fits(d.faults.Match, name) || d.draw[kind].Float64() >= share {
		return false
	}
	if kind == Misdirect {
		d.lands = nil
	}
	return true
}

// injects is like draws, but first consults the atlas if the fault destroys a replica. The caller
// does not hold mu.
func (d *Disk) injects(kind Kind, name string) bool {
	if !d.active.Load() {
		return false
	}
	d.mu.Lock()
	armed := len(d.once)
	hit := d.draws(kind, name)
	asked := hit && len(d.once) == armed && kind.TakesCopy()
	d.mu.Unlock()
	if asked && !d.config.Atlas.Allows(d.config.Node, name) {
		d.marks.kept.Add()
		return false
	}
	return hit
}

// hit counts an injected fault.
func (d *Disk) hit(kind Kind, name string) { d.marks.kind[kind].Hit(d.config.Node + ":" + name) }

// bytesBeforeCut returns how much of a write precedes a trap within it: any number of its pages.
func (d *Disk) bytesBeforeCut(off, n int64) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := memfs.Call{Op: memfs.OpWrite, Off: off, Len: n}
	return c.BytesIn(d.cut.IntN(c.Pages() + 1))
}

// number returns a random number below n from a fault's stream.
func (d *Disk) number(kind Kind, n int64) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.draw[kind].Int64N(n)
}
