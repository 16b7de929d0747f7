package harness

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/sim/world"
)

// diskAlarms lists the events that ask an operator to repair a disk or a log.
var diskAlarms = [...]string{
	"journal-damaged", "damage-found", "no-good-copy", "log-directory-offline", "log-read-failed", "log-cleaning-failed",
	"replica-offline", "coordinator-load-failed", "metadata-snapshot-failed", recordsLost,
}

// recordsLost is the alarm that a leader raises for the loss of another node.
const recordsLost = "tier-records-lost"

// missingKey is the text of an error that blames a key and not the disk. A broker can receive a batch
// before the key server has opened its ring.
const missingKey = "encryption key is not available"

// fullAlarmsFor is how long a node may report a write that has found no space.
const fullAlarmsFor = 8 * time.Second

// harmlessMarks lists the marks of a disk that change no data and fail no call, or only on a full disk.
var harmlessMarks = [...]string{simfs.Slow.String(), "hang", "full", "direct", "nodirect"}

// diskRecord is what has happened to a node's disk.
type diskRecord struct {
	// unsound means that the disk may have kept a part of a write, which can be found at any later time.
	unsound bool
	// fullUntil is the time until which a full disk explains an alarm.
	fullUntil int64
}

func (d diskRecord) after(mark string, at int64) diskRecord {
	if mark == "full" {
		d.fullUntil = at + int64(fullAlarmsFor)
	}
	d.unsound = d.unsound || !slices.Contains(harmlessMarks[:], mark)
	return d
}

func (r *run) onDiskMark(n *world.Node, mark, file string) {
	r.losses.markDisk(n.ID, mark, r.recorder.Now())
	r.noteFullDisk(n, mark, file)
}

func (l *losses) markDisk(node int32, mark string, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disks[node] = l.disks[node].after(mark, at)
}

// explainsAlarm reports whether a fault of a node's own disk may cause an alarm at a time.
func (l *losses) explainsAlarm(node int32, at int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, lostPower := l.power[node]
	return lostPower || l.gaveUp[node] || l.disks[node].unsound || at < l.disks[node].fullUntil
}

// checkAlarm reports a disk alarm of a node whose disk has kept all data. Such an alarm shows a
// failure that the replicas would otherwise hide from clients.
func (r *run) checkAlarm(n *world.Node, e event.Event) {
	if !slices.Contains(diskAlarms[:], e.Kind()) {
		return
	}
	if r.plan.CopiesLostMax > 0 { // a script may damage disks without the injector
		return
	}
	if !r.ledger.Intact() { // replicas can copy corruption from each other
		return
	}
	suspects := []*world.Node{n}
	if e.Kind() == recordsLost {
		suspects = r.world.Nodes()
	}
	explained := slices.ContainsFunc(suspects, func(n *world.Node) bool { return r.losses.explainsAlarm(n.ID, r.recorder.Now()) })
	attrs := fmt.Sprint(e.Attrs())
	if !explained && !strings.Contains(attrs, missingKey) {
		r.falseBelief("false-alarm", fmt.Sprintf("%s logs %s %s, although its disk has not failed", n.Host, e.Kind(), attrs))
	}
}
