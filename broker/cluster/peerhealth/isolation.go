package peerhealth

import (
	"math"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

// Never is the time since an event that has not happened.
const Never = time.Duration(math.MaxInt64)

// probeSpacing limits the rate at which a broker without a controller probes peers that respond. All
// brokers do so while the controllers are down.
const probeSpacing = 100 * time.Millisecond

// finding is what the probes of one peer have shown since the broker lost the controller.
type finding int8

const (
	unheard finding = iota
	silent
	noController
	// controllerOnce may only mean that the peer has found a new controller sooner.
	controllerOnce
	controllerTwice
)

type witness struct {
	id       int32
	finding  finding
	unfenced bool // in the broker's last metadata
	probing  bool
	nextAt   clock.Mono
}

// Isolation decides whether a broker without a controller is cut off from the cluster. It is if a peer
// has a controller, or if it reaches fewer than half of the brokers that were unfenced, itself included. Otherwise the
// controllers are down, and leaders cannot change.
type Isolation struct {
	// Limit is the time without a controller after which the broker can be cut off. It must be at least
	// four heartbeat intervals.
	Limit time.Duration

	witnesses []witness
	cutOff    bool
}

// Doubts reports whether a broker that has had no controller for the given time must probe its peers.
// The probes start early, so that their results are known at the limit.
func (s *Isolation) Doubts(silence time.Duration) bool { return silence >= s.Limit/2 }

// Reset records that the broker has a controller.
func (s *Isolation) Reset() { *s = Isolation{Limit: s.Limit} }

// Due returns the peers to probe now. The caller must call Probed for each. registered lists all other
// brokers, because the broker's metadata may be too old to show which are in service.
func (s *Isolation) Due(now clock.Mono, registered, unfenced []int32) (due []int32) {
	s.witnesses = slices.DeleteFunc(s.witnesses, func(w witness) bool { return !slices.Contains(registered, w.id) })
	for _, id := range registered {
		if s.find(id) == nil {
			s.witnesses = append(s.witnesses, witness{id: id, nextAt: now})
		}
		w := s.find(id)
		w.unfenced = slices.Contains(unfenced, id)
		if !w.probing && now >= w.nextAt {
			w.probing = true
			due = append(due, id)
		}
	}
	return due
}

func (s *Isolation) find(id int32) *witness {
	i := slices.IndexFunc(s.witnesses, func(w witness) bool { return w.id == id })
	if i < 0 {
		return nil
	}
	return &s.witnesses[i]
}

// Probed records the result of a probe. silence is the peer's own time without a controller.
func (s *Isolation) Probed(now clock.Mono, id int32, silence time.Duration, err error) {
	w := s.find(id)
	if w == nil || !w.probing {
		return
	}
	w.probing = false
	w.nextAt = now.Add(max(suspectInterval, time.Duration(len(s.witnesses))*probeSpacing))
	switch {
	case err != nil:
		w.finding = silent
	case silence > s.Limit/4:
		w.finding = noController
	case w.finding >= controllerOnce, s.cutOff:
		w.finding = controllerTwice
	default:
		w.finding = controllerOnce
		w.nextAt = now.Add(s.Limit / 2)
	}
}

// Decide reports whether the broker is cut off after the given time without a controller.
func (s *Isolation) Decide(silence time.Duration) (cutOff bool) {
	reached, missed := 1, 0
	for _, w := range s.witnesses {
		switch {
		case !w.unfenced:
		case w.finding == silent:
			missed++
		default:
			reached++
		}
	}
	leftBehind := slices.ContainsFunc(s.witnesses, func(w witness) bool { return w.finding == controllerTwice })
	s.cutOff = silence >= s.Limit && (reached < missed || leftBehind)
	return s.cutOff
}
