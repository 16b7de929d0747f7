package scenario

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/simhook/simcore"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

const (
	// moveCallsMax is about the number of file system calls from a move's rename to its end.
	moveCallsMax = 40
	// movesEndMax is how long the script waits at its end for throttled moves.
	movesEndMax = 10 * time.Second
	// moveTrapMax is how long a crash waits for its step of a move.
	moveTrapMax = 500 * time.Millisecond
)

// dirMoves moves the only replicas of partitions between log directories.
func dirMoves() Scenario {
	return Scenario{
		Name: "dir-moves",
		About: "the only replicas of partitions move between log directories while they are written, compacted and deleted, " +
			"and the node crashes at any step of a move or restarts without the target",
		Plan: func(d *Draw) Plan {
			nodes, topics, admin := oneNode(d.Rand), synced(d.Rand, 2), workload.Admin{Every: time.Second, Timeout: clientTimeout, DeleteRecords: true}
			compacting := d.Rand.IntN(3) == 0
			if cleaning(d.Rand, nodes); compacting {
				topics = compacted(d.Rand, topics)
			}
			m := newDirMover(d, nodes)
			m.unplug = d.Rand.IntN(3) == 0
			return Plan{
				Nodes: nodes, Topics: topics, Net: anyNet(d.Rand), Script: m.run, Violations: m.violations,
				Faults: d.swarm("kill", "power", "stop", "kill-recovery", "disk-slow", "disk-hang", "disk-full", "net-lost-replies"),
				Clients: func(topics []*workload.Topic) []workload.Actor {
					actors := []workload.Actor{idempotent(d.Rand, topics), plain(d.Rand, topics), reader(d.Rand, topics), sessions(d.Rand, topics), member(d.Rand, "g", topics)}
					if admin.Topics = topics; !compacting {
						actors = append(actors, admin)
					}
					return actors
				},
			}
		},
	}
}

// dirMovesReplicated moves replicas between log directories while leaders change.
func dirMovesReplicated() Scenario {
	return Scenario{
		Name:  "dir-moves-replicated",
		About: "leaders and followers move between log directories during transactions, elections and truncations, and crash at any step of a move",
		Plan: func(d *Draw) Plan {
			nodes := three.nodeConfigs(d.Rand)
			resettle := coordinated(d.Rand, nodes)
			m := newDirMover(d, nodes)
			p := Plan{Nodes: nodes, Net: lan(d.Rand), Faults: d.swarm(clusterFaults...), Resettle: resettle, Script: m.run, Violations: m.violations}
			if d.Rand.IntN(3) > 0 {
				p.Topics = replicated(d.Rand, 2, 3, 2)
				p.Clients = func(topics []*workload.Topic) []workload.Actor { return clusterClients(d.Rand, topics) }
				return p
			}
			p.Topics = transactionTopics(d.Rand, nodes)
			p.Clients = func(topics []*workload.Topic) []workload.Actor { return transactionClients(d.Rand, topics, nil) }
			return p
		},
	}
}

// dirMover requests moves between log directories, and checks what they leave on the disks.
type dirMover struct {
	unplug   bool // a node may restart without the target of a move
	nodes    []*world.Node
	started  atomic.Int64 // moves that have reached their rename
	asked    int64
	pauseMax time.Duration // between two moves
	// failingDisk is Plan.failingDisk. That node keeps the old copies of replicas that it has created again (ADR 0018).
	failingDisk *int32
	// unassigned is surveyor.unassigned. A node keeps both copies of an interrupted move if it has lost the replica while it was down.
	unassigned *sync.Map
}

// newDirMover gives the nodes three log directories, and sometimes a throttle.
func newDirMover(d *Draw, nodes []world.NodeConfig) *dirMover {
	rate := OneOf(d.Rand, "1000000", "9223372036854775807")
	for i := range nodes {
		nodes[i].LogDirs = []string{"d1", "d2", "d3"}
		nodes[i].Own = append(nodes[i].Own, config.Property{Name: "replica.alter.log.dirs.io.max.bytes.per.second", Value: rate})
	}
	return &dirMover{pauseMax: 400 * time.Millisecond}
}

