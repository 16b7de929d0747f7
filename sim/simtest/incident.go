package simtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// Incident is the name of a fault that [Cluster.Inject] can inject.
type Incident string

const (
	// LostAck closes a producer's connection after the broker has stored a write, and before the
	// producer receives the acknowledgement.
	LostAck Incident = "lost-ack"
	// LeaderKilled kills a partition's leader during a write or a read. The broker restarts after
	// 3 to 6 seconds.
	LeaderKilled Incident = "leader-killed"
	// RollingRestart stops each broker in turn with a controlled shutdown, for 1 to 2 seconds. A
	// write or a read triggers it.
	RollingRestart Incident = "rolling-restart"
	// CoordinatorMoved moves a group's coordinator to another broker during an offset commit. The
	// seed selects one of two variants. Either the commit fails with NOT_COORDINATOR, or the commit
	// is stored and its response is lost.
	CoordinatorMoved Incident = "coordinator-moved"
	// ConsumerPaused pauses a group member that has just received records, until its session has
	// expired and the group has rebalanced. The pause holds all requests and responses with the
	// member's client ID, and blocks [Cluster.PausePoint].
	ConsumerPaused Incident = "consumer-paused"
	// RebalanceStorm lets an extra member join and leave a group 4 to 6 times, starting when a
	// member receives records. The extra member consumes and commits nothing.
	RebalanceStorm Incident = "rebalance-storm"
	// ZoneLost cuts the power of a partition leader's zone during a write or a read, for 10 to 20
	// seconds. Unlike a killed broker, the broker does not close its connections, so clients must
	// time out.
	ZoneLost Incident = "zone-lost"
	// None injects nothing. Use it to get a verdict on a run without faults.
	None Incident = "none"
)

// Incidents returns all incidents except None.
func Incidents() []Incident {
	return []Incident{LostAck, LeaderKilled, RollingRestart, CoordinatorMoved, ConsumerPaused, RebalanceStorm, ZoneLost}
}

const (
	// skipsMax is the maximum number of matching messages that pass before an incident starts.
	skipsMax = 2
	// triggerTimeout is the time for which a flexible incident waits for a further matching message.
	triggerTimeout = time.Second
	// incidentsMax is the maximum number of calls of Inject.
	incidentsMax = 1000
)

// plan describes an incident. It depends only on the seed and the incident's position.
type plan struct {
	text    string // what the seed has selected
	trigger string // the messages that match
	// match returns a description of the subject of a matching message, and otherwise "". It is
	// called with the cluster's mutex held.
	match func(x *exchange) string
	// flexible is set if the incident also makes sense between two messages.
	flexible bool
	// strikes is set if the fault hits the trigger itself. Otherwise run calls advance when the fault occurs.
	strikes bool
	run     func(t *trigger) error
}

// trigger is the message that starts an incident. The relay holds the message until release.
type trigger struct {
	exchange
	subject  string    // the result of plan.match
	decision chan bool // capacity 1
	released bool
}

// release forwards the message, or closes its connection. Only the first call has an effect.
func (t *trigger) release(forward bool) {
	if !t.released {
		t.released = true
		t.decision <- forward
	}
}

// incident is an injected incident. The cluster's mutex guards its state.
type incident struct {
	name   Incident
	target string // a client ID, or a prefix with "*"; empty matches all clients
	reach  reach
	plan
	skips, matched int
	started        bool
	ended          time.Time // zero until the incident has ended
	err            error
}

// Inject arms an incident and returns immediately. The incident starts at the first, second or
// third request that matches it, as the seed determines. With seed 0, it starts at the first. Call
// Inject after the test has written its input, or use [Cluster.InjectAt], unless those writes should
// trigger the incident.
//
// Incidents run one at a time, in the order of the calls. Each is armed when the previous incident
// has ended and all replicas are in sync again. Inject returns an error for an unknown name, and
// that error also fails the verdict.
func (c *Cluster) Inject(name Incident) error { return c.inject(name, "") }

func (c *Cluster) inject(name Incident, target string) error {
	c.mu.Lock()
	position := len(c.incidents)
	if position >= incidentsMax {
		c.mu.Unlock()
		return fmt.Errorf("cannot inject more than %d incidents", incidentsMax)
	}
	random := c.streams.Stream(fmt.Sprintf("incident/%d/%s", position, name))
	in := &incident{name: name, target: target, skips: random.IntN(skipsMax + 1)}
	if c.cfg.Seed == 0 { // a test without a seed may send a single request
		in.skips = 0
	}
	var err error
	if in.plan, err = c.plan(name, random); err != nil || name == None {
		in.started, in.ended, in.err = true, time.Now(), err
	}
	c.incidents = append(c.incidents, in)
	text := fmt.Sprintf("%s: seed %d plans: at %s number %d, %s", name, c.cfg.Seed, in.trigger, in.skips+1, in.text)
	c.mu.Unlock()
	if target != "" {
		text += fmt.Sprintf(" (aimed at client %q)", target)
	}
	if err == nil && name != None {
		c.logf("%s", text)
	}
	return err
}

