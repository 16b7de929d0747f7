package uplink

import (
	"net"
	"strconv"
	"sync"
)

// Controller is a controller listener that the broker can contact.
type Controller struct {
	// Node is the controller's id, or UnknownNode if only an address is known.
	Node int32
	// Addresses lists its possible addresses, most likely first. There are several while an address
	// changes.
	Addresses []string
}

// UnknownNode is the id of a controller of which only the address is known.
const UnknownNode = -1

// endpoint is a controller id and the address at which it is contacted.
type endpoint struct {
	node int32
	addr string
}

// target selects the controller for requests. It uses the last confirmed active controller, or else
// tries all controllers in turn.
type target struct {
	mu        sync.Mutex
	list      func() []Controller // may read the disk, so it is called without mu
	current   endpoint            // has no address if unknown
	confirmed endpoint            // where the active controller was last confirmed, while that is current
	turn      int
	misses    map[int32]int    // per node, how often it was switched to its next address
	silent    map[int32]string // per node, the address that failed, until the node responds anywhere
	changed   chan struct{}    // closed and replaced when another controller becomes active
}

func newTarget(list func() []Controller) target {
	return target{list: list, misses: map[int32]int{}, silent: map[int32]string{}, changed: make(chan struct{})}
}

// changes returns a channel that is closed when another controller is confirmed as active.
func (t *target) changes() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed
}

// next returns the endpoint for the next connection. It has no address if no controller is known.
func (t *target) next() endpoint {
	t.mu.Lock()
	current := t.current
	t.mu.Unlock()
	if current.addr != "" {
		return current
	}
	list := t.list()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current.addr == "" {
		if len(list) == 0 {
			return endpoint{}
		}
		t.current = t.of(list[t.turn%len(list)])
	}
	return t.current
}

// of returns the next endpoint to try for a controller.
func (t *target) of(c Controller) endpoint {
	if len(c.Addresses) == 0 {
		return endpoint{node: c.Node}
	}
	return endpoint{c.Node, c.Addresses[t.misses[c.Node]%len(c.Addresses)]}
}

// reach is like of, but takes the lock. It is for callers that contact one specific controller.
func (t *target) reach(c Controller) endpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.of(c)
}

// unreachable records that an endpoint does not respond. Several goroutines may report that
// concurrently, so the node advances to its next address only if this address is the current one.
func (t *target) unreachable(p endpoint) {
	list := t.list()
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.node != UnknownNode {
		t.silent[p.node] = p.addr
	}
	for _, c := range list {
		if c.Node == p.node && t.of(c) == p {
			t.misses[p.node]++
		}
	}
	t.leave(p)
}

// reached records that an endpoint responds.
func (t *target) reached(p endpoint) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.silent, p.node)
}

// wrong records that an endpoint is not the active controller.
func (t *target) wrong(p endpoint) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leave(p)
}

func (t *target) leave(p endpoint) {
	if t.current == p {
		t.current, t.confirmed = endpoint{}, endpoint{}
		t.turn++
	}
}

// active records that the active controller, node, was reached at an endpoint, and reports whether
// that is a change. It is not a change if the endpoint is just another route to a controller that
// is already reached under its own id, such as an alias or another controller's former address.
func (t *target) active(p endpoint, node int32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.node != node && t.current.node == node && t.current.addr != "" && t.current == t.confirmed {
		return false
	}
	if t.current == p && t.confirmed == p {
		return false
	}
	t.current, t.confirmed = p, p // current may have been a guess or a hint, so requests may still wait elsewhere
	close(t.changed)
	t.changed = make(chan struct{})
	return true
}

// lastConfirmed returns the endpoint of the active controller. It has no address if none is confirmed.
func (t *target) lastConfirmed() endpoint {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.confirmed
}

// mayBeActive reports whether an endpoint is believed to be the active controller, or could be
// because none has been confirmed.
func (t *target) mayBeActive(p endpoint) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current == p || t.confirmed == endpoint{}
}

// hint records the active controller and its address as reported by the controller at from. This
// node prefers the address that it already knows, unless that address led to from or did not
// respond. In those cases the active controller may have moved.
func (t *target) hint(from endpoint, node int32, host string, port int32) {
	list := t.list()
	t.mu.Lock()
	defer t.mu.Unlock()
	reported := endpoint{node, net.JoinHostPort(host, strconv.Itoa(int(port)))}
	useful := host != "" && port > 0 && reported.addr != from.addr
	silent := t.silent[node]
	for _, c := range list {
		if c.Node != node || len(c.Addresses) == 0 {
			continue
		}
		own := t.of(c)
		if own.addr == from.addr {
			t.misses[node]++
		} else if !useful || silent == "" || silent == reported.addr {
			t.current = own
			return
		}
	}
	if useful {
		t.current = reported
	}
}

// mismatch records that a different controller responds at an endpoint, and reports whether the
// expected controller has other addresses to try.
func (t *target) mismatch(p endpoint) bool {
	list := t.list()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range list {
		if c.Node == p.node && len(c.Addresses) > 1 {
			t.misses[p.node]++
			return true
		}
	}
	return false
}
