package uplink

import (
	"cmp"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

const (
	// silentAfter is how long all heartbeats or dials to a controller must fail before Silent lists it.
	silentAfter = 2 * time.Second
	// dialLifetime is how long a failed dial counts. The broker may need no further connection.
	dialLifetime = 10 * time.Second
)

// SilentController is a controller that does not respond to the broker's heartbeats or new connections.
type SilentController struct {
	Node    int32
	Address string // of the last attempt
	Since   clock.Mono
	Err     error
}

// Silent returns the silent controllers, sorted by ID.
func (u *Uplink) Silent() (list []SilentController) {
	now := u.cfg.Clock.Mono()
	u.state.mu.Lock()
	defer u.state.mu.Unlock()
	for _, c := range u.state.silent { //det:ok sorted below
		if c.Node != UnknownNode && now.Sub(c.Since) >= silentAfter {
			list = append(list, c)
		}
	}
	for _, d := range u.state.failedDials {
		listed := slices.ContainsFunc(list, func(c SilentController) bool { return c.Node == d.Node })
		if d.Node != UnknownNode && d.lasting(now) && !listed {
			list = append(list, d.SilentController)
		}
	}
	slices.SortFunc(list, func(a, b SilentController) int { return cmp.Compare(a.Node, b.Node) })
	return list
}

// noteSilent records a failed heartbeat to the controller with a key.
func (s *state) noteSilent(key string, c SilentController) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if before, known := s.silent[key]; known {
		c.Since = before.Since
	}
	s.silent[key] = c
}

// forgetSilent records that a controller responds, or receives no heartbeats.
func (s *state) forgetSilent(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.silent, key)
}

// failedDials is a series of failed dials to one address.
type failedDials struct {
	SilentController
	last clock.Mono
}

func (d *failedDials) recent(now clock.Mono) bool { return now.Sub(d.last) < dialLifetime }

func (d *failedDials) lasting(now clock.Mono) bool {
	return d.recent(now) && d.last.Sub(d.Since) >= silentAfter
}

// noteDial records the result of a dial.
func (s *state) noteDial(now clock.Mono, to endpoint, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	series := failedDials{SilentController{Node: to.node, Address: to.addr, Since: now, Err: err}, now}
	s.failedDials = slices.DeleteFunc(s.failedDials, func(d failedDials) bool {
		if d.Address == to.addr && d.recent(now) {
			series.Since = d.Since
		}
		return d.Address == to.addr || !d.recent(now)
	})
	if err != nil {
		s.failedDials = append(s.failedDials, series)
	}
}

// stranded reports whether new connections to an endpoint fail.
func (s *state) stranded(now clock.Mono, to endpoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.failedDials, func(d failedDials) bool { return d.Address == to.addr && d.lasting(now) })
}
