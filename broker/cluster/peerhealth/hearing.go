package peerhealth

import (
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

// contactLifetime is how long a request shows that a broker reaches a voter. A starting broker sends no
// heartbeats. It tries the voters in turn, and can wait a second for the active controller in between.
const contactLifetime = 5 * time.Second

// gapLifetime is how long a gap between a broker's heartbeats counts against the link.
const gapLifetime = time.Minute

// Contacts records when each broker last sent a request to a voter, and the gaps between its heartbeats.
type Contacts struct {
	// Gap is the shortest interval between two heartbeats that counts as a gap.
	Gap time.Duration

	list []lastRequest
	// awake is the last time at which the voter has run, and resumed is the end of its last pause.
	awake, resumed clock.Mono
}

type lastRequest struct {
	broker    int32
	connected bool
	at        clock.Mono
	beatAt    clock.Mono    // of the last heartbeat on the current connection, or 0
	gaps      [2]clock.Mono // the ends of the last gaps, the latest first, or 0
}

// Awake records that the voter is running. Its own pauses are no gaps.
func (c *Contacts) Awake(now clock.Mono) {
	if now.Sub(c.awake) > c.Gap/2 {
		c.resumed = now
	}
	c.awake = now
}

// Note records a request.
func (c *Contacts) Note(now clock.Mono, broker int32) {
	r := c.of(broker)
	r.connected = true
	r.at = now
}

// NoteHeartbeat records a heartbeat, or that one is still waiting for its response.
func (c *Contacts) NoteHeartbeat(now clock.Mono, broker int32) {
	c.Note(now, broker)
	r := c.of(broker)
	if r.beatAt != 0 && now.Sub(max(r.beatAt, c.resumed)) >= c.Gap {
		r.gaps = [2]clock.Mono{now, r.gaps[0]}
	}
	r.beatAt = now
}

// Forget records that a broker's connection has closed.
func (c *Contacts) Forget(broker int32) {
	r := c.of(broker)
	r.connected = false
	r.beatAt = 0
}

func (c *Contacts) of(broker int32) *lastRequest {
	i := slices.IndexFunc(c.list, func(r lastRequest) bool { return r.broker == broker })
	if i < 0 {
		i = len(c.list)
		c.list = append(c.list, lastRequest{broker: broker})
	}
	return &c.list[i]
}

// Testimony returns the voter's contacts with the registered brokers, and forgets the others.
func (c *Contacts) Testimony(now clock.Mono, registered func(broker int32) bool) (t Testimony) {
	c.list = slices.DeleteFunc(c.list, func(r lastRequest) bool { return !registered(r.broker) })
	for _, r := range c.list {
		if r.connected {
			t.Heard = append(t.Heard, Contact{Broker: r.broker, Age: now.Sub(r.at)})
		}
		if r.gaps[0] != 0 && now.Sub(r.gaps[0]) < gapLifetime {
			t.Gaps = append(t.Gaps, Contact{Broker: r.broker, Age: now.Sub(r.gaps[0])})
		}
	}
	return t
}

// Lossy reports whether most of the brokers that the voter hears, and at least two, have had repeated gaps. The
// voter is what those links have in common. self is the broker in the voter's process.
func (c *Contacts) Lossy(now clock.Mono, self int32) bool {
	var repeated, steady int
	for _, r := range c.list {
		switch {
		case r.broker == self, now.Sub(r.at) > contactLifetime:
		case r.gaps[1] != 0 && now.Sub(r.gaps[1]) < gapLifetime:
			repeated++
		default:
			steady++
		}
	}
	return repeated > max(steady, 1)
}

// Contact is the time since a broker's last request.
type Contact struct {
	Broker int32
	Age    time.Duration
}

// Hearing lists the contacts of one voter.
type Hearing []Contact

// Age returns the time since a broker's last request, or Never.
func (h Hearing) Age(broker int32) time.Duration {
	i := slices.IndexFunc(h, func(c Contact) bool { return c.Broker == broker })
	if i < 0 {
		return Never
	}
	return h[i].Age
}

// Beyond returns the brokers that this voter hears and the other does not. session is the brokers' session
// timeout. A broker that has failed stopped sending to both at about the same time, and is not listed.
func (h Hearing) Beyond(other Hearing, session time.Duration) (brokers []int32) {
	for _, c := range h {
		theirs := other.Age(c.Broker)
		if theirs >= session && c.Age <= max(contactLifetime, session) && theirs-c.Age > session/2 {
			brokers = append(brokers, c.Broker)
		}
	}
	slices.Sort(brokers)
	return brokers
}
