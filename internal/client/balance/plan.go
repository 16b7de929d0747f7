package balance

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/client/balance/moves"
)

// Goal is a property that a plan tries to establish.
type Goal string

// The hard goals.
const (
	Drain    Goal = "drain"    // drained brokers hold no replicas
	Racks    Goal = "racks"    // the replicas of a partition are spread over the racks as widely as possible
	Capacity Goal = "capacity" // no broker uses more than Options.DiskLimit of its disks
)

// The soft goals.
const (
	Disk       Goal = "disk"        // brokers store equal shares of their capacity
	NetworkIn  Goal = "network-in"  // brokers receive at equal rates
	NetworkOut Goal = "network-out" // brokers send at equal rates
	Replicas   Goal = "replicas"    // brokers hold equal numbers of replicas
	Leaders    Goal = "leaders"     // brokers lead equal numbers of partitions
	Topics     Goal = "topics"      // no broker holds much more than its share of a topic
)

// The other reasons for a move, or for an uneven result.
const (
	Demote   Goal = "demote"   // demoted brokers lead no partitions
	Exchange Goal = "exchange" // the move compensates for another move
	// UnequalRacks means that a rack has too few brokers for an even load.
	UnequalRacks Goal = "unequal-racks"
)

// SoftGoals returns all soft goals.
func SoftGoals() []Goal { return []Goal{Disk, NetworkIn, NetworkOut, Replicas, Leaders, Topics} }

// Hard reports whether g is a hard goal.
func (g Goal) Hard() bool { return g == Drain || g == Racks || g == Capacity }

// The defaults of Options.
const (
	DefaultTolerance = 0.1
	DefaultDiskLimit = 0.8
)

// Options controls Compute. The zero value selects all goals and the defaults.
type Options struct {
	// Goals lists the soft goals. Nil means all.
	Goals []Goal
	// HardOnly limits the plan to the moves that hard goals and demoted brokers require. The soft
	// goals still choose the destinations.
	HardOnly bool
	// Destinations lists the brokers that may receive replicas. Nil means all.
	Destinations []int32
	// Tolerance is the fraction by which a broker may deviate from its even share.
	Tolerance float64
	// DiskLimit is the fraction of its disks that a broker may use.
	DiskLimit float64
}

// Plan is the result of Compute.
type Plan struct {
	Moves  []Move  `json:"moves"` // at most one for each partition, hard goals first
	Unmet  []Unmet `json:"unmet"` // hard goals first
	Before []Load  `json:"before"`
	After  []Load  `json:"after"`
	Bytes  int64   `json:"bytes"` // the total size of the replicas to copy
}

// Move changes the replicas or the leader of a partition.
type Move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	From      []int32 `json:"from"`
	To        []int32 `json:"to"`
	OldLeader int32   `json:"oldLeader"`
	NewLeader int32   `json:"newLeader"` // always To[0]
	Bytes     int64   `json:"bytes"`     // the total size of the replicas to copy
	Goal      Goal    `json:"goal"`
	Reason    string  `json:"reason"`
}

// Added returns the brokers that receive a replica.
func (m Move) Added() []int32 { return without(m.To, m.From) }

// Removed returns the brokers that lose their replica.
func (m Move) Removed() []int32 { return without(m.From, m.To) }

// Unmet explains why a goal is still violated after a plan.
type Unmet struct {
	Goal   Goal   `json:"goal"`
	Broker int32  `json:"broker"`
	Reason string `json:"reason"`
}

// Copies returns the number of replicas that the plan copies.
func (p Plan) Copies() (n int) {
	for _, m := range p.Moves {
		n += len(m.Added())
	}
	return n
}

// LeaderChanges returns the number of moves that copy no replica.
func (p Plan) LeaderChanges() (n int) {
	for _, m := range p.Moves {
		if len(m.Added()) == 0 {
			n++
		}
	}
	return n
}

// Duration returns the time that the plan takes if each broker sends and receives at the given
// rate. Leaders send the copies, and the busiest broker determines the result.
func (p Plan) Duration(bytesPerSecond int64) time.Duration {
	sent, received, busiest := map[int32]int64{}, map[int32]int64{}, int64(0)
	for _, m := range p.Moves {
		added := m.Added()
		sent[m.OldLeader] += m.Bytes
		busiest = max(busiest, sent[m.OldLeader])
		for _, id := range added {
			received[id] += m.Bytes / int64(len(added))
			busiest = max(busiest, received[id])
		}
	}
	const secondsMax = 1e9 // prevents an overflow
	return time.Duration(min(float64(busiest)/float64(max(bytesPerSecond, 1)), secondsMax) * float64(time.Second))
}

// Err returns an error that explains the violations of the given goals, or nil if there are none.
func (p Plan) Err(goals ...Goal) error {
	var reasons []string
	for _, u := range p.Unmet {
		if slices.Contains(goals, u.Goal) {
			reasons = append(reasons, u.Reason)
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return errors.New(strings.Join(reasons, "; "))
}

// ForExecutor returns the moves in the form that the executor accepts.
func (p Plan) ForExecutor() []moves.Move {
	list := make([]moves.Move, len(p.Moves))
	for i, m := range p.Moves {
		list[i] = moves.Move{Topic: m.Topic, Partition: m.Partition, From: m.From, To: m.To, Reason: m.Reason}
		list[i].Bytes = m.Bytes / int64(max(len(m.Added()), 1))
	}
	return list
}

// DrainPlan returns the moves that empty the given brokers. It changes only partitions of those
// brokers. If a replica cannot move, it returns the other moves and an error with the reason.
func DrainPlan(c Cluster, brokers []int32, o Options) ([]moves.Move, error) {
	c, err := c.Only(brokers).Mark(brokers, func(b *Broker) { b.Drain = true })
	if err != nil {
		return nil, err
	}
	o.HardOnly = true
	plan := Compute(c, o)
	return plan.ForExecutor(), plan.Err(Drain)
}

// passesMax limits the passes of one search. Every pass lowers the penalty, so the limit only
// protects against rounding errors.
const passesMax = 200

// Compute returns the plan for a cluster. It does not modify c.
func Compute(c Cluster, o Options) Plan {
	m := newModel(c, o)
	m.converge()
	if m.revertUseless() {
		m.converge()
	}
	plan := Plan{Unmet: m.unmet(), Before: c.Loads()}
	plan.Moves = m.moves()
	plan.After = c.Apply(plan.Moves).Loads()
	for _, move := range plan.Moves {
		plan.Bytes += move.Bytes
	}
	return plan
}

func (m *model) converge() {
	for range passesMax {
		if !m.pass() {
			return
		}
	}
}

// pass runs each step of the search once, and reports whether the assignment has changed.
func (m *model) pass() bool {
	m.reset()
	base := m.snapshot()
	m.meetHardGoals(base)
	m.demote()
	if m.options.HardOnly {
		return !m.matches(base)
	}
	forced := !m.matches(base)
	if forced {
		m.reset()
	}
	m.spreadTopics()
	m.improve(placement, m.improvePlacement)
	m.improve(leadership, m.improveLeaders)
	m.improve(leadership, m.improveLeadersWithData)
	m.searchSoft(base, forced)
	return !m.matches(base)
}
