package peerhealth

import (
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

// contactLifetime is how long a request shows that a broker reaches a voter. A starting broker sends no
// heartbeats. It tries the voters in turn, and can wait a second for the active controller in between.
const contactLifetime = 5 * time.Second

// Contacts records when each broker last sent a request to a voter. The zero value is empty.
type Contacts struct {
	list []lastRequest
}

type lastRequest struct {
	broker int32
	at     clock.Mono
}

// Note records a request.
func (c *Contacts) Note(now clock.Mono, broker int32) {
	for i := range c.list {
		if c.list[i].broker == broker {
			c.list[i].at = now
			return
		}
	}
	c.list = append(c.list, lastRequest{broker, now})
}

// Forget records that a broker's connection has closed.
func (c *Contacts) Forget(broker int32) {
	c.list = slices.DeleteFunc(c.list, func(r lastRequest) bool { return r.broker == broker })
}

// Hearing returns the ages of the contacts.
func (c *Contacts) Hearing(now clock.Mono) Hearing {
	h := make(Hearing, len(c.list))
	for i, r := range c.list {
		h[i] = Contact{Broker: r.broker, Age: now.Sub(r.at)}
	}
	return h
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
