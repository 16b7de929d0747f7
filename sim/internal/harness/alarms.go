package harness

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/sim/internal/world"
)

// diskAlarms lists the events that ask an operator to repair a disk or a log.
var diskAlarms = [...]string{
	journalDamaged, "damage-found", "no-good-copy", "log-directory-offline", "log-read-failed", "log-cleaning-failed",
	"replica-offline", "coordinator-load-failed", "metadata-snapshot-failed", recordsLost,
}

// A power loss can cause these alarms.
const (
	journalDamaged = "journal-damaged"   // for a torn commit
	recordsLost    = "tier-records-lost" // on a leader, for the loss of any node
)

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
	lostPower bool
}

func (r *run) onDiskMark(n *world.Node, mark, file string) {
	r.losses.markDisk(n.ID, mark, r.recorder.Now())
	r.noteFullDisk(n, mark, file)
}

func (l *losses) markDisk(node int32, mark string, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disks[node]
	if mark == "full" {
		d.fullUntil = at + int64(fullAlarmsFor)
	}
	d.unsound = d.unsound || !slices.Contains(harmlessMarks[:], mark)
	l.disks[node] = d
}

// diskOf returns what has happened to a node's disk. An offline log directory counts as unsound.
func (l *losses) diskOf(node int32) diskRecord {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disks[node]
	_, d.lostPower = l.power[node]
	d.unsound = d.unsound || l.gaveUp[node]
	return d
}

// explains reports whether the faults of a disk may cause an alarm at a time.
func (d diskRecord) explains(alarm string, at int64) bool {
	return d.unsound || at < d.fullUntil || d.lostPower && (alarm == journalDamaged || alarm == recordsLost)
}

// checkAlarm reports a disk alarm of a node whose disk has kept all data. Such an alarm shows a
// failure that the replicas would otherwise hide from clients.
func (r *run) checkAlarm(n *world.Node, e event.Event) {
	if !slices.Contains(diskAlarms[:], e.Kind()) {
		return
	}
	f := partitionOf(e)
	rotten := slices.ContainsFunc(r.losses.rottenBatches(), func(b RottenBatch) bool { return b.PartitionKey == f })
	if rotten || f.Topic != "" && r.ledger.IsCorrupt(f.Name()) { // replicas can copy corruption from each other
		return
	}
	suspects := []*world.Node{n}
	if e.Kind() == recordsLost {
		suspects = r.world.Nodes()
	}
	explained := slices.ContainsFunc(suspects, func(n *world.Node) bool { return r.losses.diskOf(n.ID).explains(e.Kind(), r.recorder.Now()) })
	attrs := fmt.Sprint(e.Attrs())
	if !explained && !strings.Contains(attrs, missingKey) {
		r.falseBelief("false-alarm", fmt.Sprintf("%s logs %s %s, although its disk has not failed", n.Host, e.Kind(), attrs))
	}
}

// partitionOf returns the partition that an event names, or the zero value.
func partitionOf(e event.Event) (f PartitionKey) {
	for _, attr := range e.Attrs() {
		switch attr.Key {
		case "topic":
			f.Topic = attr.Value.String()
		case "partition":
			f.Partition = int32(attr.Value.Int64())
		}
	}
	return f
}
