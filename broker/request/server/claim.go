package server

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/clock"
)

const (
	// RecordBytesDefault is the default of Config.RecordBytes.
	RecordBytesDefault = 128 << 20
	// A response should take 1/allowanceShare of the free memory, within the following limits. Responses
	// thus shrink long before they have to wait.
	allowanceShare    = 8
	allowanceBytesMin = 64 << 10
	allowanceBytesMax = 8 << 20
	// claimedWriteBytes is the size of one write of a response that has a claim. A client counts as
	// stalled if it does not read that much within writeStalledAfter.
	claimedWriteBytes = 256 << 10
)

// claims limits the records that responses hold in memory until their clients have read them.
//
// A request waits only while it holds nothing, so requests cannot wait for each other in a cycle. While
// requests wait, the janitor closes the connections of stalled clients.
type claims struct {
	max int64

	mu      sync.Mutex
	used    int64
	holders map[*Claim]struct{}
	waiters []*claimWaiter // oldest first
	newest  bool           // the newest waiter is next, instead of the oldest
}

// claimWaiter is a call of Claim.Await.
type claimWaiter struct {
	claim *Claim
	bytes int64
	// pipelined is set if the client has already sent its next request. The waiter's place in the
	// queue then does not show that the client was active recently.
	pipelined bool
	granted   chan struct{}
}

func newClaims(maxBytes int64) *claims {
	return &claims{max: maxBytes, holders: map[*Claim]struct{}{}}
}

// Claim is the memory for the records of a connection's current response. Only the reader goroutine
// may call its methods. The server releases the memory when it has sent the response.
type Claim struct {
	conn     *Conn
	bytes    atomic.Int64 // changed under claims.mu
	progress atomic.Int64 // clock.Mono at which the client last read a part of the response
	state    claimState   // guarded by claims.mu
}

type claimState int

const (
	claimFilling  claimState = iota // the handler builds the response
	claimSending                    // the response waits for the client
	claimEvicting                   // the connection is about to close
)

// Claim returns the connection's claim on the memory for records.
func (c *Conn) Claim() *Claim { return &c.claim }

// Allowance returns the number of bytes that the response should not exceed, except with its first
// batch. The handler calls it before it reads records.
func (c *Claim) Allowance() int {
	if held := c.bytes.Load(); held > 0 {
		return int(held)
	}
	m := c.conn.srv.claims
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.waiters) > 0 {
		return allowanceBytesMin
	}
	return int(min(max((m.max-m.used)/allowanceShare, allowanceBytesMin), allowanceBytesMax))
}

// Hold sets the size of the claim without waiting. It returns false if the claim would have to grow,
// and the memory is not available.
func (c *Claim) Hold(bytes int) bool {
	n, held := int64(bytes), c.bytes.Load()
	if n == held {
		return true
	}
	m := c.conn.srv.claims
	m.mu.Lock()
	defer m.mu.Unlock()
	if n > held && (len(m.waiters) > 0 || !m.fits(n-held)) {
		return false
	}
	m.resize(c, n)
	m.grant()
	return true
}

// Await releases the claim, and then waits until it has the given size. It returns false if the
// connection closes first.
func (c *Claim) Await(bytes int) bool {
	conn, m := c.conn, c.conn.srv.claims
	w := &claimWaiter{claim: c, bytes: int64(bytes), pipelined: len(conn.in) > conn.inFrom}
	w.granted = make(chan struct{})
	m.mu.Lock()
	m.resize(c, 0)
	m.waiters = append(m.waiters, w)
	m.grant()
	m.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-conn.closed:
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiters = slices.DeleteFunc(m.waiters, func(other *claimWaiter) bool { return other == w })
	m.resize(c, 0) // it may have been granted concurrently
	m.grant()
	return false
}

// send records that the response now depends on the client.
func (c *Claim) send(now clock.Mono) {
	if c.bytes.Load() == 0 {
		return
	}
	c.progress.Store(int64(now))
	m := c.conn.srv.claims
	m.mu.Lock()
	defer m.mu.Unlock()
	c.state = claimSending
}

// fits reports whether n more bytes are available. One batch of any size fits if no memory is in use.
func (m *claims) fits(n int64) bool { return m.used == 0 || m.used+n <= m.max }

func (m *claims) resize(c *Claim, n int64) {
	m.used += n - c.bytes.Swap(n)
	if n > 0 {
		m.holders[c] = struct{}{}
		return
	}
	delete(m.holders, c)
	c.state = claimFilling
}

// grant gives memory alternately to the oldest and to the newest waiter. The oldest cannot starve, and
// an active consumer does not wait until all stalled consumers before it have been evicted.
func (m *claims) grant() {
	for len(m.waiters) > 0 {
		at := m.next()
		w := m.waiters[at]
		if !m.fits(w.bytes) {
			return
		}
		m.newest = !m.newest
		m.waiters = slices.Delete(m.waiters, at, at+1)
		m.resize(w.claim, w.bytes)
		close(w.granted)
	}
}

// next returns the index of the waiter whose turn it is.
func (m *claims) next() int {
	for at := len(m.waiters) - 1; m.newest && at > 0; at-- {
		if !m.waiters[at].pipelined {
			return at
		}
	}
	return 0
}

// contended reports whether any request is waiting.
func (m *claims) contended() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.waiters) > 0
}

// sweep evicts as many stalled clients as the waiting requests need, but at most evictionsMax. The
// client that has been stalled longest is first. The janitor calls it.
func (m *claims) sweep(now clock.Mono) {
	for _, c := range m.victims(now) {
		c.conn.evict(errUnread)
	}
}

// victims chooses the claims that sweep evicts.
func (m *claims) victims(now clock.Mono) (victims []*Claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.waiters) == 0 {
		return nil
	}
	missing := m.used - m.max
	for _, w := range m.waiters {
		missing += w.bytes
	}
	type stall struct {
		claim *Claim
		since clock.Mono
	}
	var stalls []stall
	for c := range m.holders { //det:ok sorted below
		since := clock.Mono(c.progress.Load())
		if c.state == claimEvicting {
			missing -= c.bytes.Load()
		} else if c.state == claimSending && now.Sub(since) >= writeStalledAfter {
			stalls = append(stalls, stall{c, since})
		}
	}
	slices.SortFunc(stalls, func(a, b stall) int {
		return cmp.Or(cmp.Compare(a.since, b.since), cmp.Compare(a.claim.conn.id, b.claim.conn.id))
	})
	for _, s := range stalls {
		if missing <= 0 || len(victims) == evictionsMax {
			break
		}
		s.claim.state = claimEvicting
		missing -= s.claim.bytes.Load()
		victims = append(victims, s.claim)
	}
	return victims
}
