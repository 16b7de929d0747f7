package logdir

import (
	"errors"
	"io/fs"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
)

// SetStanding records the log's standing, or clears it with Intact, and returns once the change is
// durable. It blocks on disk I/O. Recovery records its own findings. The caller records the
// standing that follows from the topic's durability (seglog.Classify), and clears it once the
// replica has joined the ISR or was elected. A standing set by RecordDamage cannot be changed.
func (p *Partition) SetStanding(s seglog.Standing) error {
	p.filesMu.Lock()
	defer p.filesMu.Unlock()
	if p.damaged {
		return nil
	}
	return p.setStanding(s)
}

// LiftStandings clears the standings of partitions in the background, without waiting. A standing
// that reappears after a crash is cleared again. A disk error takes the log directory offline.
func (d *Dir) LiftStandings(parts []*Partition) {
	lift := func(i int) error {
		_ = parts[i].SetStanding(seglog.Intact) // a concurrently deleted partition has no standing
		return nil
	}
	d.background.put(job{kind: jobCall, result: make(chan error, 1), call: func() error {
		return durable.Parallel(len(parts), d.cfg.SyncLanes, lift)
	}})
}

// RecordDamage records corruption that recovery did not detect. The next startup must read the
// whole log, so nothing clears this standing before then: being in sync proves nothing about the
// records that the replica already had. It blocks on disk I/O.
func (p *Partition) RecordDamage() error {
	p.filesMu.Lock()
	defer p.filesMu.Unlock()
	p.damaged = true
	return p.setStanding(seglog.Damaged)
}

// setStanding is SetStanding with filesMu held.
func (p *Partition) setStanding(s seglog.Standing) error {
	d := p.d
	if err := d.Err(); err != nil {
		return err
	}
	if p.deleted.Load() {
		return ErrNotFound
	}
	var err error
	if s == seglog.Intact {
		// This removal needs no sync. A file that reappears is removed again.
		err = durable.IgnoreMissing(d.cfg.FS.Remove(p.path() + "/" + seglog.CopyingFile))
		if err == nil {
			err = d.cfg.FS.Remove(p.path() + "/" + seglog.StandingFile)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil {
			err = d.disk.SyncDir(p.path(), durable.PromiseStandingEntry)
		}
	} else {
		err = d.disk.ReplaceFile(p.path(), seglog.StandingFile, seglog.EncodeStanding(s), durable.PromiseStandingContents, durable.PromiseStandingEntry)
	}
	if err != nil && durable.IgnoreGoneOrFull(err) != nil {
		d.fail(err)
	}
	return err
}
