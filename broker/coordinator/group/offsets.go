package group

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// committed is a committed offset as it is passed between functions.
type committed struct {
	offset      int64
	commitTime  int64 // wall ms
	leaderEpoch int32 // -1 if unknown
	topicID     kafka.UUID
	rare        *rare
}

// rare holds the fields that most offsets do not use.
type rare struct {
	metadata string
	expires  int64 // wall ms, or -1 to use the broker's retention time
	// topicID is set if it differs from the ID in topicOffsets.
	topicID      kafka.UUID
	otherTopicID bool
}

func (c *committed) metadata() string {
	if c.rare == nil {
		return ""
	}
	return c.rare.metadata
}

func (c *committed) expires() int64 {
	if c.rare == nil {
		return -1
	}
	return c.rare.expires
}

// stored is the in-memory form of a committed offset. It takes only 32 bytes, because there can be
// millions of offsets.
type stored struct {
	offset      int64
	commitTime  int64
	rare        *rare
	leaderEpoch int32
	partition   int32
}

// topicOffsets holds a group's offsets for one topic. Invariant: it is never empty.
type topicOffsets struct {
	name       string
	id         kafka.UUID
	partitions []stored // sorted by partition
}

// find returns the index of the partition, or the index at which to insert it.
func (t *topicOffsets) find(partition int32) (int, bool) {
	// Commits usually list partitions in ascending order.
	if n := len(t.partitions); n == 0 || t.partitions[n-1].partition < partition {
		return n, false
	}
	return slices.BinarySearchFunc(t.partitions, partition, func(s stored, p int32) int { return cmp.Compare(s.partition, p) })
}

// at returns the offset at index i.
func (t *topicOffsets) at(i int) committed {
	s := t.partitions[i]
	c := committed{offset: s.offset, commitTime: s.commitTime, leaderEpoch: s.leaderEpoch, topicID: t.id, rare: s.rare}
	if s.rare != nil && s.rare.otherTopicID {
		c.topicID = s.rare.topicID
	}
	return c
}

// findTopic returns the index of the topic, or the index at which to insert it.
func (g *group) findTopic(name string) (int, bool) {
	return slices.BinarySearchFunc(g.offsets, name, func(t *topicOffsets, name string) int { return strings.Compare(t.name, name) })
}

// belongsTo reports whether the offset belongs to the topic with the given ID. If both IDs are
// known and differ, they identify different topics with the same name.
func (c *committed) belongsTo(id kafka.UUID) bool {
	return c.topicID == id || c.topicID.IsZero() || id.IsZero()
}

// offset returns the group's committed offset for a partition.
func (g *group) offset(topic string, id kafka.UUID, partition int32) (committed, bool) {
	ti, ok := g.findTopic(topic)
	if !ok {
		return committed{}, false
	}
	pi, ok := g.offsets[ti].find(partition)
	if !ok {
		return committed{}, false
	}
	c := g.offsets[ti].at(pi)
	return c, c.belongsTo(id)
}

// setOffset stores an offset.
func (m *Machine) setOffset(g *group, topic string, partition int32, c committed) {
	ti, ok := g.findTopic(topic)
	if !ok {
		g.offsets = slices.Insert(g.offsets, ti, &topicOffsets{name: m.names.intern(topic), id: c.topicID})
	}
	t := g.offsets[ti]
	s := stored{offset: c.offset, commitTime: c.commitTime, leaderEpoch: c.leaderEpoch, partition: partition, rare: c.rare}
	if c.topicID != t.id {
		s.rare = &rare{metadata: c.metadata(), expires: c.expires(), topicID: c.topicID, otherTopicID: true}
	}
	pi, ok := t.find(partition)
	if ok {
		t.partitions[pi] = s
		return
	}
	t.partitions = slices.Insert(t.partitions, pi, s)
	m.offsets++
}

// removeOffset removes an offset and reports whether it existed.
func (m *Machine) removeOffset(g *group, topic string, partition int32) bool {
	ti, ok := g.findTopic(topic)
	if !ok {
		return false
	}
	pi, ok := g.offsets[ti].find(partition)
	if ok {
		m.removeOffsetAt(g, ti, pi)
	}
	return ok
}

// removeOffsetAt removes the offset at the given topic and partition indexes.
func (m *Machine) removeOffsetAt(g *group, ti, pi int) {
	t := g.offsets[ti]
	t.partitions = slices.Delete(t.partitions, pi, pi+1)
	m.offsets--
	if len(t.partitions) == 0 {
		m.names.release(t.name)
		g.offsets = slices.Delete(g.offsets, ti, ti+1)
	}
}

// Kept implements coord.Keeper.
func (m *Machine) Kept(atMost int) []coord.Kept {
	out := make([]coord.Kept, 0, min(m.offsets, atMost))
	for _, id := range m.groupIDs() {
		for _, t := range m.groups[id].offsets {
			for i, s := range t.partitions {
				if len(out) == atMost {
					return out
				}
				out = append(out, coord.Kept{Group: id, Topic: t.name, TopicID: t.at(i).topicID, Partition: s.partition, Offset: s.offset})
			}
		}
	}
	return out
}

// topicNames interns topic names, so that all groups share one string per topic. It also tracks
// whether any group has offsets for a topic.
type topicNames struct {
	byName map[string]*topicName
}

type topicName struct {
	name string
	uses int // number of topicOffsets
}

func (n *topicNames) intern(name string) string {
	t := n.byName[name]
	if t == nil {
		if n.byName == nil {
			n.byName = make(map[string]*topicName)
		}
		t = &topicName{name: strings.Clone(name)}
		n.byName[t.name] = t
	}
	t.uses++
	return t.name
}

func (n *topicNames) release(name string) {
	t := n.byName[name]
	if t.uses--; t.uses == 0 {
		delete(n.byName, name)
	}
}

// find returns the interned name if any group uses it.
func (n *topicNames) find(name []byte) (string, bool) {
	if t := n.byName[string(name)]; t != nil {
		return t.name, true
	}
	return "", false
}

func (n *topicNames) uses(name string) bool { return n.byName[name] != nil }
