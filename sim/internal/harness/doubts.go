package harness

import (
	"sync"

	"github.com/moldau/moldau/broker/metaimage"
)

// doubts tracks the partitions whose log a node truncated at startup, and the partitions that had
// no leader when a node later became ready. A replica that truncated its log may be missing
// committed records, and so may a killed replica of an unsynced topic. Such a replica may lead only
// if no other ISR member has more data. Establishing that requires the nodes that were left dead.
type doubts struct {
	mu         sync.Mutex
	cut        map[PartitionKey]bool
	leaderless map[PartitionKey]bool
}

func newDoubts() *doubts {
	return &doubts{cut: map[PartitionKey]bool{}, leaderless: map[PartitionKey]bool{}}
}

// cutAt records that a node truncated its log of a partition.
func (d *doubts) cutAt(topic string, partition int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cut[PartitionKey{topic, partition}] = true
}

// withoutLeader records the partitions that had no leader when a node became ready.
func (d *doubts) withoutLeader(topic string, partitions []int32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range partitions {
		d.leaderless[PartitionKey{topic, p}] = true
	}
}

// noteMarked treats the partitions that have no leader or a doubt mark as leaderless. They may wait
// for the dead nodes, although no node has restarted to report that.
func (d *doubts) noteMarked(img *metaimage.Image) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, t := range img.Topics() {
		for _, p := range t.Partitions() {
			if p.Leader == metaimage.NoLeader || len(p.Doubtful) > 0 {
				d.leaderless[PartitionKey{name, p.ID}] = true
			}
		}
	}
}

// forget clears the set of leaderless partitions.
func (d *doubts) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.leaderless)
}

// holdUp returns a partition that is waiting for the dead nodes, or false if there is none.
// unsynced lists the topics whose records may exist only in memory.
func (d *doubts) holdUp(unsynced map[string]bool) (held PartitionKey, any bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for f := range d.leaderless { //det:ok the least is taken
		if (d.cut[f] || unsynced[f.Topic]) && (!any || f.Name() < held.Name()) {
			held, any = f, true
		}
	}
	return held, any
}
