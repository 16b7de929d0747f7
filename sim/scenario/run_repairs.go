package scenario

import (
	"bytes"
	"slices"
	"time"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/linearizability/history"
)

const (
	// repairMax is the time after the clients have stopped by which all corruption must be repaired.
	repairMax = 60 * time.Second
	// repairPoll is the interval at which the run checks that.
	repairPoll = time.Second
)

// rottenBatch is a batch as a fault has left it.
type rottenBatch struct {
	replicaKey
	batch fileBatch
}

// rotted records corruption that the brokers must repair. It excuses no loss and no unclean election.
func (r *run) rotted(b rottenBatch) {
	r.rots = append(r.rots, b)
	r.losses.rot(b.replicaKey)
	r.ledger.Rotted(b.node, b.name(), b.batch.LeaderEpoch, b.batch.raw)
	r.recordPartitionEvent(history.Event{Kind: history.EventDamage, Node: b.node, Name: history.SparedCopies}, b.partitionKey)
}

// repaired waits until no rotten replica has a corrupt batch, and reports the remaining corruption to
// the checkers. The final scan then requires these replicas to be complete and identical to the others.
func (r *run) repaired() error {
	rotten := r.losses.takeRotten()
	for until := r.recorder.Now() + int64(repairMax); len(rotten) > 0; r.world.Sleep(repairPoll, nil) {
		var left int64
		var unused []replicaKey
		for _, c := range rotten {
			corrupt, inUse := r.corruption(c)
			if inUse {
				left += corrupt
			} else if corrupt > 0 {
				unused = append(unused, c)
			}
		}
		if left == 0 || r.recorder.Now() >= until {
			r.leftovers = append(r.leftovers, history.Leftover{What: "corrupt segments", Count: left})
			for _, c := range unused {
				r.losses.rot(c) // the final scan would read the corrupt batches
			}
			break
		}
	}
	return nil
}

// corruptNow reports whether a replica has corrupt data that the brokers have not repaired yet, or cannot repair.
func (r *run) corruptNow(c replicaKey) bool {
	if !slices.Contains(r.losses.rottenReplicas(), c) {
		return r.losses.isDamaged(c.node, c.partitionKey)
	}
	corrupt, _ := r.corruption(c)
	return corrupt > 0
}

// awaitRepairs gives the brokers time to repair all replicas, because corrupt partitions have no deadlines.
func (r *run) awaitRepairs() {
	for waited := time.Duration(0); waited < 2*gradualFor && slices.ContainsFunc(r.losses.rottenReplicas(), r.corruptNow); waited += repairPoll {
		r.world.Sleep(repairPoll, nil)
	}
}

// corruption counts the corrupt places of a replica. They are not in use, and are not repaired, if the copy
// is a stray or if they are below its local start.
func (r *run) corruption(c replicaKey) (corrupt int64, inUse bool) {
	n := r.world.Node(c.node)
	_, corrupt = validBatches(n, c.partitionKey)
	remaining := slices.DeleteFunc(slices.Clone(r.rots), func(b rottenBatch) bool { // no checksum covers the leader epoch
		if b.replicaKey != c {
			return true
		}
		raw, _ := vfs.ReadFile(n.Disk.Peek(), b.batch.file, scanBytesMax) // the segment may be gone
		return !bytes.HasPrefix(raw[min(b.batch.position, int64(len(raw))):], b.batch.raw)
	})
	corrupt = max(corrupt, int64(len(remaining)))
	topic := r.newestImage().TopicByName(c.topic)
	if topic == nil || !topic.Partition(c.partition).HasReplica(c.node) {
		return corrupt, false
	}
	log, _ := r.ledger.Replica(c.node, probe.Partition{Topic: c.topic, TopicID: topic.ID, Index: c.partition})
	return corrupt, len(remaining) == 0 || slices.ContainsFunc(remaining, func(b rottenBatch) bool { return b.batch.LastOffset() >= log.Start })
}
