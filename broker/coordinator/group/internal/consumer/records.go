package consumer

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/modern"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Record types, with the names of Kafka's schemas.
const (
	recordEpoch        = 3  // ConsumerGroupMetadata
	recordTopics       = 4  // ConsumerGroupPartitionMetadata, which only Kafka 4.0 writes
	recordProfile      = 5  // ConsumerGroupMemberMetadata
	recordTarget       = 6  // ConsumerGroupTargetAssignmentMetadata
	recordTargetMember = 7  // ConsumerGroupTargetAssignmentMember
	recordProgress     = 8  // ConsumerGroupCurrentMemberAssignment
	recordPattern      = 16 // ConsumerGroupRegularExpression
)

func targetFormat() modern.TargetFormat[modern.Assignment] {
	return modern.PartitionTarget(recordTarget, recordTargetMember)
}

func epochRecord(g *Group) coord.Record {
	w := codec.NewWriter(0)
	w.Int32(g.epoch)
	w.End(codec.Int64Tag(0, g.hash))
	return coord.Record{Key: codec.Key(recordEpoch, g.id), Value: w.B}
}

func profileRecord(group, member string, p *profile) coord.Record {
	w := codec.NewWriter(0)
	w.NullableString(p.instanceID)
	w.NullableString(p.rack)
	w.String(p.clientID)
	w.String(p.clientHost)
	w.Strings(p.topics)
	w.String(p.regex)
	w.Int32(p.rebalanceTimeout)
	w.NullableString(p.assignor)
	var tag codec.Writer
	if p.classic != nil {
		tag.Int8(1) // not null
		tag.Int32(p.classic.sessionTimeout)
		tag.Length(len(p.classic.protocols))
		for _, protocol := range p.classic.protocols {
			tag.String(protocol.Name)
			tag.Bytes(protocol.Metadata)
			tag.End()
		}
		tag.End()
	}
	w.End(codec.Tag{Value: tag.B})
	return coord.Record{Key: codec.Key(recordProfile, group, member), Value: w.B}
}

func readProfile(r *codec.Reader) profile {
	p := profile{
		instanceID: r.NullableString(), rack: r.NullableString(), clientID: r.Text(), clientHost: r.Text(),
		topics: sortedSet(r.Strings()), regex: text(r.NullableString()), rebalanceTimeout: r.Int32(), assignor: r.NullableString(),
	}
	r.End(func(number uint64, r *codec.Reader) {
		if number != 0 || r.Int8() <= 0 {
			return
		}
		p.classic = &classicProfile{sessionTimeout: r.Int32()}
		for n := r.Length(); n > 0 && !r.Bad(); n-- {
			p.classic.protocols = append(p.classic.protocols, kmsg.JoinGroupRequestProtocol{Name: r.Text(), Metadata: r.Bytes()})
			r.End(nil)
		}
		if r.End(nil); len(p.classic.protocols) == 0 {
			r.Fail(errors.New("a classic member has no protocol"))
		}
	})
	if len(p.regex) > core.StringMax {
		r.Fail(errors.New("the regular expression is too long"))
	}
	return p
}

func progressRecord(group string, mb *member) coord.Record {
	w := codec.NewWriter(0)
	w.Int32(mb.epoch)
	w.Int32(mb.previousEpoch)
	w.Int8(int8(mb.phase))
	mb.assigned.write(w)
	mb.revoking.write(w)
	w.End()
	return coord.Record{Key: codec.Key(recordProgress, group, mb.id), Value: w.B}
}

// progressBytesMax returns an upper bound for the size of a's partitions in a progress record, in
// which each topic can appear twice.
func progressBytesMax(a modern.Assignment) int { return 8*len(a) + 2*32*len(a.Topics()) }

func (o owned) write(w *codec.Writer) {
	topics := o.partitions().Topics()
	w.Length(len(topics))
	for _, t := range topics {
		w.UUID(t.ID)
		w.Int32s(t.Partitions)
		var epochs codec.Writer
		epochs.Length(len(t.Partitions))
		for _, g := range o[:len(t.Partitions)] {
			epochs.Int32(g.epoch)
		}
		o = o[len(t.Partitions):]
		w.End(codec.Tag{Value: epochs.B})
	}
}

func readProgress(r *codec.Reader) progress {
	p := progress{epoch: r.Int32(), previousEpoch: r.Int32(), phase: phase(r.Int8())}
	p.assigned = readOwned(r, max(p.epoch, 0))
	p.revoking = readOwned(r, max(p.epoch, 0))
	r.End(nil)
	return p
}

