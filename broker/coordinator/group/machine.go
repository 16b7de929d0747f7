package group

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// timersPerTickMax is the maximum number of timers that one Tick fires.
const timersPerTickMax = 1000

// Machine is the group coordinator of one partition of __consumer_offsets. Create it with New. It
// implements coord.Machine.
type Machine struct {
	cfg     Config
	step    *core.Step
	kinds   []core.Kind[*Machine]
	types   []core.Type // in the order of kinds
	classic *classic.Type

	groups map[string]*group
	names  topicNames
	sweep  core.Timer

	txnGroups    map[int64][]string // for each producer, the groups in which it has pending offsets
	txnOffsetSeq uint64             // sequence number of the latest pending offset
	txn          *coord.Producer    // the transaction of the offsets being stored, or nil

	offsets    int    // number of committed offsets
	unknown    uint64 // records of unsupported types found during the load
	unreadable uint64 // records that could not be decoded

	audit *auditor // nil outside the simulator
}

var (
	_ coord.Machine = (*Machine)(nil)
	_ coord.Watcher = (*Machine)(nil)
	_ coord.Sender  = (*Machine)(nil)
)

// New returns the coordinator of an empty partition.
func New(cfg Config) (*Machine, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("group coordinator: %w", err)
	}
	m := &Machine{cfg: cfg, groups: make(map[string]*group), kinds: kinds()}
	m.step = &core.Step{Groups: directory{m}, Compression: cfg.Compression}
	m.classic = classic.New(m.step, cfg.classic())
	for _, k := range m.kinds {
		m.types = append(m.types, k.New(m.step, m))
	}
	m.sweep.Fire = func() {
		m.queue(&sweepJob{ids: m.groupIDs()})
		m.step.After(&m.sweep, m.cfg.OffsetsRetentionCheckInterval)
	}
	return m, nil
}

// SetMaxMessageBytes implements coord.Machine.
func (m *Machine) SetMaxMessageBytes(n int) { m.step.MaxMessageBytes = n }

// Counts holds statistics about the coordinator's state.
type Counts struct {
	// Groups is the number of classic groups in each State.
	Groups [classic.States]int
	// Offsets is the number of committed offsets.
	Offsets int
	// UnknownRecords is the number of records of unknown types that the load skipped.
	// UnreadableRecords is the number of records that it skipped because of an error.
	UnknownRecords, UnreadableRecords uint64
}

// Counts returns statistics about the coordinator's state.
func (m *Machine) Counts() Counts {
	return Counts{Groups: m.classic.GroupsIn, Offsets: m.offsets, UnknownRecords: m.unknown, UnreadableRecords: m.unreadable}
}

// CensusOffsets is the name of the committed offset count in a Census. The counts of classic groups
// are named after their State. The counts of other groups are named TYPE/STATE, such as
// "consumer/Stable".
const CensusOffsets = "offsets"

// Census implements coord.Machine.
func (m *Machine) Census() (out []coord.Count) {
	for _, t := range m.types {
		out = append(out, t.Census()...)
	}
	return append(out, coord.Count{What: CensusOffsets, N: m.offsets})
}

// Handle implements coord.Machine. Passing a request of an unrelated API is a caller error, and the
// response is UNSUPPORTED_VERSION.
func (m *Machine) Handle(t coord.Times, topics coord.Cluster, req coord.Request) coord.Outcome {
	m.step.Begin(t, topics)
	if invariant.Enabled {
		m.auditStep(&req)
	}
	for _, typ := range m.types {
		if typ.Handle(&req) {
			return m.step.End()
		}
	}
	switch r := req.Body.(type) {
	case *kmsg.OffsetCommitRequest:
		m.handleCommit(&req, r)
	case *kmsg.TxnOffsetCommitRequest:
		m.handleTxnCommit(&req, r)
	case *kmsg.WriteTxnMarkersRequest:
		m.handleMarker(&req)
	case *kmsg.OffsetFetchRequest:
		m.handleFetch(&req, r)
	case *kmsg.OffsetDeleteRequest:
		m.handleOffsetDelete(&req, r)
	case *kmsg.ListGroupsRequest:
		m.handleList(&req, r)
	case *kmsg.DeleteGroupsRequest:
		m.handleDelete(&req, r)
	default:
		m.step.Reply(&req, m.Refuse(req.Body, kafka.ErrUnsupportedVersion))
	}
	return m.step.End()
}

// Writes implements coord.Machine.
func (m *Machine) Writes(req kmsg.Request) bool {
	switch req.(type) {
	case *kmsg.OffsetFetchRequest, *kmsg.ListGroupsRequest:
		return false
	}
	return !slices.ContainsFunc(m.kinds, func(k core.Kind[*Machine]) bool { return k.ReadOnly(req) })
}

// Answered implements coord.Sender.
func (m *Machine) Answered(t coord.Times, topics coord.Cluster, id uint64, resp kmsg.Response) coord.Outcome {
	m.step.Begin(t, topics)
	if invariant.Enabled {
		m.auditStep(nil)
	}
	m.step.Received(id, resp)
	return m.step.End()
}

// Changed implements coord.Watcher.
func (m *Machine) Changed(topics []string) {
	if invariant.Enabled {
		m.auditChanged(topics)
	}
	for _, t := range m.types {
		t.TopicsChanged(topics)
	}
}

// Deleted schedules the removal of the offsets of deleted topics.
func (m *Machine) Deleted(deleted []metaimage.TopicRef) {
	if invariant.Enabled {
		m.auditor().deleted = append(m.auditor().deleted, deleted...)
	}
	names := make([]string, len(deleted))
	for i, topic := range deleted {
		names[i] = topic.Name
		if m.names.uses(topic.Name) || len(m.txnGroups) > 0 {
			m.queue(&topicJob{topic: topic})
		}
	}
	m.Changed(names)
}

// Loaded starts a new session for every member.
func (m *Machine) Loaded(t coord.Times, topics coord.Cluster) {
	m.step.Begin(t, topics)
	if invariant.Enabled {
		m.step.Audit = m.auditLoaded
	}
	for _, id := range m.groupIDs() {
		m.groups[id].Loaded()
	}
	if ids := m.unidentifiedGroups(); len(ids) > 0 {
		m.queue(&identifyJob{ids})
	}
	m.step.After(&m.sweep, m.cfg.OffsetsRetentionCheckInterval)
	m.step.End()
}

// Tick fires the timers that are due and continues the jobs that did not fit into earlier outcomes.
func (m *Machine) Tick(t coord.Times, topics coord.Cluster) coord.Outcome {
	m.step.Begin(t, topics)
	if invariant.Enabled {
		m.auditTick()
	}
	for n := 0; n < bound.Of("group.timers", timersPerTickMax, 1, 2) && m.step.HasRoom(m.step.BatchBytes()/2); n++ {
		due := m.step.Timers.Due(t.Mono)
		if due == nil {
			break
		}
		m.step.Checkpoint()
		due.Fire()
	}
	m.step.RunJobs()
	return m.step.End()
}

// Deadline returns the time of the next timer, or the current time if jobs remain.
func (m *Machine) Deadline() (clock.Mono, bool) {
	if m.step.HasJobs() {
		return m.step.Now.Mono, true
	}
	return m.step.Timers.First()
}
