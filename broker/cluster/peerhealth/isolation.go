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

// testimony is what the probes of one peer have shown since the broker lost the controller.
type testimony int8

const (
	unheard testimony = iota
	silent
	noController
	// controllerOnce may only mean that the peer has found a new controller sooner.
	controllerOnce
	controllerTwice
)

type witness struct {
	id        int32
	testimony testimony
	probing   bool
	nextAt    clock.Mono
}

// Isolation decides whether a broker without a controller is cut off from the cluster. It is if a peer
// has a controller, or if no peer responds. Otherwise the controllers are down, and leaders cannot change.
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
func (s *Isolation) Due(now clock.Mono, registered []int32) (due []int32) {
	s.witnesses = slices.DeleteFunc(s.witnesses, func(w witness) bool { return !slices.Contains(registered, w.id) })
	for _, id := range registered {
		if s.find(id) == nil {
			s.witnesses = append(s.witnesses, witness{id: id, nextAt: now})
		}
		w := s.find(id)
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
		w.testimony = silent
	case silence > s.Limit/4:
		w.testimony = noController
	case w.testimony >= controllerOnce, s.cutOff:
		w.testimony = controllerTwice
	default:
		w.testimony = controllerOnce
		w.nextAt = now.Add(s.Limit / 2)
	}
}

// Decide reports whether the broker is cut off after the given time without a controller.
func (s *Isolation) Decide(silence time.Duration) (cutOff bool) {
	responds := slices.ContainsFunc(s.witnesses, func(w witness) bool { return w.testimony != silent })
	alone := len(s.witnesses) > 0 && !responds
	leftBehind := slices.ContainsFunc(s.witnesses, func(w witness) bool { return w.testimony == controllerTwice })
	s.cutOff = silence >= s.Limit && (alone || leftBehind)
	return s.cutOff
}
