package diagnosis

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	instancesMax = 256
	// retention is how long a broker remembers an instance after its last report.
	retention = 7 * 24 * time.Hour
)

// roster holds the last report of each service instance that is not a child process.
type roster struct {
	mu      sync.Mutex
	entries []*entry
}

type entry struct {
	healthapi.Service
	at clock.Mono
	// successor is set once the instance has replaced another.
	successor bool
}

func (e *entry) silent(now clock.Mono) bool { return now.Sub(e.at) > healthapi.Silence }

// announce stores a report. A principal can change only its own reports.
func (r *roster) announce(s healthapi.Service, now clock.Mono) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Node, s.Exit = nil, ""
	sibling := func(e *entry) bool { return e.Kind == s.Kind && e.Principal == s.Principal }
	i := slices.IndexFunc(r.entries, func(e *entry) bool { return sibling(e) && e.URL == s.URL })
	if i < 0 {
		if len(r.entries) == instancesMax {
			r.entries = slices.DeleteFunc(r.entries, func(e *entry) bool { return e.Stopped || e.silent(now) })
		}
		if len(r.entries) == instancesMax {
			return fmt.Errorf("the broker already tracks %d service instances", instancesMax)
		}
		i = len(r.entries)
		r.entries = append(r.entries, &entry{})
	}
	own := r.entries[i]
	if s.UptimeMs < own.UptimeMs { // a restart at the same address replaces no other instance
		own.successor = true
	}
	own.Service, own.at = s, now
	// An instance may restart with another address. It replaces one that last reported before its start.
	for _, e := range r.entries {
		if !own.successor && sibling(e) && !e.Stopped && e.silent(now) && now.Sub(e.at).Milliseconds() > s.UptimeMs {
			e.Stopped, e.at, own.successor = true, now, true
		}
	}
	return nil
}

// forget marks the instances with a URL as stopped, and reports whether there were any. The mark
// overrides the older reports on other brokers.
func (r *roster) forget(url string, now clock.Mono) (found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		if e.URL == url {
			e.Stopped, e.at, found = true, now, true
		}
	}
	return found
}

func (r *roster) list(now clock.Mono) (all []healthapi.Service) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.entries = slices.DeleteFunc(r.entries, func(e *entry) bool { return now.Sub(e.at) > retention })
	for _, e := range r.entries {
		e.AgeMs = now.Sub(e.at).Milliseconds()
		all = append(all, e.Service)
	}
	return all
}
