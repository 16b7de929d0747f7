package scenario

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/linearizability/history"
	"github.com/moldau/moldau/sim/workload"
	"github.com/moldau/moldau/sim/world"
)

// generator composes a plan from features. Each feature is a method that adds settings, clients, scripts
// and checks to those of the other features.
type generator struct {
	*Draw
	Plan
}

// preset returns a Scenario.Plan that adds a fixed choice of features to three nodes with all cluster faults.
func preset(add func(g *generator)) func(*Draw) Plan {
	return func(d *Draw) Plan {
		g := newGenerator(d, three)
		add(g)
		return g.Plan
	}
}

func newGenerator(d *Draw, s shape) *generator {
	return &generator{d, Plan{Nodes: s.nodeConfigs(d.Rand), Net: lan(d.Rand), Faults: d.swarm(clusterFaults...), Resettle: clusterSettings}}
}

// set sets a property on all nodes.
func (g *generator) set(name string, value any) {
	for i := range g.Nodes {
		own := slices.DeleteFunc(g.Nodes[i].Own, func(p config.Property) bool { return p.Name == name })
		g.Nodes[i].Own = append(own, config.Property{Name: name, Value: fmt.Sprint(value)})
	}
}

// tune changes the settings of all nodes, including those that a restart draws.
func (g *generator) tune(change func(*world.Settings)) {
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
type drawClients func(draw *rand.Rand, topics []*workload.Topic) []workload.Actor

func (g *generator) addClients(more drawClients)    { g.Clients = more.after(g.Rand, g.Clients) }
func (g *generator) addUnrecorded(more drawClients) { g.Unrecorded = more.after(g.Rand, g.Unrecorded) }

func (more drawClients) after(draw *rand.Rand, earlier func([]*workload.Topic) []workload.Actor) func([]*workload.Topic) []workload.Actor {
	return func(topics []*workload.Topic) (actors []workload.Actor) {
		if earlier != nil {
			actors = earlier(topics)
		}
		return append(actors, more(draw, topics)...)
	}
}

// addScript adds a script that runs concurrently with the others.
func (g *generator) addScript(name string, script func(*Stage)) {
	earlier := g.Script
	if earlier == nil {
		g.Script = script
		return
	}
	g.Script = func(s *Stage) {
		defer s.spawn(name, script)()
		earlier(s)
	}
}

// addCheck adds a check that runs after the clients have stopped.
func (g *generator) addCheck(check func() []history.Leftover) {
	earlier := g.Violations
	g.Violations = func() (list []history.Leftover) {
		if earlier != nil {
			list = earlier()
		}
		return append(list, check()...)
	}
}

// fewFaults leaves the failovers of half of the runs to the scripts and the aimed faults, so that clients get
// more work done. Those runs also have the named faults.
func (g *generator) fewFaults(names ...string) {
	if g.Rand.IntN(2) == 0 {
		g.Faults.Faults = g.swarm("net-delay", "net-lost-replies", "disk-slow").With(named(names...)...).Faults
	}
}

// writerAndReader draws the smallest set of clients.
func writerAndReader(draw *rand.Rand, topics []*workload.Topic) []workload.Actor {
	return []workload.Actor{idempotent(draw, topics), reader(draw, topics)}
}

// timeGroups sets the timing of a type of group, and lets the run continue until groups have converged.
func (g *generator) timeGroups(kind string, session, heartbeat time.Duration) {
	for _, prefix := range []string{"group." + kind + ".", "group." + kind + ".min."} {
		g.set(prefix+"session.timeout.ms", session.Milliseconds())
		g.set(prefix+"heartbeat.interval.ms", heartbeat.Milliseconds())
	}
	g.Settle = true
}