func (c *Cluster) plan(name Incident, random *rand.Rand) (plan, error) {
	switch name {
	case LostAck:
		return c.planLostAck(), nil
	case LeaderKilled:
		return c.planLeaderKilled(random), nil
	case RollingRestart:
		return c.planRollingRestart(random), nil
	case CoordinatorMoved:
		return c.planCoordinatorMoved(random), nil
	case ConsumerPaused:
		return c.planConsumerPaused(random), nil
	case RebalanceStorm:
		return c.planRebalanceStorm(random), nil
	case ZoneLost:
		return c.planZoneLost(random), nil
	case None:
		return plan{}, nil
	}
	var names []string
	for _, known := range Incidents() {
		names = append(names, string(known))
	}
	return plan{}, fmt.Errorf("unknown incident %q: must be %s or %s", name, strings.Join(names, ", "), None)
}

// between returns a duration from low to high, in whole milliseconds.
func between(random *rand.Rand, low, high time.Duration) time.Duration {
	return (low + time.Duration(random.Int64N(int64(high-low)))).Truncate(time.Millisecond)
}

// current returns the incident that is armed or running, or nil. The caller must hold mu.
func (c *Cluster) current() *incident {
	for _, in := range c.incidents {
		if in.ended.IsZero() {
			return in
		}
	}
	return nil
}

// intercept presents a message to the current incident. It blocks while the incident holds the
// message, and reports whether to forward it.
func (c *Cluster) intercept(x exchange) bool {
	if x.frame == nil {
		c.noteClient(&x)
		c.noteMember(&x)
	}
	c.awaitResume(x.clientID, false)
	if t := c.offer(x); t != nil {
		return <-t.decision
	}
	return true
}

// offer starts the current incident if x triggers it, and then returns the trigger.
func (c *Cluster) offer(x exchange) *trigger {
	c.mu.Lock()
	defer c.mu.Unlock()
	in := c.current()
	if in == nil || in.started || x.request == nil || !in.aimsAt(x.clientID) {
		return nil
	}
	subject := in.match(&x)
	if subject == "" {
		return nil
	}
	t := &trigger{exchange: x, subject: subject, decision: make(chan bool, 1)}
	if in.matched++; in.matched > in.skips {
		if in.started = c.spawnLocked(func() { c.play(in, t) }); in.started {
			if in.strikes {
				in.reach = reached
			}
			return t
		}
	} else if in.flexible {
		matched := in.matched
		c.spawnLocked(func() { c.playIfIdle(in, t, matched) })
	}
	return nil
}

// playIfIdle starts an incident whose trigger has not arrived, provided that the application still
// has work to do. A consumer may receive all of its input in a single response.
func (c *Cluster) playIfIdle(in *incident, last *trigger, matched int) {
	if c.sleep(triggerTimeout) != nil {
		return
	}
	c.mu.Lock()
	idle := in.matched == matched && c.ledger.pending > 0
	in.started = in.started || idle
	if idle && in.strikes {
		in.reach = exposed
	}
	c.mu.Unlock()
	if idle {
		c.logf("%s: starting early, because no further %s occurred within %v", in.name, in.trigger, triggerTimeout)
		c.play(in, last)
	}
}

// play runs an incident to its end.
func (c *Cluster) play(in *incident, t *trigger) {
	err := in.run(t)
	t.release(true)
	if err == nil {
		err = c.awaitHealthy()
	}
	if err == nil {
		c.logf("%s: ended", in.name)
	} else {
		c.logf("%s: failed: %v", in.name, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	in.ended, in.err = time.Now(), err
}

// problem returns the reason why an incident has not run completely, or nil. The caller must hold mu.
func (c *Cluster) problem(in *incident) error {
	missed := c.missed(in)
	switch {
	case in.err != nil:
		return fmt.Errorf("incident %s failed: %w", in.name, in.err)
	case missed != nil:
		return missed
	case !in.started:
		return fmt.Errorf("incident %s never started: it waited for %s number %d, but saw %d", in.name, in.trigger, in.skips+1, in.matched)
	case in.ended.IsZero():
		return fmt.Errorf("incident %s has not ended", in.name)
	}
	return nil
}

// Unchecked returns an error for each incident that failed, never started or never reached its client,
// unless a verdict has reported it. A test may end during an incident. Call Unchecked after
// [Cluster.Close], as [New] does.
func (c *Cluster) Unchecked() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var problems []error
	for _, in := range c.incidents[c.judged:] {
		if errors.Is(in.err, errClosed) {
			problems = append(problems, c.missed(in))
		} else {
			problems = append(problems, c.problem(in))
		}
	}
	return errors.Join(problems...)
}
