package server

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/histogram"
)

// Stats holds a server's statistics. Connections and BudgetUsed are gauges, and the other numbers
// only increase.
type Stats struct {
	Connections    int64
	Accepted       uint64
	BytesIn        uint64
	BytesOut       uint64
	Refused        uint64 // connections closed for a malformed or unsupported request
	OverHost       uint64 // connections closed for exceeding a per-address limit
	BlockedNanos   uint64 // time that listeners waited for a connection to close
	ThrottledNanos uint64 // time that listeners waited because of connection rate limits
	Evicted        uint64
	BudgetUsed     int64
	Requests       []RequestStats // for the kinds that were received, sorted by API key
	Slow           []SlowRequest  // the latest, oldest first
}

// RequestStats counts the requests of one kind.
type RequestStats struct {
	Key      int16
	Follower bool // a follower's Fetch
	Count    uint64
	Bytes    uint64
	// Times holds the duration of each Phase, for completed requests.
	Times [Phases]histogram.Counts
}

type counters struct {
	connections atomic.Int64
	accepted    atomic.Uint64
	rejected    atomic.Uint64
	overHost    atomic.Uint64
	blocked     atomic.Uint64 // nanoseconds
	throttled   atomic.Uint64 // nanoseconds
	bytesIn     atomic.Uint64
	bytesOut    atomic.Uint64
	kinds       [kindsMax]atomic.Pointer[requestCounters]
	slow        slowRequests
	clients     clientTable
}

// followerFetches is the request kind for follower fetches. All other kinds are API keys.
const (
	followerFetches = kmsg.MaxKey + 1
	kindsMax        = kmsg.MaxKey + 2
)

type requestCounters struct {
	requests, bytes atomic.Uint64
	times           [Phases]histogram.Histogram
}

// of returns the counters of a request kind, creating them on first use.
func (s *counters) of(kind int16) *requestCounters {
	if k := s.kinds[kind].Load(); k != nil {
		return k
	}
	s.kinds[kind].CompareAndSwap(nil, &requestCounters{})
	return s.kinds[kind].Load()
}

func (s *counters) request(kind int16, bytes int) {
	k := s.of(kind)
	k.requests.Add(1)
	k.bytes.Add(uint64(bytes))
}

// Connections returns Stats.Connections. It is cheaper than Stats.
func (s *Server) Connections() int { return int(s.stats.connections.Load()) }

// Stats returns a snapshot of the server's counters.
func (s *Server) Stats() Stats {
	st := Stats{
		Connections: s.stats.connections.Load(),
		Accepted:    s.stats.accepted.Load(),
		Refused:     s.stats.rejected.Load(),
		OverHost:    s.stats.overHost.Load(), BlockedNanos: s.stats.blocked.Load(), ThrottledNanos: s.stats.throttled.Load(),
		BytesIn:    s.stats.bytesIn.Load(),
		BytesOut:   s.stats.bytesOut.Load(),
		Evicted:    s.budget.Evicted() + s.followers.Evicted(),
		BudgetUsed: s.budget.Used(),
		Slow:       s.stats.slow.all(),
	}
	for kind := range s.stats.kinds {
		k := s.stats.kinds[kind].Load()
		if k == nil {
			continue
		}
		r := RequestStats{Key: int16(kind), Count: k.requests.Load(), Bytes: k.bytes.Load()}
		if kind == followerFetches {
			r.Key, r.Follower = keyFetch, true
		}
		for p := range k.times {
			k.times[p].AddTo(&r.Times[p])
		}
		st.Requests = append(st.Requests, r)
	}
	return st
}
