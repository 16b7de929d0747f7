package soak

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// kind is a fault or an operation.
type kind string

const (
	kill        kind = "kill"
	pause       kind = "pause"
	fillDisk    kind = "fill the disk of"
	stopStore   kind = "stop the store"
	freezeStore kind = "freeze the store"
	addBroker   kind = "add"
	rotateKeys  kind = "rotate the keys"
	rewriteKeys kind = "rewrite the records with the newest keys"
	upgrade     kind = "upgrade"
	finalize    kind = "finalize the upgrade"

	restart           kind = "restart"
	renewCertificates kind = "renew the certificates"
)

const (
	newBroker = "node4"
	// stepInterval is the time between steps, unless the run is too short for the required ones.
	stepInterval     = 30 * time.Second
	holdMin, holdMax = time.Second, 15 * time.Second
)

var (
	voters = []string{"node1", "node2", "node3"}
	// others lists the processes that are not nodes of the primary cluster.
	others = []string{"registry", "connect", "sql", "mirror", "worker", "standby"}
)

// event is a fault or an operation, with the name of its process if it has one.
type event struct {
	kind   kind
	target string
}

func (e event) String() string { return strings.TrimSpace(string(e.kind) + " " + e.target) }

// step is a set of events that overlap. At most one of them affects a node of the primary cluster.
type step struct {
	// at is the earliest start. A step also waits for the recovery from the previous one.
	at time.Duration
	// hold is how long the faults last at least.
	hold   time.Duration
	events []event
}

func (s step) String() string {
	var names []string
	for _, e := range s.events {
		names = append(names, e.String())
	}
	return fmt.Sprintf("%s (%s)", strings.Join(names, ", "), s.hold)
}

// schedule is the plan of a run.
type schedule struct {
	steps []step
	// steady is the index of the first steady step. From there on, only the victim restarts, so that
	// the other processes live long enough to show a leak.
	steady int
	// victim is also the node with the small disk.
	victim string
}

func (s schedule) String() string {
	var text strings.Builder
	for i, step := range s.steps {
		if i == s.steady {
			fmt.Fprintf(&text, "from here on, only %s restarts\n", s.victim)
		}
		fmt.Fprintf(&text, "%3d %7s  %s\n", i+1, step.at, step)
	}
	return text.String()
}

// planner builds a schedule.
type planner struct {
	schedule
	rng *rand.Rand
	// nodes lists the nodes that run after the steps so far.
	nodes []string
}

// plan returns the schedule of a seed. Every kind of event occurs, however short the duration is. Without
// an upgrade, the nodes get new certificates and a rolling restart.
func plan(seed uint64, duration time.Duration, withUpgrade bool) schedule {
	p := &planner{rng: rand.New(rand.NewPCG(seed, 0)), nodes: slices.Clone(voters)}
	p.victim = p.pick(voters)
	const required = 11
	spare := max(0, int(duration/stepInterval)-required)
	early := p.rng.IntN(2) == 0
	if early {
		p.addBroker()
	}
	p.addFaults(spare / 8)
	if withUpgrade {
		p.addUpgrade(spare / 8)
	} else {
		p.addRestarts(spare / 8)
	}
	if !early {
		p.addBroker()
	}
	p.add(event{kill, p.pick(p.nodes)}, event{kill, p.pick(others)})
	p.addFaults(spare / 4)

	p.steady = len(p.steps)
	p.add(event{kill, p.victim}, event{pause, p.pick(others)})
	p.add(event{pause, p.pick(p.nodes)}, event{kind: freezeStore})
	p.add(event{fillDisk, p.victim})
	p.add(event{kind: stopStore})
	p.add(event{kind: rotateKeys}, event{kind: rewriteKeys})
	p.addFaults(spare / 2)
	steady := p.steps[p.steady:]
	p.rng.Shuffle(len(steady), func(i, j int) { steady[i], steady[j] = steady[j], steady[i] })

	for i := range p.steps {
		p.steps[i].at = (duration * time.Duration(i) / time.Duration(len(p.steps))).Truncate(time.Second)
	}
	return p.schedule
}

func (p *planner) pick(names []string) string { return names[p.rng.IntN(len(names))] }

func (p *planner) add(events ...event) {
	hold := holdMin + time.Duration(p.rng.Int64N(int64(holdMax-holdMin)))
	p.steps = append(p.steps, step{hold: hold.Round(100 * time.Millisecond), events: events})
}

func (p *planner) addBroker() {
	p.add(event{addBroker, newBroker})
	p.nodes = append(p.nodes, newBroker)
}

// addUpgrade upgrades one node per step, together with some of the other processes, and then finalizes.
func (p *planner) addUpgrade(faults int) {
	nodes := len(p.nodes)
	rest := p.rng.Perm(len(others))
	for i, n := range p.rng.Perm(nodes) {
		events := []event{{upgrade, p.nodes[n]}}
		for _, o := range rest[i*len(rest)/nodes : (i+1)*len(rest)/nodes] {
			events = append(events, event{upgrade, others[o]})
		}
		p.add(events...)
		p.addFaults((faults + nodes - 1 - i) / nodes)
	}
	p.add(event{kind: finalize})
}

// addRestarts renews the certificates, and then restarts one node per step.
func (p *planner) addRestarts(faults int) {
	p.add(event{kind: renewCertificates})
	p.addFaults(faults)
	for _, n := range p.rng.Perm(len(p.nodes)) {
		p.add(event{restart, p.nodes[n]})
	}
}

// addFaults adds steps that combine a fault of a node, of another process and of the store.
func (p *planner) addFaults(steps int) {
	for range steps {
		killed := p.pick(p.nodes)
		other := event{[]kind{kill, kill, pause}[p.rng.IntN(3)], p.pick(others)}
		if p.steady > 0 {
			killed, other.kind = p.victim, pause
		}
		var events []event
		switch p.rng.IntN(8) {
		case 0, 1, 2:
			events = append(events, event{kill, killed})
		case 3, 4:
			events = append(events, event{pause, p.pick(p.nodes)})
		case 5:
			events = append(events, event{fillDisk, p.victim})
		case 6:
			p.add(event{kind: rotateKeys}, other)
			continue
		}
		if len(events) == 0 || p.rng.IntN(2) == 0 {
			events = append(events, other)
		}
		if p.rng.IntN(4) == 0 {
			events = append(events, event{kind: []kind{stopStore, freezeStore}[p.rng.IntN(2)]})
		}
		p.add(events...)
	}
}
