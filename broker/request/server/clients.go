package server

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

const (
	// clientsMax limits the clients whose traffic is counted.
	clientsMax = 1000
	// clientIDBytesMax is the length of the prefix of a client ID that identifies a client.
	clientIDBytesMax = 128
	// clientSweepEvery is the shortest time between two evictions from a full table.
	clientSweepEvery = 10 * time.Second
	// requestWeightBytes is the weight of a request relative to a byte, for evictions.
	requestWeightBytes = 1000
)

// clientKey identifies a client across its connections.
type clientKey struct {
	id, host  string
	principal acl.Principal
}

func (k clientKey) party() healthapi.Party {
	return healthapi.Party{Name: k.id, Principal: k.principal.String(), Host: k.host}
}

// client counts the traffic of a client.
type client struct {
	clientKey
	bytesIn, bytesOut, requests atomic.Uint64
	// retryAt is the clock.Mono from which a connection looks its client up again. It is 0 while the
	// client is in the table.
	retryAt atomic.Int64
	swept   uint64 // the weight at the last sweep; guarded by the table's lock
}

func (c *client) weight() uint64 {
	return c.bytesIn.Load() + c.bytesOut.Load() + requestWeightBytes*c.requests.Load()
}

// clientTable holds the busiest clients.
type clientTable struct {
	mu        sync.Mutex
	byKey     map[clientKey]*client
	list      []*client
	nextSweep clock.Mono
}

// find returns the counters of a client. If the table is full, they are not listed.
func (t *clientTable) find(key clientKey, now clock.Mono) *client {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.byKey[key]; c != nil {
		return c
	}
	if len(t.list) == clientsMax && now.Sub(t.nextSweep) >= 0 {
		t.sweep(now)
	}
	c := &client{clientKey: key}
	if len(t.list) == clientsMax {
		c.retryAt.Store(int64(t.nextSweep))
		return c
	}
	if t.byKey == nil {
		t.byKey = map[clientKey]*client{}
	}
	t.byKey[key], t.list = c, append(t.list, c)
	return c
}

// sweep evicts the half of the clients that had the least traffic since the previous sweep.
func (t *clientTable) sweep(now clock.Mono) {
	t.nextSweep = now.Add(clientSweepEvery)
	recent := make(map[*client]uint64, len(t.list))
	for _, c := range t.list {
		weight := c.weight()
		recent[c], c.swept = weight-c.swept, weight
	}
	slices.SortStableFunc(t.list, func(a, b *client) int { return cmp.Compare(recent[b], recent[a]) })
	for _, c := range t.list[clientsMax/2:] {
		delete(t.byKey, c.clientKey)
		c.retryAt.Store(int64(t.nextSweep))
	}
	t.list = slices.Delete(t.list, clientsMax/2, clientsMax)
}

// countRequest attributes a request to its client. Handshakes and the fetches of followers have no client.
// It allocates only if the connection's client changes.
func (c *Conn) countRequest(req *Request, bytes int) {
	if c.Unproven || isHandshake(req.Key) {
		return
	}
	if c.overlaps.Load() {
		c.client.Store(nil)
		return
	}
	id := req.ClientID[:min(len(req.ClientID), clientIDBytesMax)]
	counters := c.client.Load()
	if counters == nil || counters.id != string(id) || counters.principal != c.Principal || counters.isDue(req.times.arrived) {
		counters = c.srv.stats.clients.find(clientKey{id: string(id), host: c.Host, principal: c.Principal}, req.times.arrived)
		c.client.Store(counters)
	}
	counters.requests.Add(1)
	counters.bytesIn.Add(uint64(bytes))
}

// isDue reports whether the client is not in the table, and may now find space there.
func (c *client) isDue(now clock.Mono) bool {
	at := c.retryAt.Load()
	return at != 0 && now.Sub(clock.Mono(at)) >= 0
}

// countSent counts the bytes of responses.
func (c *Conn) countSent(bytes uint64) {
	c.srv.stats.bytesOut.Add(bytes)
	if counters := c.client.Load(); counters != nil {
		counters.bytesOut.Add(bytes)
	}
}

// Clients returns the traffic of the busiest clients.
func (s *Server) Clients() []healthapi.Traffic {
	t := &s.stats.clients
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]healthapi.Traffic, len(t.list))
	for i, c := range t.list {
		all[i] = healthapi.Traffic{Party: c.party(), BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(), Requests: c.requests.Load()}
	}
	return all
}
