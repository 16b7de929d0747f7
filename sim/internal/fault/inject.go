package fault

import (
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/moldau/moldau/net/simnet"
	"github.com/moldau/moldau/sim/internal/replay"
	"github.com/moldau/moldau/sim/internal/world"
)

// Config configures an Injector.
type Config struct {
	World *world.World
	Swarm Swarm
	// Clients lists the client hosts.
	Clients []string
	// Link describes the network between hosts in the absence of faults.
	Link simnet.Link
	// Resettle draws new settings for a restarted process. If it is nil, the settings do not
	// change.
	Resettle func(*rand.Rand) world.Settings
	// Renewed is called after a node was restarted because it lost a log directory. It may block
	// until stop is closed.
	Renewed func(n *world.Node, stop <-chan struct{})
	// Stop ends all faults.
	Stop <-chan struct{}
	// Schedule records or selects the injections. If it is nil, the swarm determines them.
	Schedule *replay.Schedule
}

// Injector injects faults. Create one with New.
type Injector struct {
	cfg    Config
	locks  *nodeLocks
	layers *layers
}

// New returns an injector. Call Run to start it.
func New(cfg Config) *Injector {
	if cfg.Schedule == nil {
		cfg.Schedule = &replay.Schedule{
			Now:   func() time.Duration { return 0 },
			Sleep: func(d time.Duration) bool { return cfg.World.Sleep(d, cfg.Stop) },
		}
	}
	return &Injector{cfg: cfg, locks: newNodeLocks(cfg.World), layers: newLayers(cfg.World, cfg.Link)}
}

// Site returns the site for injecting the named fault into node, which may be nil. Each call
// restarts the fault's random stream.
func (in *Injector) Site(name string, node *world.Node) *Site {
	return &Site{
		World: in.cfg.World, Node: node, Clients: in.cfg.Clients, Rand: in.stream(name),
		Stop: in.cfg.Stop, name: name, locks: in.locks, layers: in.layers, resettle: in.cfg.Resettle,
	}
}

// stream returns the random stream of a fault, positioned at its start.
func (in *Injector) stream(name string) *rand.Rand {
	return in.cfg.World.Streams().Stream("fault/" + name)
}

// Run injects the swarm's faults until Stop is closed, and returns when all of them have healed.
// Nodes that a fault stopped are then running or starting, except for nodes that repeatedly exit on
// their own.
func (in *Injector) Run() {
	nodes := in.cfg.World.Nodes()
	var wg sync.WaitGroup
	for _, f := range in.cfg.Swarm.Faults {
		site := in.Site(f.Name, nil)
		track := in.cfg.Schedule.Track(f.Name, func() *rand.Rand { return in.stream(f.Name) })
		site.Rand = track.Rand
		wg.Go(func() {
			for track.Next(wait(site, f.Every)) {
				site.Node = nodes[site.Rand.IntN(len(nodes))]
				track.Hits(site.Node.Host)
				f.Strike(site)
			}
		})
	}
	for _, n := range nodes {
		wg.Go(func() { in.supervise(n) })
	}
	wg.Wait()
}

// wait draws the time until the next injection. It is exponentially distributed and capped at five
// times the mean.
func wait(s *Site, mean time.Duration) time.Duration {
	return time.Duration(math.Min(s.Rand.ExpFloat64(), 5) * float64(mean))
}
