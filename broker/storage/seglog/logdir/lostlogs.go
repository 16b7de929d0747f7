package logdir

import (
	"cmp"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// Lost reports whether a partition is lost. A partition is lost if the marks show that it had
// synced records here and Open found no directory with its topic id, or if its directory has no
// readable topic id. Such a replica is damaged, and a directory with its name must not be deleted.
// It stays lost, across restarts too, until its directory is restored, Create starts a new log for
// it, or ForgetLost is called.
func (d *Dir) Lost(topic string, id kafka.TopicPartition) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lost[id] > 0 || d.unidentified[seglog.PartitionName{Topic: topic, Partition: id.Partition}]
}

// LostEnd returns the offset after the last record of a lost partition that is known to have been
// synced here, or 0.
func (d *Dir) LostEnd(id kafka.TopicPartition) int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lost[id]
}

// MovedHere reports whether a log's directory was moved here while the broker was stopped. That is
// the case if Open found the log, it is not yet adopted, and this log directory's marks do not
// mention its records. The marks include the log only after Adopt, so later startups return the
// same result if the controller has not yet learned of the move. synced is the log's LostEnd in the
// log directory where it is missing. A log that ends below synced is an older copy.
func (d *Dir) MovedHere(id kafka.TopicPartition, synced int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	i, found := d.byID[id]
	if !found {
		return false
	}
	e := &d.recovered[i].State.Evidence
	return e.SyncedThrough == 0 && e.End >= max(synced, 1)
}

// ForgetLost forgets lost partitions that were deleted or are served from another log directory.
// After a crash soon afterwards they may be reported as lost again.
func (d *Dir) ForgetLost(ids []kafka.TopicPartition) {
	for _, id := range d.takeLost(ids) {
		d.background.put(job{kind: jobForget, id: id})
	}
	if moved := d.departed(ids); len(moved) > 0 {
		d.background.put(job{kind: jobCall, result: make(chan error, 1), call: func() error { return d.removeDepartures(moved) }})
	}
}

// takeLost clears the lost state of ids and returns the ids that were lost.
func (d *Dir) takeLost(ids []kafka.TopicPartition) (lost []kafka.TopicPartition) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, id := range ids {
		if d.lost[id] > 0 {
			delete(d.lost, id)
			lost = append(lost, id)
		}
	}
	return lost
}

// takeNames forgets any other logs that the directories of specs held, and returns the ids of those
// logs.
func (d *Dir) takeNames(specs []Spec) (others []kafka.TopicPartition) {
	names := make(map[seglog.PartitionName]bool, len(specs)) // a set, because there may be many strays and heartbeats need the lock
	for i := range specs {
		names[seglog.PartitionName{Topic: specs[i].Topic, Partition: specs[i].ID.Partition}] = true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for n := range names { //det:ok set difference
		delete(d.unidentified, n)
	}
	for id, i := range d.byID { //det:ok builds a set
		if names[seglog.PartitionName{Topic: d.recovered[i].Topic, Partition: id.Partition}] {
			delete(d.byID, id)
			others = append(others, id)
		}
	}
	return others
}

// retireLostEntries ensures that recovery no longer replays the journal entries of lost logs. It would write them
// into a new directory of the same log, and the old marks would vouch for the hole before them.
func (d *Dir) retireLostEntries() error {
	if !d.foundLost {
		return nil
	}
	return d.background.call(func() error {
		b := d.background
		if b.unsynced == nil {
			return nil
		}
		err := b.checkpoint(wantJournal | wantMarks)
		if err == nil && b.unsynced != nil {
			return cmp.Or(d.Err(), fmt.Errorf("empty the journal of %s: %w", d.cfg.Path, vfs.ErrNoSpace))
		}
		return err
	})
}

// recordRecreated durably records that lost partitions restart as empty logs. Their directories
// already exist. After a crash before this call they still count as damaged.
func (d *Dir) recordRecreated(specs []Spec) error {
	ids := make([]kafka.TopicPartition, len(specs))
	for i := range specs {
		ids[i] = specs[i].ID
	}
	if err := d.forgetDepartures(ids); err != nil {
		return err
	}
	lost := append(d.takeLost(ids), d.takeNames(specs)...)
	if len(lost) == 0 {
		return nil
	}
	return d.background.call(func() error {
		for _, id := range lost {
			d.background.marks.Remove(id)
		}
		wants := wantMarks
		if d.background.unsynced != nil { // an old journal may hold the bytes of another log with the name
			wants |= wantJournal
		}
		return d.background.checkpoint(wants)
	})
}
