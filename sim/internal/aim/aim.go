// Package aim injects faults at chosen moments instead of random times.
//
// A moment is a message on a connection, an event of a node, or a goroutine's visit to a yield point.
// Each round of a mechanism waits for one moment, and a lottery gives rare kinds of moments the same
// chance as frequent kinds. The round then moves a role or injects a fault. A message or a goroutine
// is held during that time, and continues in a cluster that has changed.
//
// The mechanisms are faults of the swarm, so shrinking can remove each round. They use only the
// faults that the scenario allows.
package aim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/sim/internal/fault"
	"github.com/moldau/moldau/sim/internal/world"
)

// Set is a set of mechanisms.
type Set uint8

// The mechanisms.
const (
	Hold    Set = 1 << iota // hold one message while a role moves
	Trigger                 // inject a fault just after an event
	Stall                   // stall one goroutine of a node
	Cling                   // keep clients on deposed nodes; package workload implements it
	Dam                     // hold all messages of one kind while a role moves
	Overlap                 // pause a background job until another job on its data has ended
)

// names holds the names of the mechanisms, in the order of their bits.
var names = [...]string{"hold", "trigger", "stall", "cling", "dam", "overlap"}

// descriptions explains the mechanisms that are faults.
var descriptions = map[string]string{
	"aim-hold":    "One message is held back, usually while a leader or a coordinator moves.",
	"aim-trigger": "A role moves or a fault follows immediately after an event, such as an election.",
	"aim-stall":   "One goroutine of a node stops for some time, while the cluster may change.",
	"aim-dam":     "All messages of one kind are held back, and are then delivered in random order.",
	"aim-overlap": "A background job, such as a cleaning or an upload, is paused until another job on the same data has ended.",

	"aim-verifications": "The responses of transaction coordinators to partition leaders are held back.",
	"aim-markers":       "Transaction markers or their responses are held back while a coordinator or a replica moves.",
}

// Describe explains the fault of a mechanism. It returns "" for any other fault.
func Describe(fault string) string { return descriptions[strings.TrimSuffix(fault, "-2")] }

// Draw draws the mechanisms of a run. Each is on in half of the runs, except for Overlap, which needs
// a scenario with background jobs.
func Draw(draw *rand.Rand) Set { return Set(draw.IntN(int(Overlap))) }

// Parse parses "none", "all" or a comma-separated list of mechanisms.
func Parse(text string) (*Set, error) {
	var set Set
	for name := range strings.SplitSeq(text, ",") {
		switch i := slices.Index(names[:], name); {
		case i >= 0:
			set |= 1 << i
		case name == "all":
			set = 1<<len(names) - 1
		case name != "none":
			return nil, fmt.Errorf("aim: unknown mechanism %q; valid values are none, all, %s", name, strings.Join(names[:], ", "))
		}
	}
	return &set, nil
}

// Cluster gives the mechanisms access to a run.
type Cluster struct {
	World *world.World
	// Now returns a recent time. It is called often, so it should not read a clock.
	Now func() time.Time
	// Image returns the newest metadata of any node.
	Image func() *metaimage.Image
	// Controller returns the latest active controller, or nil.
	Controller func() *world.Node
	// Reassigns is called before a partition's replicas are reordered or replaced.
	Reassigns func(topic string, partition int32, replicas []int32)
	// Evicts allows rounds to move replicas to other brokers.
	Evicts bool
}

// Aimer runs the mechanisms of one run. Create it with New.
type Aimer struct {
	Cluster

	set     Set
	strikes []fault.Fault // the allowed faults that a round may inject
	cuts    bool          // nodes may be partitioned

	messages, events, points lottery
	dams                     dams
	jobs                     jobs
}

// strikeNames lists the faults that rounds inject. A repeated name is drawn more often.
var strikeNames = [...]string{
	"kill", "kill", "kill", "power", "power", "power", "pause", "pause", "kill-at", "kill-recovery", "stop",
	"net-isolated", "net-one-way", "net-reset", "disk-hang", "disk-full",
}

// New returns an Aimer with those mechanisms of set that the allowed faults justify. A scenario that
// tolerates neither pauses nor partitions gets no delays. A scenario that also tolerates no kills is
// a directed script or has no faults, and gets no mechanism.
func New(set Set, allowed []string) *Aimer {
	a := &Aimer{set: set, cuts: slices.Contains(allowed, "net-partition")}
	if !a.cuts && !slices.Contains(allowed, "pause") {
		a.set &= Trigger
		if !slices.Contains(allowed, "kill") {
			a.set = 0
		}
	}
	for _, f := range fault.All() {
		for _, name := range strikeNames {
			if name == f.Name && slices.Contains(allowed, name) {
				a.strikes = append(a.strikes, f)
			}
		}
	}
	return a
}

