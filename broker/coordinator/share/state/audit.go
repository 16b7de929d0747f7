package state

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/internal/base/invariant"
)

// This file checks the coordinator against KIP-932 and the invariants of the package. Only the simulator
// runs the audits.

func (s *Snapshot) equal(o *Snapshot) bool {
	return s.StateEpoch == o.StateEpoch && s.LeaderEpoch == o.LeaderEpoch && s.Start == o.Start && s.Complete == o.Complete && slices.Equal(s.Batches, o.Batches)
}

// expectedCode returns the result that an operation must have.
func expectedCode(op *Op, old *stored, topics coord.Cluster) kafka.ErrorCode {
	name, _ := topics.Name(op.Key.Topic)
	byLeader := op.Verb == kmsg.ReadShareGroupState || op.Verb == kmsg.WriteShareGroupState
	malformed := slices.ContainsFunc(op.Batches, func(b Batch) bool {
		return b.First < 0 || b.Last < b.First || b.Last >= 1<<62 || b.State < Available || b.State > Archived
	})
	switch {
	case op.Key.Group == "":
		return kafka.ErrInvalidGroupID
	case op.Key.Partition < 0, byLeader && old == nil:
		return kafka.ErrInvalidRequest
	case int(op.Key.Partition) >= topics.Partitions(name):
		return kafka.ErrUnknownTopicOrPartition
	case malformed, op.Start < None:
		return kafka.ErrInvalidRequest
	case byLeader && op.LeaderEpoch != None && op.LeaderEpoch < old.LeaderEpoch:
		return kafka.ErrFencedLeaderEpoch
	case old == nil, op.StateEpoch == None:
	case op.Verb == kmsg.WriteShareGroupState && op.StateEpoch != old.StateEpoch, op.Verb == kmsg.InitializeShareGroupState && op.StateEpoch < old.StateEpoch:
		return kafka.ErrFencedStateEpoch
	}
	return kafka.ErrNone
}

// auditHandle checks the result of an operation, the new state and its record. old is the earlier state.
func (m *Machine) auditHandle(op *Op, old *stored, topics coord.Cluster, out *coord.Outcome) {
	result, is := out.Replies[0].Response.(*Reply).Result, m.states[op.Key]
	code := expectedCode(op, old, topics)
	tooLarge := result.Code == kafka.ErrMessageTooLarge && old != nil && 115+EpochsKept*epochBytes+len(op.Key.Group)+2*batchBytesMin*(len(old.Batches)+2*len(op.Batches)) > m.maxBytes
	invariant.Check(result.Code == code || tooLarge, "share state: %+v on %+v has the result %d instead of %d", op, old, result.Code, code)
	reads := op.Verb == kmsg.ReadShareGroupStateSummary || op.Verb == kmsg.ReadShareGroupState
	if reads && result.Code == kafka.ErrNone {
		want := cmp.Or(is, &stored{Snapshot: Snapshot{Start: None, Complete: None}})
		invariant.Check(result.equal(&want.Snapshot), "share state: a read returns %+v instead of %+v", result, want)
	}
	if result.Code != kafka.ErrNone || op.Verb == kmsg.ReadShareGroupStateSummary || reads && op.LeaderEpoch == None {
		invariant.Expect(is == old && len(out.Records) == 0, "share state: a query or a rejected operation has changed the state")
		return
	}
	invariant.Expect(len(out.Records) == 1 && out.Barrier && m.Writes(&Call{Op: *op}), "share state: a change is confirmed without a record")
	auditReplay(op.Key, old, is, out.Records[0])
	invariant.Expect((is == nil) == (op.Verb == kmsg.DeleteShareGroupState), "share state: only a deletion removes the state")
	if is == nil {
		return
	}
	invariant.Expect(old == nil || is.snapshotEpoch == old.snapshotEpoch+1, "share state: the snapshot epoch has not advanced")
	if op.Replaces {
		old = &stored{Snapshot: old.baseOf(op)}
	}
	want := expectedState(op, old)
	if op.Verb == kmsg.WriteShareGroupState {
		auditMerge(slices.Concat(old.Batches, op.Batches), &is.Snapshot)
		want.Batches = is.Batches
	}
	invariant.Check(is.equal(&want), "share state: %+v has changed %+v to %+v instead of %+v", op, old, is, want)
}

// expectedState returns the state after a successful operation, except for the batches of a write.
func expectedState(op *Op, old *stored) (s Snapshot) {
	if old != nil {
		s = old.Snapshot
	}
	switch {
	case op.Verb == kmsg.ReadShareGroupState:
		s.LeaderEpoch = op.LeaderEpoch
	case op.Verb == kmsg.WriteShareGroupState && op.Start == s.Start:
		s.Complete = max(s.Complete, op.Complete)
	case op.Verb == kmsg.WriteShareGroupState && op.Start > s.Start:
		s.Start, s.Complete = op.Start, op.Complete
	case op.Verb == kmsg.InitializeShareGroupState && (old == nil || op.StateEpoch == None || op.StateEpoch > old.StateEpoch):
		s = Snapshot{StateEpoch: op.StateEpoch, LeaderEpoch: s.LeaderEpoch, Start: op.Start, Complete: int32(min(op.Start, 0))}
	}
	return s
}

