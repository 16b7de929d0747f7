package shard

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// placing is a replica that waits for its directory assignment. The broker reports the chosen log
// directory to the controller and creates the replica when an image shows it. If the replica
// accepted writes earlier and the directory were then lost, it would be mistaken for a replica that
// never held data.
type placing struct {
	dir   *logdir.Dir
	found bool  // recovery found its log there
	since int64 // the offset of the image that first required the replica
	epoch int32 // the partition's leader epoch when the controller was informed
}

// placings holds the pending placements and their number per log directory. The zero value is
// empty.
type placings struct {
	byID   map[kafka.TopicPartition]placing
	counts map[*logdir.Dir]int
}

// set adds or changes a pending placement.
func (ps *placings) set(id kafka.TopicPartition, p placing) {
	if ps.byID == nil {
		ps.byID, ps.counts = make(map[kafka.TopicPartition]placing), make(map[*logdir.Dir]int)
	}
	ps.drop(id)
	ps.byID[id] = p
	ps.counts[p.dir]++
}

// drop removes the placement of a replica that was created or is no longer needed.
func (ps *placings) drop(id kafka.TopicPartition) {
	if p, known := ps.byID[id]; known {
		delete(ps.byID, id)
		ps.counts[p.dir]--
	}
}

// PlacedTo returns an image offset. All replicas of older images are open or cannot be opened.
// Other replicas may still wait for the controller to record their directory.
func (m *Manager) PlacedTo() int64 { return m.placed.Load() }

// await keeps a replica pending until an image assigns it to the directory. It adds the replica to
// unreported once per leader epoch. A new epoch starts if the replica was removed and assigned
// again, in which case the controller has discarded its directory.
func (m *Manager) await(img *metaimage.Image, id kafka.TopicPartition, p placing, unreported map[*logdir.Dir][]kafka.TopicPartition) {
	before, known := m.placing.byID[id]
	if p.since = img.Offset(); known {
		p.since = before.since
	}
	p.epoch = img.Partition(id).LeaderEpoch
	m.placing.set(id, p)
	if !known || before.dir != p.dir || before.epoch != p.epoch {
		unreported[p.dir] = append(unreported[p.dir], id)
	}
}

// forgetPlacing drops the placements among ids, which are no longer assigned to this broker.
func (m *Manager) forgetPlacing(ids []kafka.TopicPartition) {
	for _, id := range ids {
		m.placing.drop(id)
	}
}

// withUnplaceable adds to changed the partitions whose directory went offline before they were
// created. They need another directory.
func (m *Manager) withUnplaceable(img *metaimage.Image, changed []kafka.TopicPartition) []kafka.TopicPartition {
	var more []kafka.TopicPartition
	for id, p := range m.placing.byID { //det:ok sorted below
		if !p.found && p.dir.Err() != nil && img.Partition(id) != nil && !slices.Contains(changed, id) {
			more = append(more, id)
		}
	}
	slices.SortFunc(more, func(a, b kafka.TopicPartition) int {
		return cmp.Or(bytes.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	})
	return append(slices.Clip(changed), more...)
}

// countPlaced updates PlacedTo.
func (m *Manager) countPlaced() {
	oldest := int64(math.MaxInt64)
	for _, p := range m.placing.byID { //det:ok a minimum
		oldest = min(oldest, p.since)
	}
	m.placed.Store(oldest)
}

// place picks the log directory for a new replica. It keeps an earlier choice if that directory is
// online. Otherwise it picks the online, uncordoned directory with the fewest replicas. If all
// directories are cordoned, the controller assigned the replica before it learned of that, and a
// cordoned directory is used. A stalled directory counts as cordoned.
func (m *Manager) place(id kafka.TopicPartition, cordoned []*logdir.Dir) *logdir.Dir {
	if p, ok := m.placing.byID[id]; ok && p.dir.Err() == nil {
		return p.dir
	}
	var best *logdir.Dir
	least := 0
	for _, d := range m.cfg.Dirs {
		if d.Err() != nil {
			continue
		}
		stats := d.Stats()
		n := stats.Partitions + m.placing.counts[d]
		if slices.Contains(cordoned, d) || m.late[d] != nil || stats.StalledMs > m.cfg.Stall.Milliseconds() {
			n += cordonedLoad
		}
		if best == nil || n < least {
			best, least = d, n
		}
	}
	return best
}

// cordonedLoad is greater than the number of replicas in any directory.
const cordonedLoad = math.MaxInt / 2
