package group

import (
	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/coordinator/group/internal/consumer"
	"github.com/moldau/moldau/broker/coordinator/group/internal/core"
	"github.com/moldau/moldau/broker/coordinator/group/internal/share"
	"github.com/moldau/moldau/broker/coordinator/group/internal/streams"
)

// kinds returns the group types. The coordinator offers a request to them in this order. Classic is
// last, because it responds to every request of the classic protocol.
func kinds() []core.Kind[*Machine] {
	return []core.Kind[*Machine]{
		{New: func(s *core.Step, _ *Machine) core.Type { return streams.New(s) }, Reject: streams.Reject, ReadOnly: streams.ReadOnly},
		{New: func(s *core.Step, m *Machine) core.Type { return consumer.New(s, m.classic) }, Reject: consumer.Reject, ReadOnly: consumer.ReadOnly},
		{New: func(s *core.Step, m *Machine) core.Type { return share.New(s, m.cfg.NodeID) }, Reject: share.Reject, ReadOnly: share.ReadOnly},
		{New: func(_ *core.Step, m *Machine) core.Type { return m.classic }, Reject: classic.Reject, ReadOnly: classic.ReadOnly},
	}
}

// State is the lifecycle state of a classic group. The names match Kafka's.
type State uint8

const (
	// Empty means that the group has no members. It may have offsets.
	Empty = State(classic.Empty)
	// PreparingRebalance means that the coordinator is waiting for the members to rejoin.
	PreparingRebalance = State(classic.PreparingRebalance)
	// CompletingRebalance means that a generation has started and the coordinator is waiting for
	// the leader's assignment.
	CompletingRebalance = State(classic.CompletingRebalance)
	// Stable means that the generation has its assignment.
	Stable = State(classic.Stable)
	// Dead means that the group was deleted.
	Dead = State(classic.Dead)
)

func (s State) String() string { return classic.State(s).String() }
