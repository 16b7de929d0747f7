package peerhealth

import (
	"slices"
	"time"
)

// settledAfter is how long a voter must have heard a fenced broker without a gap to take over for its sake.
const settledAfter = 3 * time.Second

// Testimony is what a voter knows about its links to the brokers.
type Testimony struct {
	// Heard has the time since each broker's last request, and Gaps the time since the last gap in its heartbeats.
	Heard, Gaps Hearing
}

// SteadyExcept reports whether the voter has had recent gaps with no other broker than one.
func (t Testimony) SteadyExcept(broker int32) bool {
	return !slices.ContainsFunc(t.Gaps, func(c Contact) bool { return c.Broker != broker })
}

// Comparison decides whether another voter hears the brokers better than the active controller.
type Comparison struct {
	// Active and Voter are the node IDs, and Own and Theirs the testimonies.
	Active, Voter int32
	Own, Theirs   Testimony
	// Expiring lists the brokers that are about to be fenced. If it is empty, the survey concerns fenced brokers.
	Expiring []int32
	// Session is the configured session timeout, and SessionOf returns the adapted one of a broker.
	Session   time.Duration
	SessionOf func(broker int32) time.Duration
}

// Losses returns the brokers that only the active controller hears.
func (c Comparison) Losses() []int32 { return c.Own.Heard.Beyond(c.Theirs.Heard, c.Session) }

// Gains returns the brokers that only the voter hears, as far as they speak against the active controller.
//
// If they are a minority, the fault may be theirs. Such a broker counts only if its link to the voter has had no gaps.
// The broker in the voter's own process never counts, because the voter hears it even if its node can call nobody.
func (c Comparison) Gains() []int32 {
	gained := c.Theirs.Heard.Beyond(c.Own.Heard, c.Session)
	steadyFor := settledAfter
	if len(c.Expiring) > 0 {
		// A broker that has failed is silent for both, although their last contacts differ slightly.
		gained = slices.DeleteFunc(slices.Clone(c.Expiring), func(id int32) bool { return !c.hears(c.Theirs, id) })
		steadyFor = gapLifetime
	}
	most := c.missesMost()
	return slices.DeleteFunc(gained, func(id int32) bool {
		doubtful := !most && c.Theirs.Gaps.Age(id) < steadyFor
		return id == c.Voter || c.hears(c.Own, id) || doubtful
	})
}

func (c Comparison) hears(t Testimony, broker int32) bool {
	return t.Heard.Age(broker) < c.SessionOf(broker)/2
}

// missesMost reports whether the active controller misses most of the brokers on other nodes that the voter hears.
func (c Comparison) missesMost() bool {
	var missed, heard int
	for _, theirs := range c.Theirs.Heard {
		switch {
		case theirs.Broker == c.Active, theirs.Age > contactLifetime:
		case c.hears(c.Own, theirs.Broker):
			heard++
		default:
			missed++
		}
	}
	return missed > heard
}
