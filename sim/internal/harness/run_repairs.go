package harness

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	// repairMax is the time after the clients have stopped by which all corruption must be repaired.
	repairMax = 60 * time.Second
	// repairPoll is the interval at which the run checks that.
	repairPoll = time.Second
)

// RottenBatch is a batch as a fault has left it.
type RottenBatch struct {
	ReplicaKey
	Batch FileBatch
}

// rotted records corruption that the brokers must repair. It excuses no loss and no unclean election.
func (r *run) rotted(b RottenBatch) {
	r.losses.rotBatch(b)
	r.ledger.Rotted(b.Node, b.Name(), b.Batch.LeaderEpoch, b.Batch.Raw)
	r.recordPartitionEvent(history.Event{Kind: history.EventDamage, Node: b.Node, Name: history.SparedCopies}, b.PartitionKey)
}

// noteRepair informs the checkers if a repair has removed the last corruption of a partition. Corruption that no
// checksum covers never ends, because a follower or the object store may have copied it.
func (r *run) noteRepair(e event.Event) {
	if e.Kind() != "corruption-repaired" {
		return
	}
	f := partitionOf(e)
	for _, n := range r.world.Nodes() {
		if r.corruptNow(ReplicaKey{n.ID, f}) {
			return
		}
	}
	undetectable := slices.ContainsFunc(r.losses.rottenBatches(), func(b RottenBatch) bool {
		_, raw, _, err := batch.Next(b.Batch.Raw)
		return b.PartitionKey == f && err == nil && batch.CheckCRC(raw) == nil
	})
	if !undetectable && !r.ledger.IsCorrupt(f.Name()) {
		r.ledger.Repaired(f.Name())
		r.partitionEvent(history.EventRepaired, history.Unknown, f)
	}
}

// repaired waits until no rotten replica has a corrupt batch, and reports the remaining corruption to
// the checkers. The final scan then requires these replicas to be complete and identical to the others.
func (r *run) repaired() error {
	rotten := r.losses.takeRotten()
	for until := r.recorder.Now() + int64(repairMax); len(rotten) > 0; r.world.Sleep(repairPoll, nil) {
		var left int64
		for _, c := range rotten {
			corrupt, inUse := r.corruption(c)
			if inUse {
				left += corrupt
			}
		}
		if left == 0 || r.recorder.Now() >= until {
			r.leftovers = append(r.leftovers, history.Leftover{What: "corrupt segments", Count: left})
			break
		}
	}
	return nil
}

// corruptNow reports whether a replica has corrupt data that the brokers have not repaired yet, or cannot repair.
func (r *run) corruptNow(c ReplicaKey) bool {
	if !slices.Contains(r.losses.rottenReplicas(), c) {
		return r.losses.isDamaged(c.Node, c.PartitionKey)
	}
	corrupt, _ := r.corruption(c)
	return corrupt > 0
}

// corruption counts the corrupt places of a replica. They are not in use, and are not repaired, if the copy
// is a stray, also in another log directory, or if they are below its local start.
func (r *run) corruption(c ReplicaKey) (corrupt int64, inUse bool) {
	n := r.world.Node(c.Node)
	_, corrupt = ValidBatches(n, c.PartitionKey)
	remaining := slices.DeleteFunc(r.losses.rottenBatches(), func(b RottenBatch) bool { // no checksum covers the leader epoch
		if b.ReplicaKey != c {
			return true
		}
		raw, _ := vfs.ReadFile(n.Disk.Peek(), b.Batch.File, scanBytesMax) // the segment may be gone
		return !bytes.HasPrefix(raw[min(b.Batch.Position, int64(len(raw))):], b.Batch.Raw)
	})
	corrupt = max(corrupt, int64(len(remaining)))
	topic := r.newestImage().TopicByName(c.Topic)
	if topic == nil || !topic.Partition(c.Partition).HasReplica(c.Node) {
		return corrupt, false
	}
	log, dir := r.ledger.Replica(c.Node, probe.Partition{Topic: c.Topic, TopicID: topic.ID, Index: c.Partition})
	return corrupt, len(remaining) == 0 || slices.ContainsFunc(remaining, func(b RottenBatch) bool {
		return strings.HasPrefix(b.Batch.File, dir) && b.Batch.LastOffset() >= log.Start
	})
}

// afterRot returns the part of a replica's segments that follows its last corrupt batch. Brokers do not repair
// deleted batches.
func afterRot(segments [][]byte, rotten []RottenBatch, c ReplicaKey) [][]byte {
	for _, b := range rotten {
		i := slices.IndexFunc(segments, func(raw []byte) bool { return b.ReplicaKey == c && bytes.Contains(raw, b.Batch.Raw) })
		if i >= 0 {
			segments = segments[i:]
			_, segments[0], _ = bytes.Cut(segments[0], b.Batch.Raw)
		}
	}
	return segments
}

// FileBatch is a batch in a segment file.
type FileBatch struct {
	batch.Header
	File     string
	Position int64
	Raw      []byte
}

// ValidBatches returns the batches of a node's replica that precede the first corrupt batch of their
// segments. It also returns the number of segments with such a batch.
func ValidBatches(n *world.Node, f PartitionKey) (list []FileBatch, corrupt int64) {
	for _, s := range segmentsOf(n, f) {
		raw, _ := vfs.ReadFile(n.Disk.Peek(), s.name, scanBytesMax) // the cleaner may have removed it
		for position, next := 0, s.base; position < len(raw); {
			h, b, _, err := batch.Next(raw[position:])
			if err != nil || batch.CheckCRC(b) != nil || h.BaseOffset != next {
				corrupt++
				break
			}
			list = append(list, FileBatch{h, s.name, int64(position), b})
			position, next = position+len(b), h.NextOffset()
		}
	}
	return list, corrupt
}
