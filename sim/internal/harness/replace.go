package harness

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/world"
)

// replaceReported acts as an operator when clients or followers report corrupt data in a partition
// that is intact on other nodes. It stops the node, deletes the replica's directory and restarts
// the node, which then replicates the partition again. Only clients and followers detect such
// corruption, because a broker does not verify checksums when it serves records. replaceReported
// reports whether it found a replica to replace.
func (r *run) replaceReported() (any bool) {
	if !r.spared() {
		return false
	}
	for _, c := range r.recorder.TakeReported() {
		topics := r.recorder.Topics()
		i := slices.IndexFunc(topics, func(t *actor.Topic) bool { return t.Text() == c.At.Topic })
		n := r.world.Node(c.Node)
		if i < 0 || topics[i].Gone() || n == nil {
			continue
		}
		f := PartitionKey{topics[i].Spec.Name, c.At.Partition}
		if !r.losses.isDamaged(n.ID, f) {
			continue // the replica has already been replaced
		}
		if err := r.replace(n, f); err != nil {
			r.trace("operator", fmt.Sprintf("%s of %s is not replaced: %v", f.Name(), n.Host, err))
			continue
		}
		any = true
	}
	return any
}

// unsound records a replica from which a follower received corrupt records.
func (r *run) unsound(leader int32, topic string, partition int32) {
	for _, t := range r.topicsOf(topic) {
		r.recorder.Report(actor.Copy{Node: leader, At: history.TopicPartition{Topic: t.Text(), Partition: partition}})
	}
}

// replace stops a node, deletes its replica of a partition and restarts it.
func (r *run) replace(n *world.Node, f PartitionKey) error {
	if n.Running() && n.Stop(stopMax) != nil {
		n.Kill()
	}
	if err := r.discard(n, f); err != nil {
		return err
	}
	if err := n.Start(); err != nil {
		return err
	}
	if !r.world.Await(n.Ready(), startMax) {
		return fmt.Errorf("%s is not ready after %v", n.Host, startMax)
	}
	return nil
}

// discard removes a replica's directory from the disks of a stopped node.
func (r *run) discard(n *world.Node, f PartitionKey) error {
	r.trace("operator", fmt.Sprintf("%s of %s is deleted", f.Name(), n.Host))
	disk := n.Disk.Mount(nil)
	for _, dir := range n.LogDirs() {
		if err := errors.Join(disk.RemoveAll(dir+"/"+f.Name()), disk.SyncDir(dir)); err != nil {
			return err
		}
	}
	r.losses.replaced(n.ID, f, r.recorder.Now())
	r.ledger.Lost(n.ID, f.Name())
	r.partitionEvent(history.EventReplaced, n.ID, f)
	return nil
}
