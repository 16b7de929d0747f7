package harness

import (
	"cmp"
	"slices"
	"sync"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// doubts holds the replicas whose log a node has truncated at startup, until they are in sync again. Such a
// replica may be missing committed records, so it may lead only if no other member of the ISR or the ELR can have
// more data. A killed replica of an unsynced topic leaves both sets.
type doubts struct {
	cut sync.Map // by ReplicaKey
}

// clear forgets the replicas that are in sync according to the metadata of their own node.
func (d *doubts) clear(node int32, img *metaimage.Image) {
	for name, t := range img.Topics() {
		for index, p := range t.Partitions() {
			if _, marked := markOf(p, node); p.InISR(node) && !marked {
				d.cut.Delete(ReplicaKey{node, PartitionKey{name, index}})
			}
		}
	}
}

// awaitsDead reports whether a partition must wait for a dead node, which may have records that all living
// members of the ISR and the ELR have lost.
func (d *doubts) awaitsDead(key PartitionKey, p *metaimage.Partition, dead []int32, unsynced bool) bool {
	var living []metarecord.DoubtfulReplica
	members := slices.Concat(p.ISR, p.ELR)
	for _, node := range members {
		if slices.Contains(dead, node) {
			continue
		}
		mark, marked := markOf(p, node)
		if _, cut := d.cut.Load(ReplicaKey{node, key}); !marked || !cut {
			return false
		}
		living = append(living, mark)
	}
	if len(living) == 0 {
		return unsynced && len(dead) > 0
	}
	return slices.ContainsFunc(members, func(node int32) bool {
		mark, marked := markOf(p, node)
		return slices.Contains(dead, node) && (!marked || compareMarks(mark, slices.MaxFunc(living, compareMarks)) > 0)
	})
}

// markOf returns the log end with which the controller has marked a replica as doubtful.
func markOf(p *metaimage.Partition, node int32) (mark metarecord.DoubtfulReplica, marked bool) {
	i := slices.IndexFunc(p.Doubtful, func(m metarecord.DoubtfulReplica) bool { return m.BrokerID == node })
	if i < 0 {
		return mark, false
	}
	return p.Doubtful[i], true
}

func compareMarks(a, b metarecord.DoubtfulReplica) int {
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.End, b.End))
}

// heldUp returns a partition that must wait for the nodes that are left dead.
func (r *run) heldUp() (key PartitionKey, found bool) {
	var dead []int32
	for _, n := range r.dead {
		dead = append(dead, n.ID)
	}
	unsynced := r.unsynced()
	for name, t := range r.newestImage().Topics() {
		for index, p := range t.Partitions() {
			key = PartitionKey{name, index}
			if r.doubts.awaitsDead(key, p, dead, unsynced[name]) {
				return key, true
			}
		}
	}
	return PartitionKey{}, false
}
