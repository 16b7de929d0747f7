package classic

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// recordType is the key version of a classic group's record.
const recordType = 2

// The coordinator writes valueVersion, as Kafka 4.4 does, and reads up to valueVersionMax.
const (
	valueVersion    = 3
	valueVersionMax = 4
)

// Record returns the record of the group's current generation, members and assignments.
func (g *Group) Record() coord.Record {
	value := kmsg.GroupMetadataValue{
		Version:      valueVersion,
		ProtocolType: g.protocolType, Protocol: g.protocol,
		Generation:            g.generation,
		CurrentStateTimestamp: g.stateSince,
		Members:               make([]kmsg.GroupMetadataValueMember, len(g.members)),
	}
	if g.leader != "" {
		value.Leader = &g.leader
	}
	for i, mb := range g.members {
		value.Members[i] = kmsg.GroupMetadataValueMember{
			MemberID: mb.id, InstanceID: mb.instanceID,
			ClientID: mb.clientID, ClientHost: mb.clientHost,
			RebalanceTimeoutMillis: mb.rebalanceTimeout, SessionTimeoutMillis: mb.sessionTimeout,
			Subscription: mb.metadata(*g.protocol), Assignment: mb.assignment,
		}
	}
	return coord.Record{Key: codec.Key(recordType, g.id), Value: value.AppendTo(nil)}
}

// emptyGroupRecord returns the record of a newly created group.
func emptyGroupRecord(g *Group) coord.Record {
	value := kmsg.GroupMetadataValue{Version: valueVersion, CurrentStateTimestamp: g.stateSince}
	return coord.Record{Key: codec.Key(recordType, g.id), Value: value.AppendTo(nil)}
}

// Replay implements core.Type.
func (m *Type) Replay(keyType int16, key, value []byte) (bool, error) {
	if keyType != recordType {
		return false, nil
	}
	var id string
	if err := codec.ParseKey(key, &id); err != nil {
		return true, err
	}
	if value == nil {
		if m.find(id) != nil {
			m.Groups.Remove(id)
		}
		return true, nil
	}
	v, err := decodeGroupValue(value)
	if err != nil {
		return true, err
	}
	if dup := duplicateMember(v.Members); dup != "" {
		return true, fmt.Errorf("group %q has a duplicate member or instance ID %q", id, dup)
	}
	m.loadGroup(m.Create(id, v.CurrentStateTimestamp), v)
	return true, nil
}

// decodeGroupValue decodes group metadata of any supported version.
func decodeGroupValue(b []byte) (*kmsg.GroupMetadataValue, error) {
	if len(b) < 2 {
		return nil, fmt.Errorf("group: %w", kafka.ErrShort)
	}
	version := int16(binary.BigEndian.Uint16(b))
	if version < 0 || version > valueVersionMax {
		return nil, fmt.Errorf("group: %w %d", codec.ErrVersion, version)
	}
	value := kmsg.NewGroupMetadataValue()
	if err := value.ReadFrom(b); err != nil {
		return nil, fmt.Errorf("group version %d: %w", version, err)
	}
	if len(value.Members) > 0 && value.Protocol == nil {
		return nil, fmt.Errorf("group version %d has %d members, but no protocol", version, len(value.Members))
	}
	return &value, nil
}

// loadGroup initializes a newly created group from its record.
func (m *Type) loadGroup(g *Group, v *kmsg.GroupMetadataValue) {
	g.generation, g.protocolType, g.protocol = v.Generation, v.ProtocolType, v.Protocol
	if v.Leader != nil {
		g.leader = *v.Leader
	}
	for i := range v.Members {
		from := &v.Members[i]
		mb := &member{
			id: from.MemberID, clientID: from.ClientID, clientHost: from.ClientHost,
			instanceID:     from.InstanceID,
			sessionTimeout: from.SessionTimeoutMillis, rebalanceTimeout: from.RebalanceTimeoutMillis,
			protocols:  []protocol{{*v.Protocol, bytes.Clone(from.Subscription)}},
			assignment: bytes.Clone(from.Assignment),
		}
		if mb.rebalanceTimeout < 0 {
			mb.rebalanceTimeout = mb.sessionTimeout
		}
		mb.session = g.m.sessionTimer(g, mb.id)
		g.add(mb, v.ProtocolType)
	}
	if g.byID[g.leader] == nil {
		g.leader = ""
		if len(g.members) > 0 {
			g.leader = g.members[0].id
		}
	}
	if len(g.members) > 0 {
		m.GroupsIn[Empty]--
		m.GroupsIn[Stable]++
		g.state = Stable
	}
	g.subscribed = g.subscribedTopics()
}

// duplicateMember returns a member ID or instance ID that appears twice, or "".
func duplicateMember(members []kmsg.GroupMetadataValueMember) string {
	ids, instances := make(map[string]struct{}, len(members)), make(map[string]struct{})
	for i := range members {
		if _, dup := ids[members[i].MemberID]; dup {
			return members[i].MemberID
		}
		ids[members[i].MemberID] = struct{}{}
		if instance := members[i].InstanceID; instance != nil {
			if _, dup := instances[*instance]; dup {
				return *instance
			}
			instances[*instance] = struct{}{}
		}
	}
	return ""
}
