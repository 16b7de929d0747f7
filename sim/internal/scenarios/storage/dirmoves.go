package storage

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/actor/operations"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/harness"
	"github.com/moldau/moldau/sim/internal/scenarios/producers"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

const (
	// moveCallsMax is about the number of file system calls from a move's rename to its end.
	moveCallsMax = 40
	// movesEndMax is how long the script waits at its end for throttled moves.
	movesEndMax = 10 * time.Second
	// moveTrapMax is how long a crash waits for its step of a move.
	moveTrapMax = 500 * time.Millisecond
)

// DirMoves moves the only replicas of partitions between log directories.
func DirMoves() harness.Scenario {
	return harness.Scenario{
		Name: "dir-moves",
		About: "the only replicas of partitions move between log directories while they are written, compacted and deleted, " +
			"and the node crashes at any step of a move or restarts without the target",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes, topics, admin := draws.OneNode(d.Rand), draws.SyncedTopics(d.Rand, 2), workload.Admin{Every: time.Second, Timeout: draws.ClientTimeout, DeleteRecords: true}
			compacting := d.Rand.IntN(3) == 0
			if draws.Cleaning(d.Rand, nodes); compacting {
				topics = draws.Compacted(d.Rand, topics)
			}
			m := NewDirMover(d, nodes)
			m.unplug = d.Rand.IntN(3) == 0
			return harness.Plan{
				Nodes: nodes, Topics: topics, Net: draws.AnyNet(d.Rand), Script: m.Run, Violations: m.Violations,
				Faults: d.Swarm("kill", "power", "stop", "kill-recovery", "disk-slow", "disk-hang", "disk-full", "net-lost-replies"),
				Clients: func(topics []*actor.Topic) []actor.Actor {
					actors := draws.ClusterClients(d.Rand, topics)
					if admin.Topics = topics; !compacting {
						actors = append(actors, admin)
					}
					return actors
				},
			}
		},
	}
}

// DirMovesReplicated moves replicas between log directories while leaders change.
func DirMovesReplicated() harness.Scenario {
	return harness.Scenario{
		Name:  "dir-moves-replicated",
		About: "leaders and followers move between log directories during transactions, elections and truncations, and crash at any step of a move",
		Plan: func(d *harness.Draw) harness.Plan {
			nodes := draws.ThreeNodes.NodeConfigs(d.Rand)
			resettle := draws.Coordinated(d.Rand, nodes)
			m := NewDirMover(d, nodes)
			p := harness.Plan{Nodes: nodes, Net: draws.LAN(d.Rand), Faults: d.Swarm(draws.ClusterFaults...), Resettle: resettle, Script: m.Run, Violations: m.Violations}
			if d.Rand.IntN(3) > 0 {
				p.Topics = draws.ReplicatedTopics(d.Rand, 2, 3, 2)
				p.Clients = draws.Clients(d.Rand, draws.ClusterClients)
				return p
			}
			p.Topics = producers.TransactionTopics(d.Rand, nodes)
			p.Clients = func(topics []*actor.Topic) []actor.Actor {
				return producers.TransactionClients(d.Rand, topics, nil)
			}
			return p
		},
	}
}

// dirMover requests moves between log directories, and checks what they leave on the disks.
type dirMover struct {
	unplug   bool // a node may restart without the target of a move
	nodes    []*world.Node
	Started  atomic.Int64 // moves that have reached their rename
	asked    int64
	PauseMax time.Duration // between two moves
	// mayKeepCopy is Stage.MayKeepCopy.
	mayKeepCopy func(harness.ReplicaKey) bool
}

// NewDirMover gives the nodes three log directories, and sometimes a throttle.
func NewDirMover(d *harness.Draw, nodes []world.NodeConfig) *dirMover {
	rate := draws.OneOf(d.Rand, "1000000", "9223372036854775807")
	for i := range nodes {
		nodes[i].LogDirs = []string{"d1", "d2", "d3"}
		nodes[i].Own = append(nodes[i].Own, config.Property{Name: "replica.alter.log.dirs.io.max.bytes.per.second", Value: rate})
	}
	return &dirMover{PauseMax: 400 * time.Millisecond}
}

// Run moves one replica after another. A request may replace or cancel an earlier move.
func (m *dirMover) Run(s *harness.Stage) {
	m.nodes, m.mayKeepCopy = s.World.Nodes(), s.MayKeepCopy
	operator := operations.NewOperator(s.Env("dirs"), harness.OperatorWait)
	defer operator.Close()
	for s.Next(s.Between(0, m.PauseMax)) {
		n := m.nodes[s.Rand.IntN(len(m.nodes))]
		var hosted []harness.PartitionKey
		for _, dir := range n.LogDirs() {
			hosted = append(hosted, harness.PartitionsIn(n, dir)...)
		}
		if len(hosted) == 0 || !n.Running() {
			continue
		}
		f, dir := hosted[s.Rand.IntN(len(hosted))], n.LogDirs()[s.Rand.IntN(len(n.LogDirs()))]
		m.move(s, operator, n, f, dir)
	}
	for waited := time.Duration(0); waited < movesEndMax && m.unfinished() > 0; waited += time.Second {
		s.World.Sleep(time.Second, nil)
	}
}

