package access

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/moldau/moldau/broker/config"
)

// LoginCount is the number of SASL authentications with one mechanism on one listener.
type LoginCount struct {
	Listener, Mechanism string
	Succeeded, Failed   uint64
}

type loginKind struct{ listener, mechanism string }

type loginCounters struct{ succeeded, failed atomic.Uint64 }

// newLoginCounters returns counters for each enabled mechanism. The map never changes.
func newLoginCounters(of map[string]config.Login) map[loginKind]*loginCounters {
	all := map[loginKind]*loginCounters{}
	for listener, login := range of { //det:ok fills a map
		for _, mechanism := range login.Mechanisms {
			all[loginKind{listener, mechanism}] = &loginCounters{}
		}
	}
	return all
}

// Counts returns the authentications since the node started, sorted by listener and mechanism.
func (l *Logins) Counts() (out []LoginCount) {
	for _, listener := range slices.Sorted(maps.Keys(l.cfg.Of)) {
		for _, mechanism := range slices.Compact(slices.Sorted(slices.Values(l.cfg.Of[listener].Mechanisms))) {
			c := l.counters[loginKind{listener, mechanism}]
			out = append(out, LoginCount{listener, mechanism, c.succeeded.Load(), c.failed.Load()})
		}
	}
	return out
}
