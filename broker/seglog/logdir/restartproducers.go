package logdir

import (
	"errors"
	"strings"

	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/broker/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/vfs"
)

// When a log restarts at a new offset, no batch shows which producers wrote below that offset, and
// moldau.marks lists them only later. They are therefore written to a separate file,
// moldau.producers-OFFSET, which is durable before the old log is voided. The file stays until the
// log restarts at another offset.

// writeRestartProducers writes the producer state with which a log restarts. If the disk is
// completely full, including the reserve, it marks the restart as incomplete.
func (d *Dir) writeRestartProducers(o *cutOp) error {
	if !o.restart() || len(o.op.Producers) == 0 {
		return nil
	}
	err := d.disk.ReplaceFile(o.p.path(), seglog.RestartProducersFile(o.op.Offset), seglog.EncodeProducers(o.op.Producers), durable.PromiseBegunContents, durable.PromiseBegunEntry)
	o.incomplete = errors.Is(err, vfs.ErrNoSpace)
	if o.incomplete {
		return nil
	}
	return err
}

// awaitProducerSpace makes an incomplete restart wait if it would free no space or its replica is
// electable, and returns the other truncations. Any other incomplete restart proceeds and is then repeated.
// After a crash in between, the log is empty, so the follower requests the state again.
func (l *lane) awaitProducerSpace(cuts []cutOp) []cutOp {
	var ready, waiting []cutOp
	for _, o := range cuts {
		t := &o.p.lane
		empty := len(t.infos) == 1 && t.active().Size == 0 && len(t.detached) == 0
		if o.incomplete && (empty || o.blocking || o.op.Electable) {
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
	list, err := d.cfg.FS.List(o.p.path())
	if err != nil {
		return err
	}
	for _, info := range list {
		if !strings.HasPrefix(info.Name, seglog.RestartProducersPrefix) || len(o.op.Producers) > 0 && info.Name == seglog.RestartProducersFile(o.op.Offset) {
			continue
		}
		if err := durable.IgnoreMissing(d.cfg.FS.Remove(o.p.path() + "/" + info.Name)); err != nil {
			return err
		}
	}
	return nil
}
