package group

import (
	"slices"

	"github.com/moldau/moldau/broker/partition/coord"
)

// identifyJob runs after a load. It adds topic IDs to the offsets that lack one, which Kafka and earlier
// versions have written. Such an offset would apply to a new topic with the same name, if the topic were
// deleted while no coordinator is active.
type identifyJob struct{ ids []string }

// unidentifiedGroups returns the groups that have an offset without a topic ID.
func (m *Machine) unidentifiedGroups() []string {
	return slices.DeleteFunc(m.groupIDs(), func(id string) bool {
		for _, t := range m.groups[id].offsets {
			for i := range t.partitions {
				if t.at(i).topicID.IsZero() {
					return false
				}
			}
		}
		return true
	})
}

func (j *identifyJob) step(m *Machine) bool {
	for ; len(j.ids) > 0; j.ids = j.ids[1:] {
		if g := m.groups[j.ids[0]]; g != nil && !m.identify(g) {
			return false
		}
	}
	return true
}

// identify rewrites a group's offsets without a topic ID, or removes them if their topic is gone. It returns
// false if the outcome is full. It skips a partition with a pending offset, which a new record would discard.
func (m *Machine) identify(g *group) bool {
	for ti := len(g.offsets) - 1; ti >= 0; ti-- {
		t := g.offsets[ti]
		id, exists := m.step.Cluster.ID(t.name)
		for pi := len(t.partitions) - 1; pi >= 0; pi-- {
			c, partition := t.at(pi), t.partitions[pi].partition
			if !c.topicID.IsZero() || !g.stable(t.name, partition) {
				continue
			}
			if !exists {
				if !m.dropOffset(g, ti, pi) {
					return false
				}
				continue
			}
			c.topicID = id
			record := coord.Record{Key: appendOffsetKey(nil, g.id, t.name, partition), Value: appendOffsetValue(nil, c)}
			if !m.step.HasRoom(m.step.SizeOf(record)) {
				return false
			}
			m.step.Record(record)
			m.setOffset(g, t.name, partition, c)
		}
	}
	return true
}