// unfinished counts the markers and copies of moves on all disks.
func (m *dirMover) unfinished() (count int64) {
	for _, n := range m.nodes {
		for _, dir := range n.LogDirs() {
			infos, _ := n.Disk.Peek().List(dir) // a directory that does not exist has none
			for _, info := range infos {
				if ofMove(info.Name) {
					count++
				}
			}
		}
	}
	return count
}

// ofMove reports whether a path belongs to a marker or a copy of a move.
func ofMove(name string) bool {
	return strings.Contains(name, "moldau.move-") || strings.Contains(name, "-future")
}

// move requests one move, and sometimes crashes the node at one of its steps.
func (m *dirMover) move(s *harness.Stage, operator *operations.Operator, n *world.Node, f harness.PartitionKey, dir string) {
	s.World.Trace("inject", fmt.Sprintf("dir-moves: %s of %s to %s", f.Name(), n.Host, dir))
	fence, release, crash := n.Fence(), func() {}, false
	if s.Rand.IntN(8) == 0 && !s.CrashesOne {
		release, crash = s.Injector.Site("script", n).Keep()
	}
	trap := simcore.Trap{Match: ofMove, Nth: 1 + s.Rand.IntN(moveCallsMax), Where: simcore.Where(s.Rand.IntN(3)), Ending: draws.OneOf(s.Rand, simcore.Kill, simcore.PowerLoss, simcore.PowerLoss)}
	late := s.Rand.IntN(4) > 0 // the steps from the rename on decide which log is valid
	if late {
		trap.Match = func(name string) bool {
			return slices.ContainsFunc(n.LogDirs(), func(d string) bool { return strings.Contains(name, d) })
		}
	}
	var armed atomic.Pointer[func()]
	arm := func() { disarm := fence.Arm(trap); armed.Store(&disarm) }
	disarm := fence.Arm(simcore.Trap{Ops: []simcore.Op{"disk.rename"}, Match: func(name string) bool { return strings.HasSuffix(name, dir+"/"+f.Name()) }, Do: func() {
		if m.Started.Add(1); crash && late {
			arm()
		}
	}})
	if crash && !late {
		arm()
	}
	if err := operator.MoveToDir(n.ID, f.Topic, f.Partition, dir); err != nil {
		s.World.Trace("operator", err.Error())
	} else {
		m.asked++
	}
	if !crash {
		return
	}
	defer release()
	s.World.Await(n.Ended(), moveTrapMax)
	if disarm(); armed.Load() != nil {
		(*armed.Load())()
	}
	if !n.Running() {
		m.restart(s, n, dir)
	}
}

// restart starts a node that crashed during a move to dir. The first directory holds the metadata.
func (m *dirMover) restart(s *harness.Stage, n *world.Node, dir string) {
	if m.unplug && dir != n.LogDirs()[0] {
		s.World.Trace("inject", "dir-moves: "+n.Host+" restarts without "+dir)
		n.Disk.LoseDir(dir)
		defer n.Disk.ReturnDir(dir)
		defer s.World.Sleep(time.Second, s.Stop)
	}
	if err := n.Start(); err != nil {
		s.World.Trace("inject", err.Error())
	}
	s.World.Await(n.Ready(), harness.RestartWait)
}

// Violations checks that all moves have ended cleanly, and that the run has moved something.
func (m *dirMover) Violations() []history.Leftover {
	unfinished, twice, idle := m.unfinished(), int64(0), int64(0)
	for _, n := range m.nodes {
		seen := map[harness.PartitionKey]bool{}
		for _, dir := range n.LogDirs() {
			for _, f := range harness.PartitionsIn(n, dir) {
				if seen[f] && !m.mayKeepCopy(harness.ReplicaKey{Node: n.ID, PartitionKey: f}) {
					twice++
				}
				seen[f] = true
			}
		}
	}
	const enough = 20 // accepted requests, of which a third name the replica's own directory
	if m.asked >= enough && m.Started.Load() == 0 {
		idle = m.asked
	}
	return []history.Leftover{
		{What: "markers and copies of moves between log directories", Count: unfinished},
		{What: "replicas that are in two log directories", Count: twice},
		{What: "accepted moves between log directories, of which none was executed", Count: idle},
	}
}
