package logdir

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/vfs"
)

// Two kinds of empty files in the root of a log directory record a move between log directories
// (see future.go). Their names hold the topic id and the partition.
//
// An arrival marker in the target records that the move was requested. The broker restarts the move
// after a crash, and knows that a log in the target is only a copy.
//
// A departure marker in the source commits the move. Its name also holds the id of the target. The
// log in the source is obsolete from then on. The marker stays until the controller has recorded
// the new directory. If the target is missing before that, the replica is therefore Lost and is not
// mistaken for a replica that was never written.
const (
	arrivalPrefix   = "moldau.move-in."
	departurePrefix = "moldau.move-out."
	futureSuffix    = "-future"
)

// moveMarkers holds the markers that may exist on disk. Dir.mu guards it.
type moveMarkers struct {
	arrivals   map[kafka.TopicPartition]bool
	departures map[kafka.TopicPartition]kafka.UUID // the id of the target
}

func (d *Dir) arrivalPath(id kafka.TopicPartition) string {
	return fmt.Sprintf("%s/%s%x.%d", d.cfg.Path, arrivalPrefix, id.Topic[:], id.Partition)
}

func (d *Dir) departurePath(id kafka.TopicPartition, to kafka.UUID) string {
	return fmt.Sprintf("%s/%s%x.%d.%x", d.cfg.Path, departurePrefix, id.Topic[:], id.Partition, to[:])
}

// futureEnd returns the end of the name of a partition's future directory, which has Kafka's form.
func futureEnd(id kafka.TopicPartition) string {
	return fmt.Sprintf("-%d.%x%s", id.Partition, id.Topic[:], futureSuffix)
}

// parseMarker parses the name of a marker without its prefix.
func parseMarker(name string) (id kafka.TopicPartition, to kafka.UUID, ok bool) {
	fields := append(strings.Split(name, "."), "", "")
	topic, badTopic := hex.DecodeString(fields[0])
	partition, badPartition := strconv.ParseInt(fields[1], 10, 32)
	target, badTarget := hex.DecodeString(fields[2])
	copy(id.Topic[:], topic)
	copy(to[:], target)
	id.Partition = int32(partition)
	return id, to, errors.Join(badTopic, badPartition, badTarget) == nil && len(topic) == len(id.Topic)
}

// readMoveMarkers reads the markers and removes incomplete copies. It runs before recovery, which
// may need their space.
func (d *Dir) readMoveMarkers() error {
	d.moves = moveMarkers{map[kafka.TopicPartition]bool{}, map[kafka.TopicPartition]kafka.UUID{}}
	list, err := d.cfg.FS.List(d.cfg.Path)
	if err != nil {
		return err
	}
	for _, info := range list {
		if rest, found := strings.CutPrefix(info.Name, departurePrefix); found && !info.Dir {
			if id, to, ok := parseMarker(rest); ok {
				d.moves.departures[id] = to
			}
		}
		if rest, found := strings.CutPrefix(info.Name, arrivalPrefix); found && !info.Dir {
			if id, _, ok := parseMarker(rest); ok {
				d.moves.arrivals[id] = true
			}
		}
	}
	if err := d.removeFutures(list); err != nil || len(d.moves.departures) == 0 {
		return err
	}
	// This sync guarantees that a departure marker that a killed process left is durable before the
	// log in the target is written to.
	return d.cfg.FS.SyncDir(d.cfg.Path)
}

