package modern

import (
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/partition/coord"
)

// Target is a group's target assignment. A is the assignment of one member.
//
// A large target is written in several batches, with its epoch in the last batch. After a load, the
// member assignments may therefore be a mixture of two targets, in which a partition can appear
// twice. The epoch is then behind the group epoch, so the next heartbeat computes a new target.
type Target[A any] struct {
	// Epoch is the group epoch for which the target was computed.
	Epoch int32
	// ComputedAt is the wall time in ms of the computation, or 0 if it is unknown.
	ComputedAt int64
	Members    map[string]A
}

// TargetFormat describes the records of one protocol's target assignment.
type TargetFormat[A any] struct {
	// MetadataType and MemberType are the record types.
	MetadataType, MemberType int16
	// Write and Read encode and decode the fields of a member's record, including its tags.
	Write func(A, *codec.Writer)
	Read  func(*codec.Reader) A
	Equal func(a, b A) bool
}

// Due reports whether a new target must be computed. Changes within the assignment interval are
// batched into one computation.
func (t *Target[A]) Due(s *core.Step, groupEpoch int32, interval time.Duration) bool {
	since := s.Now.Wall - t.ComputedAt
	return t.Epoch < groupEpoch && (t.ComputedAt == 0 || since < 0 || since >= interval.Milliseconds())
}

// Install replaces the target and records the differences. The records before it in the outcome
// must be valid without it.
func (t *Target[A]) Install(s *core.Step, f TargetFormat[A], group string, epoch int32, next map[string]A) {
	for _, id := range SortedKeys(t.Members) {
		if _, ok := next[id]; !ok {
			s.Checkpoint()
			s.Record(f.MemberTombstone(group, id))
		}
	}
	for _, id := range SortedKeys(next) {
		if old, ok := t.Members[id]; !ok || !f.Equal(old, next[id]) {
			s.Checkpoint()
			s.Record(f.MemberRecord(group, id, next[id]))
		}
	}
	t.Epoch, t.ComputedAt, t.Members = epoch, s.Now.Wall, next
	s.Checkpoint()
	s.Record(f.MetadataRecord(group, t))
	s.Checkpoint()
}

// Set stores one member's assignment.
func (t *Target[A]) Set(member string, a A) {
	if t.Members == nil {
		t.Members = make(map[string]A)
	}
	t.Members[member] = a
}

// MemberRecord returns the record of one member's target assignment.
func (f TargetFormat[A]) MemberRecord(group, member string, a A) coord.Record {
	w := codec.NewWriter(0)
	f.Write(a, w)
	return coord.Record{Key: codec.Key(f.MemberType, group, member), Value: w.B}
}

// MemberTombstone returns the record that removes one member's target assignment.
func (f TargetFormat[A]) MemberTombstone(group, member string) coord.Record {
	return coord.Record{Key: codec.Key(f.MemberType, group, member)}
}

// MetadataRecord returns the record of the target's epoch.
func (f TargetFormat[A]) MetadataRecord(group string, t *Target[A]) coord.Record {
	w := codec.NewWriter(0)
	w.Int32(t.Epoch)
	w.End(codec.Int64Tag(0, t.ComputedAt))
	return coord.Record{Key: codec.Key(f.MetadataType, group), Value: w.B}
}

// Replay applies a record of type MetadataType or MemberType. find returns the target of a group.
// It creates a missing group if create is set, and returns nil otherwise.
func (f TargetFormat[A]) Replay(recordType int16, key, value []byte, find func(group string, create bool) *Target[A]) error {
	var (
		group, member string
		a             A
		epoch, at     = int32(-1), int64(0)
	)
	parts := []*string{&group, &member}
	if recordType == f.MetadataType {
		parts = parts[:1]
	}
	if err := codec.ParseKey(key, parts...); err != nil {
		return err
	}
	if value != nil {
		r := codec.NewReader(value, 0)
		if recordType == f.MetadataType {
			epoch, at = r.Int32(), r.EndInt64(0)
		} else {
			a = f.Read(r)
		}
		if r.Bad() {
			return fmt.Errorf("target assignment of group %q: %w", group, r.Err())
		}
	}
	switch t := find(group, value != nil); {
	case t == nil:
	case recordType == f.MetadataType:
		t.Epoch, t.ComputedAt = epoch, at
	case value == nil:
		delete(t.Members, member)
	default:
		t.Set(member, a)
	}
	return nil
}
