package fault

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/sim/internal/world"
)

// Fault is a kind of fault.
type Fault struct {
	Name string
	// About describes the fault, how it heals, and the guarantees that must still hold.
	About string
	// Marks names the counters that prove that the fault had an effect. At least one must increase.
	// Other faults do not increase them, and neither does an injection into an idle component.
	Marks []string
	// Weight is the probability, in percent, that a swarm includes the fault.
	Weight int
	// Every is the mean time from the end of one injection to the next, before the swarm scales it.
	Every time.Duration
	// Strike injects the fault once and returns when it has healed.
	Strike func(s *Site)
	// Beyond is true if the fault destroys more data than the guarantees cover for one replica. A
	// swarm includes such a fault only if the run allows it.
	Beyond bool
}

// Site is the context in which a fault is injected.
type Site struct {
	World *world.World
	// Node is the node that was drawn for this injection.
	Node *world.Node
	// Clients lists the client hosts.
	Clients []string
	// Rand is the fault's own random stream.
	Rand *rand.Rand
	// Stop is closed when faults must end. A fault in progress then heals immediately.
	Stop <-chan struct{}
	// Timed is true if the caller has chosen the moment, so the fault must not wait for another.
	Timed bool

	name     string
	locks    *nodeLocks
	layers   *layers
	resettle func(*rand.Rand) world.Settings
}

// Trace writes a message to the injector's lane of the trace.
func (s *Site) Trace(format string, args ...any) {
	s.World.Trace("inject", s.name+": "+fmt.Sprintf(format, args...))
}

// Hold waits for d. It returns false if faults are stopped first.
func (s *Site) Hold(d time.Duration) bool { return s.World.Sleep(d, s.Stop) }

// Between draws a duration between least and most, inclusive.
func (s *Site) Between(least, most time.Duration) time.Duration {
	return least + time.Duration(s.Rand.Int64N(int64(most-least)+1))
}

// Peer draws the host of a client or of another node.
func (s *Site) Peer() string {
	hosts := slices.Clone(s.Clients)
	for _, n := range s.World.Nodes() {
		if n != s.Node {
			hosts = append(hosts, n.Host)
		}
	}
	return hosts[s.Rand.IntN(len(hosts))]
}

// aim makes half of the injections wait, for at most a second, until a connection between the node
// and peer is in use. An empty peer matches any host. Most of the time, no connection is in use.
func (s *Site) aim(peer string) {
	if s.Timed || s.Rand.IntN(2) == 0 {
		return
	}
	for range usePolls {
		if s.World.Fabric.InUse(s.Node.Host, peer) > 0 || !s.Hold(usePollInterval) {
			return
		}
	}
}

const (
	usePollInterval = time.Millisecond
	usePolls        = 1000
)

// Names returns the names of all faults.
func Names() []string {
	var names []string
	for _, f := range All() {
		names = append(names, f.Name)
	}
	return names
}

// Find returns the named faults. The error for an unknown name lists the valid names.
func Find(names ...string) ([]Fault, error) {
	var found []Fault
	all := All()
	for _, name := range names {
		i := slices.IndexFunc(all, func(f Fault) bool { return f.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("unknown fault %q; valid faults are %s", name, strings.Join(Names(), ", "))
		}
		found = append(found, all[i])
	}
	return found, nil
}
