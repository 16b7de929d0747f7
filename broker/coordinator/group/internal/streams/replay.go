package streams

import (
	"fmt"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams/task"
)

// Replay implements core.Type. Loaded builds the indexes afterwards.
func (t *Type) Replay(recordType int16, key, value []byte) (known bool, err error) {
	var groupID, memberID string
	switch recordType {
	case typeMetadata, typeTopology:
		err = codec.ParseKey(key, &groupID)
	case typeMember, typeAssignment:
		err = codec.ParseKey(key, &groupID, &memberID)
	case typeTargetMetadata, typeTargetMember:
		return true, targetFormat().Replay(recordType, key, value, func(id string, create bool) *modern.Target[task.Assignment] {
			if !create && t.groups[id] == nil {
				return nil
			}
			return &t.replayed(id).target
		})
	default:
		return false, nil
	}
	switch {
	case err != nil:
		return true, err
	case value != nil:
		return true, t.replayValue(recordType, groupID, memberID, codec.NewReader(value, 0))
	case t.groups[groupID] != nil:
		t.groups[groupID].replayTombstone(recordType, memberID)
	}
	return true, nil
}

// replayed returns the streams group with the given ID and creates it if necessary.
func (t *Type) replayed(id string) *group {
	if t.groups[id] == nil {
		t.add(t.newGroup(id))
	}
	return t.groups[id]
}

func (t *Type) replayValue(recordType int16, groupID, memberID string, r *codec.Reader) error {
	member := func() *member {
		g := t.replayed(groupID)
		if g.members[memberID] == nil {
			g.members[memberID] = g.newMember(memberID)
		}
		return g.members[memberID]
	}
	switch recordType {
	case typeMetadata:
		if v := readMetadata(r); !r.Bad() {
			t.replayed(groupID).groupMetadata = v
		}
	case typeTopology:
		if v, description := readTopology(r); !r.Bad() {
			g := t.replayed(groupID)
			g.topology, g.description = v, description
		}
	case typeMember:
		if v := readMember(r); !r.Bad() {
			member().memberMetadata = v
		}
	case typeAssignment:
		if v := readAssignment(r); !r.Bad() {
			member().memberAssignment = v
		}
	}
	if r.Bad() {
		return fmt.Errorf("record type %d of streams group %q: %w", recordType, groupID, r.Err())
	}
	return nil
}

func (g *group) replayTombstone(recordType int16, memberID string) {
	switch m := g.members[memberID]; {
	case recordType == typeMetadata:
		g.Groups.Remove(g.id)
	case recordType == typeTopology:
		g.topology, g.description = nil, nil
	case recordType == typeMember:
		delete(g.members, memberID)
	case m != nil:
		m.memberAssignment = memberAssignment{state: memberStable}
	}
}
