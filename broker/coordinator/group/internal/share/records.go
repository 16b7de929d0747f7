package share

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Record types of share groups in __consumer_offsets.
const (
	recordMember      = 10 // ShareGroupMemberMetadata
	recordEpoch       = 11 // ShareGroupMetadata
	recordTargetEpoch = 12 // ShareGroupTargetAssignmentMetadata
	recordTarget      = 13 // ShareGroupTargetAssignmentMember
	recordAssignment  = 14 // ShareGroupCurrentMemberAssignment
	recordPartitions  = 15 // ShareGroupStatePartitionMetadata
)

func targetFormat() modern.TargetFormat[modern.Assignment] {
	return modern.PartitionTarget(recordTargetEpoch, recordTarget)
}

func (m *member) record(group string) coord.Record {
	w := codec.NewWriter(0)
	w.NullableString(m.rack)
	w.String(m.clientID)
	w.String(m.clientHost)
	w.Strings(m.topics)
	w.End()
	return coord.Record{Key: codec.Key(recordMember, group, m.id), Value: w.B}
}

func (m *member) assignmentRecord(group string) coord.Record {
	w := codec.NewWriter(0)
	w.Int32(m.epoch)
	w.Int32(m.previous)
	w.Int8(0) // a member of a share group is always stable
	m.assigned.Write(w)
	w.End()
	return coord.Record{Key: codec.Key(recordAssignment, group, m.id), Value: w.B}
}

func (g *group) epochRecord() coord.Record {
	w := codec.NewWriter(0)
	w.Int32(g.epoch)
	w.Int64(g.hash)
	w.End()
	return coord.Record{Key: codec.Key(recordEpoch, g.id), Value: w.B}
}

func (p *partitions) record(group string) coord.Record {
	w := codec.NewWriter(0)
	for _, list := range [...]modern.Assignment{p.initializing, p.initialized} {
		topics := list.Topics()
		w.Length(len(topics))
		for _, t := range topics {
			w.UUID(t.ID)
			w.String(p.names[t.ID])
			w.Int32s(t.Partitions)
			w.End()
		}
	}
	deleting := slices.DeleteFunc(p.ids(), func(id kafka.UUID) bool {
		return len(ofTopic(p.initializing, id))+len(ofTopic(p.initialized, id)) > 0
	})
	w.Length(len(deleting))
	for _, id := range deleting {
		w.UUID(id)
		w.String(p.names[id])
		w.End()
	}
	w.End()
	return coord.Record{Key: codec.Key(recordPartitions, group), Value: w.B}
}

func readPartitions(r *codec.Reader) (p partitions) {
	p.names = map[kafka.UUID]string{}
	read := func(indexed bool) modern.Assignment {
		var list []modern.Partition
		for n := r.Length(); n > 0 && !r.Bad(); n-- {
			id := r.UUID()
			if p.names[id] = r.Text(); indexed {
				for _, index := range r.Int32s() {
					list = append(list, modern.Partition{Topic: id, Index: index})
				}
			}
			r.End(nil)
		}
		return modern.NewAssignment(list)
	}
	p.initializing = read(true)
	p.initialized = read(true)
	read(false)
	return p
}

// Replay implements core.Type.
func (t *Type) Replay(recordType int16, key, value []byte) (known bool, err error) {
	switch recordType {
	case recordTargetEpoch, recordTarget:
		return true, targetFormat().Replay(recordType, key, value, func(id string, create bool) *modern.Target[modern.Assignment] {
			if g := t.replayed(id, create); g != nil {
				return &g.target
			}
			return nil
		})
	case recordMember, recordAssignment:
		return true, t.replayMember(recordType, key, value)
	case recordEpoch, recordPartitions:
		return true, t.replayGroup(recordType, key, value)
	}
	return false, nil
}

// replayed returns the group of a record. It creates the group unless the record is a tombstone.
func (t *Type) replayed(id string, create bool) *group {
	if g := t.find(id); g != nil || !create {
		return g
	}
	return t.create(id)
}

func (t *Type) replayGroup(recordType int16, key, value []byte) error {
	var id string
	if err := codec.ParseKey(key, &id); err != nil {
		return err
	}
	var next group
	if value != nil {
		r := codec.NewReader(value, 0)
		if recordType == recordEpoch {
			next.epoch, next.hash = r.Int32(), r.Int64()
		} else {
			next.parts = readPartitions(r)
		}
		if r.End(nil); r.Bad() {
			return fmt.Errorf("share group %q: %w", id, r.Err())
		}
	}
	switch g := t.replayed(id, value != nil); {
	case g == nil:
	case recordType == recordPartitions:
		g.parts = next.parts
	case value == nil:
		t.Groups.Remove(id)
	default:
		g.epoch, g.hash = next.epoch, next.hash
	}
	return nil
}

func (t *Type) replayMember(recordType int16, key, value []byte) error {
	var groupID, id string
	if err := codec.ParseKey(key, &groupID, &id); err != nil {
		return err
	}
	if value == nil {
		if g := t.find(groupID); g != nil && g.members[id] != nil && recordType == recordMember {
			g.remove(g.members[id])
		}
		return nil
	}
	var next member
	r := codec.NewReader(value, 0)
	if recordType == recordMember {
		next.rack, next.clientID, next.clientHost, next.topics = r.NullableString(), r.Text(), r.Text(), r.Strings()
	} else {
		next.epoch, next.previous, _, next.assigned = r.Int32(), r.Int32(), r.Int8(), modern.ReadAssignment(r)
	}
	if r.End(nil); r.Bad() {
		return fmt.Errorf("member %q of share group %q: %w", id, groupID, r.Err())
	}
	g := t.replayed(groupID, true)
	m := g.members[id]
	if m == nil {
		m = g.add(id)
	}
	if recordType == recordMember {
		slices.Sort(next.topics)
		m.rack, m.clientID, m.clientHost, m.topics = next.rack, next.clientID, next.clientHost, slices.Compact(next.topics)
	} else {
		m.epoch, m.previous, m.assigned = next.epoch, next.previous, next.assigned
	}
	return nil
}
