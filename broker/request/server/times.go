package server

import (
	"time"

	"github.com/moldau/moldau/clock"
)

// Phase is one part of a request's processing time, as in Kafka's request metrics.
type Phase int

// The phases after Total are consecutive and add up to Total.
const (
	// Total is the time from the last byte of the request to the last byte of the response.
	Total Phase = iota
	// RequestQueue is the time spent waiting for earlier requests on the connection, or for a turn.
	RequestQueue
	// Local is the processing time on the connection's goroutine.
	Local
	// Remote is the time spent waiting for the disk and the in-sync replicas (Produce), for records
	// (Fetch), for the controller, or for group members.
	Remote
	// ResponseQueue is the time that a completed response waits for earlier responses.
	ResponseQueue
	// ResponseSend is the time spent encoding and writing the response.
	ResponseSend
	// Phases is the number of phases.
	Phases
)

// times holds the timestamps of one request, for metrics.
type times struct {
	arrived   clock.Mono // its last byte was read
	started   clock.Mono // the handler started
	worked    clock.Mono // the handler returned or handed the request off
	completed clock.Mono // the response was complete
	taken     clock.Mono // the writer picked up the response
	// waited is how long the handler was blocked before worked.
	waited time.Duration
}

// Now reads the server's clock.
func (r *Request) Now() clock.Mono { return r.Conn.now() }

// Waited records that the handler was blocked from since until now. That time counts as Remote
// instead of Local.
func (r *Request) Waited(since clock.Mono) {
	r.times.waited += r.Conn.now().Sub(since)
}

// Worked returns how long the handler has worked on the request, excluding waits.
func (r *Request) Worked() time.Duration {
	return r.Conn.now().Sub(r.times.started) - r.times.waited
}

// kind returns the kind under which the request is counted.
func (r *Request) kind() int16 {
	if r.Key == keyFetch && r.Conn.overlaps.Load() {
		return followerFetches
	}
	return r.Key
}

// recordTimes records the times of a request whose response was written at end.
func (c *Conn) recordTimes(kind int16, t *times, end clock.Mono) {
	took := [Phases]time.Duration{
		Total:         end.Sub(t.arrived),
		RequestQueue:  t.started.Sub(t.arrived),
		Local:         t.worked.Sub(t.started) - t.waited,
		Remote:        t.waited + t.completed.Sub(t.worked),
		ResponseQueue: t.taken.Sub(t.completed),
		ResponseSend:  end.Sub(t.taken),
	}
	k := c.srv.stats.of(kind)
	for phase, d := range took {
		k.times[phase].Observe(d)
	}
	if slow(kind, &took) {
		r := SlowRequest{Key: kind, Listener: c.Listener.Name, Host: c.Host, Ended: end, Times: took}
		r.Client.Host = c.Host
		if sender := c.client.Load(); sender != nil {
			r.Client = sender.party()
		}
		c.srv.stats.slow.add(r)
	}
}
