package logdir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/recovery"
	"github.com/moldau/moldau/disk/vfs"
)

// No checksum covers a batch's leader epoch. If it is higher than all earlier epochs in the log,
// recovery assumes a new leader. Only the metadata can show that the controller never granted that
// epoch, and the metadata arrives after recovery and before registration.

// CutUngranted truncates a recovered log, before it is adopted, at its first batch with a leader
// epoch above granted. granted is the partition's epoch in metadata that includes everything
// committed when this process started, so a higher epoch is corruption (K5). The standing is
// recorded first. It is doubtful if the batch is above S, like any corruption in the last turn, and
// damaged otherwise. The truncated bytes are saved in moldau.damaged-*. A log without such an epoch
// is unchanged. CutUngranted blocks on disk I/O.
func (d *Dir) CutUngranted(id kafka.TopicPartition, granted int32) error {
	d.mu.Lock()
	i, ok := d.byID[id]
	d.mu.Unlock()
	if !ok {
		return fmt.Errorf("cut %s: %w", id, ErrNotFound)
	}
	r := &d.recovered[i] // no other goroutine modifies it before adoption
	epochs := r.State.Epochs
	n := slices.IndexFunc(epochs, func(e seglog.EpochStart) bool { return e.Epoch > granted })
	if n < 0 {
		return nil
	}
	if r.part == nil {
		r.part = d.open(r)
	}
	bytes, saved, st, err := d.cutUngranted(r, n)
	switch {
	case errors.Is(err, ErrCorrupt):
		return d.leaveDamaged(r, err)
	case errors.Is(err, vfs.ErrNoSpace):
		return err
	case err != nil:
		d.fail(err)
		return err
	}
	d.mu.Lock()
	r.State = st
	d.mu.Unlock()
	d.cfg.Events.Emit(recovery.LogCut{
		Dir: d.cfg.Path, Topic: r.Topic, Partition: id.Partition, Offset: st.End, Bytes: bytes, Kept: saved,
		Reason: fmt.Sprintf("leader epoch %d at offset %d is above the last granted epoch %d", epochs[n].Epoch, epochs[n].Offset, granted),
	})
	return nil
}

// cutUngranted truncates a recovered log before its leader epoch at index n. It returns the number
// of bytes saved, the name of their file, and the new state of the log.
func (d *Dir) cutUngranted(r *Recovered, n int) (bytes int64, saved string, st seglog.State, err error) {
	cut, err := r.part.ungranted(&r.State, n)
	if err != nil {
		return 0, "", st, err
	}
	if err := r.part.SetStanding(cut.evidence.Recorded); err != nil {
		return 0, "", st, err
	}
	if bytes, saved, err = r.part.saveFrom(cut.segment, cut.position); err != nil {
		return 0, "", st, fmt.Errorf("save the truncated bytes of %s: %w", r.part.path(), err)
	}
	if st, err = d.cutNow(r.part, cut.op()); err != nil {
		return 0, "", st, err
	}
	st.HighWatermark = min(max(r.State.HighWatermark, st.LogStart), st.End)
	st.Evidence, st.Copying = cut.evidence, r.State.Copying
	return bytes, saved, st, nil
}

// leaveDamaged handles a log that cannot be truncated because other batches are corrupt too. It
// leaves the log unchanged, and the next startup reads all of it.
func (d *Dir) leaveDamaged(r *Recovered, found error) error {
	if err := r.part.RecordDamage(); err != nil {
		return err
	}
	d.mu.Lock()
	e := &r.State.Evidence
	e.Clean, e.Recorded, e.LastEpoch, e.End = false, seglog.Damaged, -1, r.State.LogStart
	d.mu.Unlock()
	d.cfg.Events.Emit(recovery.LogCut{
		Dir: d.cfg.Path, Topic: r.Topic, Partition: r.ID.Partition, Offset: r.State.End,
		Reason: fmt.Sprintf("truncation is deferred to the next startup, which reads the whole log: %v", found),
	})
	return nil
}

// ungrantedCut describes the truncation of an ungranted epoch and its consequences.
type ungrantedCut struct {
	restart           bool // no record at or above the log start offset remains
	end               int64
	segment, position int64
	evidence          seglog.Evidence
	producers         []seglog.ProducerEntry // for a restart: the producers below end
}

// ungranted finds the truncation point before the leader epoch at index n.
func (p *Partition) ungranted(st *seglog.State, n int) (ungrantedCut, error) {
	c := ungrantedCut{end: st.LogStart, segment: st.Segments[0].Base, restart: true}
	before := int32(-1)
	if first := st.Epochs[n].Offset; n > 0 && first > st.LogStart {
		end, last, err := p.cutPoint(first)
		if errors.Is(err, ErrCorrupt) {
			end, last, err = p.cutPoint(first)
		}
		if err != nil {
			return c, err
		}
		c.end, c.segment, c.position, c.restart = end, last.Base, last.Size, false
		before = st.Epochs[n-1].Epoch
	}
	if c.restart {
		c.producers = seglog.NewProducerTable(0, st.Producers).Below(c.end)
	}
	e := st.Evidence
	e.Clean, e.Cut, e.End, e.LastEpoch = false, true, c.end, before
	e.Recorded = seglog.Classify(kafka.DurabilitySync, e)
	c.evidence = e
	return c, nil
}

func (c *ungrantedCut) op() seglog.Op {
	if c.restart {
		return seglog.Op{Kind: seglog.OpRestartAt, Offset: c.end, Producers: c.producers}
	}
	return seglog.Op{Kind: seglog.OpTruncate, Offset: c.end}
}

// saveFrom copies a log's bytes from the given position into files for operators to inspect. It
// returns the number of bytes and the name of the last file.
func (p *Partition) saveFrom(segment, position int64) (bytes int64, saved string, err error) {
	for _, s := range p.segments() {
		from := int64(0)
		if s.base == segment {
			from = position
		}
		if size := s.size.Load(); s.base >= segment && size > from {
			saved = durable.DamagedName(s.base, from)
			if err := p.d.disk.CopyTail(p.path(), seglog.FileName(s.base, seglog.LogSuffix), saved, from, size); err != nil {
				return 0, "", err
			}
			bytes += size - from
		}
	}
	return bytes, saved, nil
}

// cutNow truncates a partition that is not yet adopted according to rule F3, and returns the
// resulting state.
func (d *Dir) cutNow(p *Partition, op seglog.Op) (st seglog.State, err error) {
	gone := d.lane.call(func(l *lane) {
		l.cuts = append(l.cuts, cutOp{p: p, op: op, blocking: true})
		l.cut()
		t := &p.lane
		if t.waits {
			l.cancelWaiting(p)
			err = errJournalFull
			return
		}
		if t.lost {
			err = fmt.Errorf("%w: cannot truncate %s", ErrCorrupt, p.path())
			return
		}
		st = seglog.State{
			LogStart: t.start, End: t.end, Segments: slices.Clone(t.infos), Epochs: t.epochs.TruncateStart(t.start).Entries(),
		}
		if t.producers != nil {
			st.Producers = t.producers.Entries()
		}
	})
	return st, cmp.Or(gone, d.Err(), err)
}
