package api

import (
	"cmp"
	"errors"

	"github.com/moldau/moldau/broker/request/server"
)

// errNoMemory means that the node has no memory for a partition's records. The client never sees it.
var errNoMemory = errors.New("no memory for the response")

// readWithMemory reads the records of a consumer's fetch. If there is no memory for any of them, it waits
// and reads again. It returns false if the connection closes first.
func (c *fetchCall) readWithMemory(req *server.Request) bool {
	for needed := c.read(0); needed > 0; needed = c.read(needed) {
		c.req.release()
		req.Release()
		since := req.Now()
		if !c.claim.Await(needed) {
			return false
		}
		req.Waited(since)
	}
	return true
}

// fetchClaim charges the records that one response holds in memory to its connection's claim.
type fetchClaim struct {
	claim   *server.Claim
	held    int // the size of the claim
	used    int // the part of held that records use
	needed  int // the first size of the claim that was not available, or 0
	allowed int // the result of allowance, or 0 before the first call
}

// allowance returns the limit for the records in memory. It does not change during one read.
func (m *fetchClaim) allowance() int {
	if m.allowed == 0 {
		m.allowed = m.claim.Allowance()
	}
	return m.allowed
}

// take charges n more bytes without waiting. It reports whether they were available.
func (m *fetchClaim) take(n int) bool {
	m.allowance() // the claim's result changes once it holds memory
	total := m.used + n
	if total > m.held && !m.claim.Hold(total) {
		m.needed = cmp.Or(m.needed, total)
		return false
	}
	m.used = total
	m.held = max(m.held, total)
	return true
}
