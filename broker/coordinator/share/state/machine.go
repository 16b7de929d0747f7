package state

import (
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// CensusPartitions is the name of the share partition count in a Census.
const CensusPartitions = "share-partitions"

// Machine is the share coordinator of one partition. It implements coord.Machine.
type Machine struct {
	// Mixed is set if Kafka's coordinator may take over. As there, a reset then clears the leader epoch, which
	// would otherwise be taken for that of the newest record in the state.
	Mixed bool

	states   map[Key]*stored
	maxBytes int
	// sweep is true if the state of deleted topics may have to be removed.
	sweep bool
}

// New returns a Machine without state.
func New() *Machine { return &Machine{states: map[Key]*stored{}} }

// SetMaxMessageBytes implements coord.Machine.
func (m *Machine) SetMaxMessageBytes(n int) { m.maxBytes = max(n, coord.BatchBytesMin) }

// Writes implements coord.Machine.
func (m *Machine) Writes(req kmsg.Request) bool {
	c, ok := req.(*Call)
	return ok && c.Op.Verb != kmsg.ReadShareGroupStateSummary
}

// Refuse implements coord.Machine.
func (m *Machine) Refuse(req kmsg.Request, code kafka.ErrorCode) kmsg.Response {
	return Refuse(req, code)
}

// Census implements coord.Machine.
func (m *Machine) Census() []coord.Count {
	return []coord.Count{{What: CensusPartitions, N: len(m.states)}}
}

// Handle implements coord.Machine.
func (m *Machine) Handle(t coord.Times, topics coord.Cluster, req coord.Request) coord.Outcome {
	out, reply := coord.Outcome{Barrier: true}, &Reply{Result: Result{Code: kafka.ErrInvalidRequest}}
	out.Replies = []coord.Reply{{Token: req.Token, Response: reply}}
	c, ok := req.Body.(*Call)
	if !ok {
		return out
	}
	op := &c.Op
	old := m.states[op.Key]
	if invariant.Enabled {
		defer m.auditHandle(op, old, topics, &out)
	}
	if reply.Result = validate(op, old, topics); reply.Result.Code != kafka.ErrNone {
		reply.Result.Complete = None
		return out
	}
	var next *stored
	switch op.Verb {
	case kmsg.InitializeShareGroupState:
		next, reply.Result = initialize(old, op)
		if m.Mixed && next != nil && old != nil && next.StateEpoch != old.StateEpoch {
			next.LeaderEpoch = 0
		}
	case kmsg.ReadShareGroupState:
		next, reply.Result = read(old, op)
	case kmsg.WriteShareGroupState:
		next, reply.Result = write(old, op)
	case kmsg.ReadShareGroupStateSummary:
		if reply.Result.Snapshot = (Snapshot{Start: None, Complete: None}); old != nil {
			reply.Result.Snapshot = old.Snapshot
		}
	case kmsg.DeleteShareGroupState:
		// The tombstone is written even if there is no state, so that a replaced coordinator cannot
		// confirm a deletion.
		delete(m.states, op.Key)
		out.Records = []coord.Record{{Key: encodeKey(op.Key)}}
	}
	if next == nil {
		return out
	}
	if old != nil {
		next.snapshotEpoch = (old.snapshotEpoch + 1) & math.MaxInt32
	}
	records := []coord.Record{next.record(op.Key, t.Wall)}
	if coord.BatchSize(records) > m.maxBytes {
		reply.Result = Result{Code: kafka.ErrMessageTooLarge, Message: "the state exceeds max.message.bytes of " + TopicName}
		return out
	}
	m.states[op.Key], out.Records = next, records
	return out
}

func validate(op *Op, old *stored, topics coord.Cluster) Result {
	name, exists := topics.Name(op.Key.Topic)
	switch {
	case op.Key.Group == "" || len(op.Key.Group) > math.MaxInt16:
		return Result{Code: kafka.ErrInvalidGroupID}
	case op.Key.Partition < 0:
		return Result{Code: kafka.ErrInvalidRequest, Message: "The partition id cannot be a negative number."}
	case old == nil && op.Verb == kmsg.ReadShareGroupState:
		return Result{Code: kafka.ErrInvalidRequest, Message: "Read operation on uninitialized share partition not allowed."}
	case old == nil && op.Verb == kmsg.WriteShareGroupState:
		return Result{Code: kafka.ErrInvalidRequest, Message: "Write operation on uninitialized share partition not allowed."}
	case !exists || int(op.Key.Partition) >= topics.Partitions(name):
		return Result{Code: kafka.ErrUnknownTopicOrPartition}
	case op.Start < None || !allValid(op.Batches):
		return Result{Code: kafka.ErrInvalidRequest, Message: "the start offset or a state batch is invalid"}
	}
	return Result{}
}

// initialize replaces the state. The group coordinator uses a new state epoch for each decision, so
// an operation with the current epoch is a repetition, which must not undo later writes.
func initialize(old *stored, op *Op) (*stored, Result) {
	next := &stored{Snapshot: Snapshot{StateEpoch: op.StateEpoch, Start: op.Start, EpochsBelow: op.EpochsBelow}}
	if op.Start == None {
		next.Complete = None
	}
	switch {
	case old == nil:
	case op.StateEpoch != None && op.StateEpoch < old.StateEpoch:
		return nil, Result{Code: kafka.ErrFencedStateEpoch}
	case op.StateEpoch != None && op.StateEpoch == old.StateEpoch:
		next.Snapshot = old.Snapshot
	default:
		next.LeaderEpoch = old.LeaderEpoch
	}
	return next, Result{}
}

// read returns the state and records the reader's leader epoch. The record also confirms that this
// coordinator has not been replaced.
func read(old *stored, op *Op) (*stored, Result) {
	switch {
	case op.LeaderEpoch == None:
		return nil, Result{Snapshot: old.Snapshot}
	case op.LeaderEpoch < old.LeaderEpoch:
		return nil, Result{Code: kafka.ErrFencedLeaderEpoch}
	}
	next := &stored{Snapshot: old.Snapshot}
	next.LeaderEpoch = op.LeaderEpoch
	return next, Result{Snapshot: next.Snapshot}
}

func write(old *stored, op *Op) (*stored, Result) {
	switch {
	case op.LeaderEpoch != None && op.LeaderEpoch < old.LeaderEpoch:
		return nil, Result{Code: kafka.ErrFencedLeaderEpoch}
	case op.StateEpoch != None && op.StateEpoch != old.StateEpoch:
		return nil, Result{Code: kafka.ErrFencedStateEpoch}
	}
	base := old.baseOf(op)
	next := &stored{Snapshot: base.advanced(op.Snapshot)}
	// A write without progress may only repeat the offset of a reset, which can be beyond the end of the log.
	if next.Start > base.Start || len(op.Batches) > 0 {
		next.EpochsBelow = op.LeaderEpoch + 1
		if op.End() >= base.End() { // a delayed write misses the epochs of later records
			next.Epochs = op.Epochs
		}
	}
	return next, Result{}
}

// baseOf returns the state that a write advances. A leader can replace the state only until it has
// changed it, so that a delayed repetition does not undo its later writes.
func (s Snapshot) baseOf(write *Op) Snapshot {
	if write.Replaces && s.EpochsBelow <= write.LeaderEpoch {
		s.Start, s.Batches = None, nil
	}
	return s
}

// advanced returns s with the changes of a write.
func (s Snapshot) advanced(by Snapshot) Snapshot {
	if by.Start > s.Start || by.Start == s.Start && by.Complete > s.Complete {
		s.Start, s.Complete = by.Start, by.Complete
	}
	s.Batches = merge(s.Batches, normalize(by.Batches), max(s.Start, 0))
	return s
}

// Replay implements coord.Machine.
func (m *Machine) Replay(rec coord.Record, _ int64) error {
	e, err := Decode(rec)
	switch old := m.states[e.Key]; {
	case err != nil:
		return err
	case e.Tombstone:
		delete(m.states, e.Key)
	case e.Update && old != nil:
		old.Snapshot = old.advanced(e.Snapshot)
		old.LeaderEpoch = max(old.LeaderEpoch, e.LeaderEpoch)
		old.EpochsBelow = 0 // Kafka has advanced the state, possibly in a later epoch
		old.Epochs = nil
	case !e.Update:
		e.Batches = normalize(e.Batches)
		m.states[e.Key] = &stored{e.Snapshot, e.SnapshotEpoch}
	}
	return nil
}

// Loaded implements coord.Machine. Topics may have been deleted while there was no coordinator.
func (m *Machine) Loaded(coord.Times, coord.Cluster) { m.sweep = true }

// Deleted implements coord.Machine.
func (m *Machine) Deleted([]metaimage.TopicRef) { m.sweep = true }

// Deadline implements coord.Machine.
func (m *Machine) Deadline() (clock.Mono, bool) { return 0, m.sweep }

// Tick implements coord.Machine. It removes one batch of the state of deleted topics.
func (m *Machine) Tick(_ coord.Times, topics coord.Cluster) (out coord.Outcome) {
	if !m.sweep {
		return out
	}
	if invariant.Enabled {
		defer m.auditTick(maps.Clone(m.states), topics, &out)
	}
	var deleted []Key
	for k := range m.states { //det:ok sorted below
		if _, exists := topics.Name(k.Topic); !exists {
			deleted = append(deleted, k)
		}
	}
	slices.SortFunc(deleted, Key.Compare)
	size := coord.BatchSize(nil)
	for i, k := range deleted {
		tombstone := coord.Record{Key: encodeKey(k)}
		if size += coord.RecordSize(i, tombstone); size > m.maxBytes {
			return out
		}
		delete(m.states, k)
		out.Records = append(out.Records, tombstone)
	}
	m.sweep = false
	return out
}
