package logdir

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// When a log restarts at a new offset, no batch shows which producers wrote below that offset, and
// moldau.marks lists them only later. They are therefore written to a separate file,
// moldau.producers-OFFSET, which is durable before the old log is voided. The same file lets
// a full disk remove deleted segments without new marks. It stays until the log has one for another offset.

// saveProducers makes the producer state below an offset durable. If the disk is full, including the
// reserve, it takes the space from the indexes of segments that are about to be removed. The append lane
// must be waiting, so that no record takes that space first.
func (d *Dir) saveProducers(p *Partition, offset int64, producers []seglog.ProducerEntry, doomed []*segment) error {
	save := func() error {
		name := seglog.RestartProducersFile(offset)
		return d.disk.ReplaceFile(p.path(), name, seglog.EncodeProducers(producers), durable.PromiseBegunContents, durable.PromiseBegunEntry)
	}
	err := save()
	if !errors.Is(err, vfs.ErrNoSpace) || len(doomed) == 0 {
		return err
	}
	for _, s := range doomed {
		err := s.index.Cut(d.cfg.FS, s, &seglog.Segment{})
		if durable.IgnoreGoneOrFull(err) != nil {
			return err
		}
	}
	return save()
}

// saveProducersOf makes the producer state after some detached segments of one log durable. It runs on
// the append lane.
func (d *Dir) saveProducersOf(segs []*segment) error {
	last := slices.MaxFunc(segs, func(a, b *segment) int { return cmp.Compare(a.end, b.end) })
	p := last.p
	if p.deleted.Load() || last.unlinked() || p.lane.producers == nil {
		return nil
	}
	producers := p.lane.producers.Below(last.end)
	if len(producers) == 0 {
		return nil
	}
	err := d.saveProducers(p, last.end, producers, segs)
	if err != nil {
		return err
	}
	return d.removeSavedProducers(p, seglog.RestartProducersFile(last.end))
}

// writeRestartProducers writes the producer state with which a log restarts. If the disk is
// completely full, including the reserve, it marks the restart as incomplete.
func (d *Dir) writeRestartProducers(o *cutOp) error {
	if !o.restart() || len(o.op.Producers) == 0 {
		return nil
	}
	var doomed []*segment
	if o.electable() { // any other restart frees the whole log
		doomed = slices.DeleteFunc(slices.Concat(o.p.lane.detached, o.p.segments()), (*segment).unlinked)
	}
	err := d.saveProducers(o.p, o.op.Offset, o.op.Producers, doomed)
	o.incomplete = errors.Is(err, vfs.ErrNoSpace)
	if o.incomplete {
		return nil
	}
	return err
}

// electable reports whether the replica of a restart is still in the ISR or ELR.
func (o *cutOp) electable() bool { return o.op.Electable && !o.p.unelectable.Load() }

// awaitProducerSpace makes an incomplete restart wait if it would free no space or its replica is
// electable, and returns the other truncations. Any other incomplete restart proceeds and is then repeated.
// After a crash in between, the log is empty, so the follower requests the state again.
func (l *lane) awaitProducerSpace(cuts []cutOp) []cutOp {
	var ready, waiting []cutOp
	for _, o := range cuts {
		t := &o.p.lane
		empty := len(t.infos) == 1 && t.active().Size == 0 && len(t.detached) == 0
		if o.incomplete && (empty || o.blocking || o.electable()) {
			waiting = append(waiting, o)
		} else {
			ready = append(ready, o)
		}
	}
	if len(waiting) > 0 {
		l.awaitJournal(waiting)
	}
	return ready
}

// removeRestartProducers removes the files of a log's earlier restarts.
func (d *Dir) removeRestartProducers(o *cutOp) error {
	if len(o.op.Producers) == 0 {
		return d.removeSavedProducers(o.p, "")
	}
	return d.removeSavedProducers(o.p, seglog.RestartProducersFile(o.op.Offset))
}

// removeSavedProducers removes the files of saveProducers, except the one with the name keep.
func (d *Dir) removeSavedProducers(p *Partition, keep string) error {
	list, err := d.cfg.FS.List(p.path())
	if err != nil {
		return err
	}
	for _, info := range list {
		if !strings.HasPrefix(info.Name, seglog.RestartProducersPrefix) || info.Name == keep {
			continue
		}
		if err := durable.IgnoreMissing(d.cfg.FS.Remove(p.path() + "/" + info.Name)); err != nil {
			return err
		}
	}
	return nil
}