// readOwned decodes a set of grants. Partitions without a stored epoch get the given epoch.
func readOwned(r *codec.Reader, epoch int32) (out owned) {
	for n := r.Length(); n > 0 && !r.Bad(); n-- {
		id, indexes := r.UUID(), r.Int32s()
		var epochs []int32
		r.End(func(number uint64, r *codec.Reader) {
			if number == 0 {
				epochs = r.Int32s()
			}
		})
		for i, index := range indexes {
			g := grant{modern.Partition{Topic: id, Index: index}, epoch}
			if len(epochs) == len(indexes) {
				g.epoch = epochs[i]
			}
			out = append(out, g)
		}
	}
	return union(out, nil)
}

func patternRecord(group string, p *pattern, now int64) coord.Record {
	w := codec.NewWriter(0)
	w.Strings(p.topics)
	w.Int64(0) // the metadata version; 0 makes Kafka resolve the expression again
	w.Int64(now)
	w.End()
	return coord.Record{Key: codec.Key(recordPattern, group, p.regex), Value: w.B}
}

// memberTombstones returns the records that remove a member.
func memberTombstones(group, member string) []coord.Record {
	return []coord.Record{
		{Key: codec.Key(recordProgress, group, member)},
		{Key: codec.Key(recordTargetMember, group, member)},
		{Key: codec.Key(recordProfile, group, member)},
	}
}

// Replay implements core.Type.
func (m *Type) Replay(recordType int16, key, value []byte) (bool, error) {
	var id, name string // name is a member ID or a regular expression
	var err error
	switch recordType {
	case recordTarget, recordTargetMember:
		return true, targetFormat().Replay(recordType, key, value, m.replayedTarget)
	case recordEpoch, recordTopics:
		err = codec.ParseKey(key, &id)
	case recordProfile, recordProgress, recordPattern:
		err = codec.ParseKey(key, &id, &name)
	default:
		return false, nil
	}
	if err != nil {
		return true, err
	}
	if value == nil {
		if g := m.find(id); g != nil {
			g.replayTombstone(recordType, name)
		}
		return true, nil
	}
	r := codec.NewReader(value, 0)
	apply := readValue(recordType, name, r)
	if r.Bad() {
		return true, fmt.Errorf("record of type %d of consumer group %q: %w", recordType, id, r.Err())
	}
	apply(m.replayedGroup(id))
	return true, nil
}

// readValue decodes a value and returns the function that applies it.
func readValue(recordType int16, name string, r *codec.Reader) func(*Group) {
	switch recordType {
	case recordEpoch:
		epoch, hash := r.Int32(), r.EndInt64(0)
		return func(g *Group) { g.epoch, g.hash = epoch, hash }
	case recordProfile:
		p := readProfile(r)
		return func(g *Group) { g.replayedMember(name).profile = p }
	case recordProgress:
		p := readProgress(r)
		return func(g *Group) { g.replayedMember(name).progress = p }
	case recordPattern:
		topics := sortedSet(r.Strings())
		if name == "" {
			r.Fail(errors.New("the regular expression is empty"))
		}
		return func(g *Group) { g.patterns[name] = &pattern{regex: name, resolved: true, topics: topics} }
	}
	return func(g *Group) { g.hasTopicsRecord = true }
}

func (g *Group) replayTombstone(recordType int16, name string) {
	switch recordType {
	case recordEpoch:
		g.m.Groups.Remove(g.id)
	case recordTopics:
		g.hasTopicsRecord = false
	case recordProfile:
		delete(g.members, name)
	case recordProgress:
		if mb := g.members[name]; mb != nil {
			mb.progress = progress{epoch: modern.EpochLeave, previousEpoch: -1}
		}
	case recordPattern:
		delete(g.patterns, name)
	}
}

// replayedGroup returns the consumer group with the given ID, which it creates if necessary.
func (m *Type) replayedGroup(id string) *Group {
	g := m.find(id)
	if g == nil {
		g = m.newGroup(id)
		g.register()
	}
	return g
}

func (m *Type) replayedTarget(id string, create bool) *modern.Target[modern.Assignment] {
	if !create && m.find(id) == nil {
		return nil
	}
	return &m.replayedGroup(id).target
}

func (g *Group) replayedMember(id string) *member {
	if g.members[id] == nil {
		g.members[id] = g.newMember(id)
	}
	return g.members[id]
}
