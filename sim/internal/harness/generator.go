package harness

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/internal/actor"
	"github.com/moldau/moldau/sim/internal/draws"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/workload"
	"github.com/moldau/moldau/sim/internal/world"
)

// Generator composes a plan from features. Each feature is a method that adds settings, clients, scripts
// and checks to those of the other features.
type Generator struct {
	*Draw
	Plan
}

// Preset returns a Scenario.Plan that adds a fixed choice of features to three nodes with all cluster faults.
func Preset(add func(g *Generator)) func(*Draw) Plan {
	return func(d *Draw) Plan {
		g := NewGenerator(d, draws.ThreeNodes)
		add(g)
		return g.Plan
	}
}

func NewGenerator(d *Draw, s draws.Shape) *Generator {
	return &Generator{d, Plan{Nodes: s.NodeConfigs(d.Rand), Net: draws.LAN(d.Rand), Faults: d.Swarm(draws.ClusterFaults...), Resettle: draws.ClusterSettings}}
}

// Set sets a property on all nodes.
func (g *Generator) Set(name string, value any) {
	for i := range g.Nodes {
		own := slices.DeleteFunc(g.Nodes[i].Own, func(p config.Property) bool { return p.Name == name })
		g.Nodes[i].Own = append(own, config.Property{Name: name, Value: fmt.Sprint(value)})
	}
}

// Tune changes the settings of all nodes, including those that a restart draws.
func (g *Generator) Tune(change func(*world.Settings)) {
	for i := range g.Nodes {
		change(&g.Nodes[i].Settings)
	}
	if resettle := g.Resettle; resettle != nil {
		g.Resettle = func(draw *rand.Rand) world.Settings {
			set := resettle(draw)
			change(&set)
			return set
		}
	}
}

// drawClients draws clients for the plan's topics.
type drawClients func(draw *rand.Rand, topics []*actor.Topic) []actor.Actor

func (g *Generator) AddClients(more drawClients)    { g.Clients = more.after(g.Rand, g.Clients) }
func (g *Generator) AddUnrecorded(more drawClients) { g.Unrecorded = more.after(g.Rand, g.Unrecorded) }

func (more drawClients) after(draw *rand.Rand, earlier func([]*actor.Topic) []actor.Actor) func([]*actor.Topic) []actor.Actor {
	return func(topics []*actor.Topic) (actors []actor.Actor) {
		if earlier != nil {
			actors = earlier(topics)
		}
		return append(actors, more(draw, topics)...)
	}
}

// AddScript adds a script that runs concurrently with the others.
func (g *Generator) AddScript(name string, script func(*Stage)) {
	earlier := g.Script
	if earlier == nil {
		g.Script = script
		return
	}
	g.Script = func(s *Stage) {
		defer s.Spawn(name, script)()
		earlier(s)
	}
}

// AddCheck adds a check that runs after the clients have stopped.
func (g *Generator) AddCheck(check func() []history.Leftover) {
	earlier := g.Violations
	g.Violations = func() (list []history.Leftover) {
		if earlier != nil {
			list = earlier()
		}
		return append(list, check()...)
	}
}

// FewFaults leaves the failovers of half of the runs to the scripts and the aimed faults, so that clients get
// more work done. Those runs also have the named faults.
func (g *Generator) FewFaults(names ...string) {
	if g.Rand.IntN(2) == 0 {
		g.Faults.Faults = g.Swarm("net-delay", "net-lost-replies", "disk-slow").With(draws.Faults(names...)...).Faults
	}
}

// TimeGroups sets the timing of a type of group, and lets the run continue until groups have converged.
func (g *Generator) TimeGroups(kind string, session, heartbeat time.Duration) {
	for _, prefix := range []string{"group." + kind + ".", "group." + kind + ".min."} {
		g.Set(prefix+"session.timeout.ms", session.Milliseconds())
		g.Set(prefix+"heartbeat.interval.ms", heartbeat.Milliseconds())
	}
	g.Settle = true
}

// FailDisk adds I/O errors on one node. Errors on several nodes can force an unclean election in a coordinator's
// log. An offline log directory turns off several checks, so most runs of a scenario must have none.
func (g *Generator) FailDisk() {
	victim := g.Nodes[g.Rand.IntN(len(g.Nodes))].ID
	for _, f := range draws.FrequentFaults(draws.DiskFaultEvery/2, draws.DiskErrorFaults[:]...) {
		strike := f.Strike
		f.Strike = func(s *fault.Site) {
			if s.Node.ID == victim {
				strike(s)
			}
		}
		g.Faults = g.Faults.With(f)
	}
	g.FailingDisk = &victim
}

// BusyQuorum plans a CalmCluster whose metadata changes constantly and is read from every
// controller. It plays scene repeatedly.
func BusyQuorum(d *Draw, scene func(*Stage)) Plan {
	p := CalmCluster(d, func(s *Stage) { s.Repeat(func() { scene(s) }) })
	clients := p.Clients
	p.Clients = func(topics []*actor.Topic) []actor.Actor {
		one := workload.Admin{Every: 100 * time.Millisecond, Timeout: draws.ClientTimeout, Churn: topics[0].Spec}
		one.Churn.Name = "churn"
		return append(clients(topics), one, draws.SecondAdmin(one), draws.MetadataReader(draws.ThreeNodes.Voters))
	}
	return p
}

// CalmCluster plans three nodes with fast clients. The first topic has one partition, which a
// script can watch.
func CalmCluster(d *Draw, script func(*Stage)) Plan {
	topics := draws.ReplicatedTopics(d.Rand, 2, 3, 2)
	topics[0].Partitions = 1
	return Plan{
		FullSize: true,
		Nodes:    draws.ThreeNodes.NodeConfigs(d.Rand), Topics: topics, Net: draws.LAN(d.Rand), Script: script,
		Clients: func(topics []*actor.Topic) []actor.Actor {
			return append(draws.ClusterClients(d.Rand, topics), draws.Prober(topics[0]))
		},
	}
}

// CleanAll makes the nodes compact continuously, also the logs of the coordinators.
func (g *Generator) CleanAll() {
	draws.Cleaning(g.Rand, g.Nodes)
	g.Set("log.cleaner.delete.retention.ms", draws.OneOf(g.Rand, 0, 1500, 86400000))
	g.Set("log.cleaner.min.cleanable.ratio", 0.1)
}