// run moves one replica after another. A request may replace or cancel an earlier move.
func (m *dirMover) run(s *Stage) {
	m.nodes, m.unassigned = s.World.Nodes(), s.unassigned
	operator := workload.NewOperator(s.Env("dirs"), operatorWait)
	defer operator.Close()
	for s.next(s.between(0, m.pauseMax)) {
		n := m.nodes[s.Rand.IntN(len(m.nodes))]
		var hosted []partitionKey
		for _, dir := range n.LogDirs() {
			hosted = append(hosted, partitionsIn(n, dir)...)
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
func (m *dirMover) move(s *Stage, operator *workload.Operator, n *world.Node, f partitionKey, dir string) {
	s.World.Trace("inject", fmt.Sprintf("dir-moves: %s of %s to %s", f.name(), n.Host, dir))
	fence, release, crash := n.Fence(), func() {}, false
	if s.Rand.IntN(8) == 0 && !s.crashesOne {
		release, crash = s.Injector.Site("script", n).Keep()
	}
	trap := simcore.Trap{Match: ofMove, Nth: 1 + s.Rand.IntN(moveCallsMax), Where: simcore.Where(s.Rand.IntN(3)), Ending: OneOf(s.Rand, simcore.Kill, simcore.PowerLoss, simcore.PowerLoss)}
	late := s.Rand.IntN(4) > 0 // the steps from the rename on decide which log is valid
	if late {
		trap.Match = func(name string) bool {
			return slices.ContainsFunc(n.LogDirs(), func(d string) bool { return strings.Contains(name, d) })
		}
	}
	var armed atomic.Pointer[func()]
	arm := func() { disarm := fence.Arm(trap); armed.Store(&disarm) }
	disarm := fence.Arm(simcore.Trap{Ops: []simcore.Op{"disk.rename"}, Match: func(name string) bool { return strings.HasSuffix(name, dir+"/"+f.name()) }, Do: func() {
		if m.started.Add(1); crash && late {
			arm()
		}
	}})
	if crash && !late {
		arm()
	}
	if err := operator.MoveToDir(n.ID, f.topic, f.partition, dir); err != nil {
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
func (m *dirMover) restart(s *Stage, n *world.Node, dir string) {
	if m.unplug && dir != n.LogDirs()[0] {
		s.World.Trace("inject", "dir-moves: "+n.Host+" restarts without "+dir)
		n.Disk.LoseDir(dir)
		defer n.Disk.ReturnDir(dir)
		defer s.World.Sleep(time.Second, s.Stop)
	}
	if err := n.Start(); err != nil {
		s.World.Trace("inject", err.Error())
	}
	s.World.Await(n.Ready(), restartWait)
}

// violations checks that all moves have ended cleanly, and that the run has moved something.
func (m *dirMover) violations() []history.Leftover {
	unfinished, twice, idle := m.unfinished(), int64(0), int64(0)
	for _, n := range m.nodes {
		if m.failingDisk != nil && *m.failingDisk == n.ID {
			continue
		}
		seen := map[partitionKey]bool{}
		for _, dir := range n.LogDirs() {
			for _, f := range partitionsIn(n, dir) {
				if _, stray := m.unassigned.Load(replicaKey{n.ID, f}); seen[f] && !stray {
					twice++
				}
				seen[f] = true
			}
		}
	}
	const enough = 20 // accepted requests, of which a third name the replica's own directory
	if m.asked >= enough && m.started.Load() == 0 {
		idle = m.asked
	}
	if m.unplug { // a replica that waits for the operator keeps its markers
		unfinished, twice = 0, 0
	}
	return []history.Leftover{
		{What: "markers and copies of moves between log directories", Count: unfinished},
		{What: "replicas that are in two log directories", Count: twice},
		{What: "accepted moves between log directories, of which none was executed", Count: idle},
	}
}