// removeFutures removes the future directories of the arrival markers.
func (d *Dir) removeFutures(list []vfs.Info) error {
	for _, info := range list {
		if !info.Dir || !strings.HasSuffix(info.Name, futureSuffix) {
			continue
		}
		if slices.ContainsFunc(d.Arrivals(), func(id kafka.TopicPartition) bool { return strings.HasSuffix(info.Name, futureEnd(id)) }) {
			if err := d.cfg.FS.RemoveAll(d.cfg.Path + "/" + info.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropDeparted deletes the recovered logs that have moved to another log directory, and marks them
// as lost. The workers must be running.
func (d *Dir) dropDeparted() error {
	var parts []*Partition
	for _, id := range slices.SortedFunc(maps.Keys(d.moves.departures), journal.CompareIDs) {
		if p, _, err := d.Adopt(id, Options{}); err == nil {
			p.obsolete.Store(true)
			parts = append(parts, p)
		}
	}
	d.mu.Lock()
	for id := range d.moves.departures { //det:ok builds a set
		d.lost[id] = max(d.lost[id], 1)
	}
	d.recovered = slices.DeleteFunc(d.recovered, func(r Recovered) bool { _, departed := d.moves.departures[r.ID]; return departed })
	for i := range d.recovered {
		if r := &d.recovered[i]; r.Err == nil {
			d.byID[r.ID] = i
		}
	}
	d.mu.Unlock()
	if len(parts) == 0 {
		return nil
	}
	return durable.IgnoreGoneOrFull(d.Delete(parts...)) // the marker hides a log that stays
}

// Arrivals lists the partitions that have an arrival marker, in sorted order.
func (d *Dir) Arrivals() []kafka.TopicPartition {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.SortedFunc(maps.Keys(d.moves.arrivals), journal.CompareIDs)
}

// Departures lists the partitions that have a departure marker, in sorted order.
func (d *Dir) Departures() []kafka.TopicPartition {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.SortedFunc(maps.Keys(d.moves.departures), journal.CompareIDs)
}

// MovedTo reports whether a move of a partition from this log directory was committed. If so, it
// returns the ID of the log directory that holds the log.
func (d *Dir) MovedTo(id kafka.TopicPartition) (to kafka.UUID, moved bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	to, moved = d.moves.departures[id]
	return to, moved
}

// ID returns the ID of the log directory.
func (d *Dir) ID() kafka.UUID { return d.cfg.ID }

// Unadopted reports whether Open found a log that can still be adopted.
func (d *Dir) Unadopted(id kafka.TopicPartition) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, found := d.byID[id]
	return found
}

// writeMarker creates a marker. It works on a full disk, which is a common reason for a move.
func (d *Dir) writeMarker(path string) error {
	f, err := d.disk.Reserve.Create(path)
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return d.syncRoot()
}

// syncRoot makes the entries of the log directory durable, or takes the directory offline.
func (d *Dir) syncRoot() error {
	// This sync guarantees that a marker is created or removed before anything that depends on it.
	err := d.disk.Insist(func() error { return d.cfg.FS.SyncDir(d.cfg.Path) })
	if err != nil {
		d.fail(err)
	}
	return err
}

// ForgetArrival removes a partition's arrival marker. It blocks on disk I/O.
func (d *Dir) ForgetArrival(id kafka.TopicPartition) error {
	d.mu.Lock()
	found := d.moves.arrivals[id]
	delete(d.moves.arrivals, id)
	d.mu.Unlock()
	if err := d.Err(); err != nil || !found {
		return err
	}
	if err := durable.IgnoreMissing(d.cfg.FS.Remove(d.arrivalPath(id))); err != nil {
		return err
	}
	return d.syncRoot()
}

// departed returns the partitions among ids that have a departure marker.
func (d *Dir) departed(ids []kafka.TopicPartition) (list []kafka.TopicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range ids {
		if _, found := d.moves.departures[id]; found {
			list = append(list, id)
		}
	}
	return list
}

// forgetDepartures removes departure markers and returns when that is durable. A marker that
// reappeared would make a later log of the partition obsolete.
func (d *Dir) forgetDepartures(ids []kafka.TopicPartition) error {
	if ids = d.departed(ids); len(ids) == 0 {
		return nil
	}
	return d.background.call(func() error { return d.removeDepartures(ids) })
}

// removeDepartures is forgetDepartures on the background lane. It keeps the marker of an obsolete
// log that is not deleted yet.
func (d *Dir) removeDepartures(ids []kafka.TopicPartition) error {
	for _, id := range ids {
		to, found := d.MovedTo(id)
		if p := d.partition(id); !found || p != nil && p.obsolete.Load() {
			continue
		}
		if err := d.Err(); err != nil {
			return err
		}
		if err := durable.IgnoreMissing(d.cfg.FS.Remove(d.departurePath(id, to))); err != nil {
			d.fail(err)
			return err
		}
		if err := d.syncRoot(); err != nil {
			return err
		}
		d.mu.Lock()
		delete(d.moves.departures, id)
		d.mu.Unlock()
	}
	return nil
}

// partition returns an adopted or created partition, or nil.
func (d *Dir) partition(id kafka.TopicPartition) *Partition {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.parts[id]
}