// Has reports whether any of the mechanisms is on.
func (a *Aimer) Has(mechanism Set) bool { return a.set&mechanism != 0 }

// Faults returns the faults that run the rounds. Holds and triggers have two each, so that one can
// catch the rare messages and events that the other causes.
func (a *Aimer) Faults() (faults []fault.Fault) {
	add := func(mechanism Set, name string, every time.Duration, round func(*fault.Site)) {
		if a.Has(mechanism) {
			faults = append(faults, fault.Fault{Name: name, Every: every, Strike: round})
		}
	}
	add(Hold, "aim-hold", 700*time.Millisecond, a.hold)
	add(Hold, "aim-hold-2", 2*time.Second, a.hold)
	add(Trigger, "aim-trigger", 2*time.Second, a.trigger)
	add(Trigger, "aim-trigger-2", 5*time.Second, a.trigger)
	add(Stall, "aim-stall", time.Second, a.stall)
	add(Dam, "aim-dam", time.Second, a.dam)
	add(Dam, "aim-dam-2", 2*time.Second, a.dam)
	add(Overlap, "aim-overlap", 300*time.Millisecond, a.overlap)
	add(Overlap, "aim-overlap-2", time.Second, a.overlap)
	return faults
}

// Attach starts to observe the cluster. It must be called before any node starts.
func (a *Aimer) Attach(c Cluster) {
	a.Cluster = c
	a.messages.now, a.events.now, a.points.now, a.dams.lottery.now = c.Now, c.Now, c.Now, c.Now
	a.points.crowd = 6
	if a.Has(Hold | Dam) {
		c.World.Fabric.SetTap(a.tap)
		a.observeMessages()
	}
	if a.Has(Trigger) {
		a.observeEvents()
	}
	if a.Has(Overlap) {
		a.observeJobs()
	}
}

// moment is a message, an event or a visit that a round has caught.
type moment struct {
	kind string
	// node is the node on which the moment occurred. For a message, it is the node that serves the
	// request, and peer is the node that sent the request, or nil for a client.
	node, peer *world.Node
	control    bool   // the moment concerns the controller
	provoked   bool   // the round caused the moment by moving a role
	text       string // for the trace
	release    func() // lets the message or the goroutine continue; it may be called repeatedly
}

// await waits for a moment of l, and counts it under the mechanism's mark.
func (a *Aimer) await(s *fault.Site, l *lottery, mark string) (moment, bool) {
	t := a.enter(s, l)
	for end := t.patience + windowMax; end > 0 && !t.isWon() && !stopped(s); end -= stopEvery {
		a.World.Await(t.won, stopEvery)
	}
	m, ok := l.leave(t)
	if !ok {
		return m, false
	}
	if stopped(s) {
		m.release()
		return m, false
	}
	a.World.Marks.Counter(mark).Hit(m.kind + " " + m.text)
	s.Timed, m.provoked = true, t.provoked
	return m, true
}

// enter returns a round's ticket. One of three rounds first moves the roles of a node, and accepts
// only the rare kinds that follow, such as a coordinator's load or a request to rejoin the ISR.
func (a *Aimer) enter(s *fault.Site, l *lottery) *ticket {
	if !a.movesRoles() || s.Rand.IntN(3) > 0 {
		return l.enter(s.Rand)
	}
	if a.cuts && s.Rand.IntN(4) == 0 {
		a.cutOff(s, s.Node, func() {})
		return l.enterProvoked(s.Rand)
	}
	t := l.enterProvoked(s.Rand)
	a.elect(s, a.ledBy(s.Node), nil)
	return t
}

// stopEvery is the interval at which a waiting round checks whether faults have ended.
const stopEvery = 100 * time.Millisecond

func stopped(s *fault.Site) bool {
	select {
	case <-s.Stop:
		return true
	default:
		return false
	}
}

// about draws a log-uniform duration, because latencies and timeouts vary by orders of magnitude.
func about(s *fault.Site, least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), s.Rand.Float64()))
}

// host returns the node with the given host name, or nil.
func (a *Aimer) host(name string) *world.Node {
	for _, n := range a.World.Nodes() {
		if n.Host == name {
			return n
		}
	}
	return nil
}

// process returns the node of a process such as "n2/3", or nil.
func (a *Aimer) process(name string) *world.Node {
	host, _, _ := strings.Cut(name, "/")
	return a.host(host)
}