// mostAdvanced returns the rank, the delivery count and the due time of the most advanced state that the
// batches have for an offset. It returns zeros if no batch contains the offset.
func mostAdvanced(list []Batch, offset int64) (best [3]int64) {
	for _, b := range list {
		if b.First > offset || b.Last < offset {
			continue
		}
		rank := 2 + slices.Index([]Delivery{Archiving, Archived, Acknowledged}, b.State)
		if one := [3]int64{int64(rank), int64(b.Count), b.DueMs}; slices.Compare(one[:], best[:]) > 0 {
			best = one
		}
	}
	return best
}

// auditMerge checks that each offset has the most advanced of its written states.
func auditMerge(written []Batch, s *Snapshot) {
	offsets := []int64{max(s.Start, 0)}
	for i, b := range s.Batches {
		ok := b.First >= s.Start && b.First <= b.Last
		if i > 0 {
			p := s.Batches[i-1]
			ok = ok && p.Last < b.First && mostAdvanced(s.Batches[i-1:i], b.First-1) != mostAdvanced(s.Batches[i:i+1], b.First)
		}
		invariant.Expect(ok, "share state: the batches are not sorted, disjoint and combined")
	}
	for _, b := range slices.Concat(written, s.Batches) {
		offsets = append(offsets, b.First, b.Last+1)
	}
	slices.Sort(offsets)
	for _, offset := range slices.Compact(offsets) {
		if offset >= s.Start && mostAdvanced(written, offset) != mostAdvanced(s.Batches, offset) {
			invariant.Unreachable("share state: offset %d of %v is merged to %v", offset, written, s.Batches)
		}
	}
}

// auditReplay checks that a record restores the state, both after its predecessor and in a compacted log.
func auditReplay(k Key, old, is *stored, rec coord.Record) {
	for _, before := range [...]*stored{nil, old} {
		m := New()
		if before != nil {
			m.states[k] = new(*before)
		}
		err := m.Replay(rec, 0)
		got := m.states[k]
		if err != nil || is == nil && len(m.states) > 0 || is != nil && (got == nil || !got.equal(&is.Snapshot) || got.snapshotEpoch != is.snapshotEpoch || got.EpochsBelow != is.EpochsBelow || !slices.Equal(got.Epochs, is.Epochs)) {
			invariant.Unreachable("share state: %+v is loaded as %+v: %v", is, got, err)
		}
	}
}

// auditTick checks that a sweep removes exactly the state of deleted topics, and that it makes progress.
func (m *Machine) auditTick(old map[Key]*stored, topics coord.Cluster, out *coord.Outcome) {
	invariant.Expect(len(old)-len(m.states) == len(out.Records) && (len(out.Records) > 0 || !m.sweep), "share state: the records of a sweep do not match its work")
	for _, rec := range out.Records {
		e, err := Decode(rec)
		_, exists := topics.Name(e.Key.Topic)
		invariant.Expect(err == nil && e.Tombstone && !exists && old[e.Key] != nil && m.states[e.Key] == nil, "share state: a sweep has written a wrong tombstone")
	}
	for k := range m.states { //det:ok only checks
		_, exists := topics.Name(k.Topic)
		invariant.Expect(exists || m.sweep, "share state: a sweep has kept the state of a deleted topic")
	}
}

// AuditWire checks that operations and their results survive the conversion to requests and responses.
func AuditWire(ops []Op, results []Result) {
	req := NewRequest(ops)
	sent, got := Ops(req), Results(NewResponse(req, ops, results))
	invariant.Expect(len(sent) == len(ops), "share state: a request omits operations")
	for i, op := range ops {
		want := results[i]
		switch op.Verb {
		case kmsg.InitializeShareGroupState:
			op.Snapshot = Snapshot{StateEpoch: op.StateEpoch, Start: op.Start}
			want.Snapshot = Snapshot{}
		case kmsg.ReadShareGroupState:
			op.Snapshot = Snapshot{LeaderEpoch: op.LeaderEpoch}
			want.LeaderEpoch, want.Complete = 0, 0
		case kmsg.ReadShareGroupStateSummary:
			op.Snapshot, want.Batches = Snapshot{}, nil
		case kmsg.DeleteShareGroupState:
			op.Snapshot, want.Snapshot = Snapshot{}, Snapshot{}
		default:
			want.Snapshot = Snapshot{}
		}
		invariant.Expect(sent[i].Verb == op.Verb && sent[i].Key == op.Key && sent[i].equal(&op.Snapshot), "share state: a request has changed an operation")
		r, ok := got[op.Key.TopicPartition]
		repeated := slices.ContainsFunc(ops[i+1:], func(o Op) bool { return o.Key == op.Key })
		invariant.Expect(repeated || ok && r.Code == want.Code && r.Message == want.Message && r.equal(&want.Snapshot), "share state: a response has changed a result")
	}
}
