package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// CopyOf returns the log directory that holds the authoritative log of a replica, or nil if none
// does. copies lists the directories in which recovery found a log. assigned is the replica's
// directory in the metadata, and dir is that directory, or nil if it is offline.
//
// The log in the assigned directory takes precedence. Any other copy is a leftover from a time when
// its directory was offline and the replica was recreated. Such a copy does not count even while
// the assigned directory is offline or has lost the log. There are two exceptions: the
// target of a move that the broker has committed, and a partition directory that the operator has
// moved from the assigned directory and that holds everything that was synced there.
func CopyOf(topic string, id kafka.TopicPartition, assigned kafka.UUID, dir *logdir.Dir, copies []*logdir.Dir) *logdir.Dir {
	away := dir == nil && assigned != kafka.DirUnassigned && assigned != kafka.DirLost
	switch {
	case len(copies) == 0 || away:
		return nil
	case dir == nil:
		return copies[0]
	case slices.Contains(copies, dir):
		return dir
	case !dir.Lost(topic, id):
		return copies[0]
	}
	lost := dir.LostEnd(id)
	holds := func(d *logdir.Dir) bool { return d.MovedHere(id, lost) }
	if to, moved := dir.MovedTo(id); moved {
		holds = func(d *logdir.Dir) bool { return d.ID() == to }
	}
	if i := slices.IndexFunc(copies, holds); i >= 0 {
		return copies[i]
	}
	return nil
}
