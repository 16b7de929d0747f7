package raftmeta

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/patience"
	"github.com/moldau/moldau/broker/cluster/raftmeta/vigil"
	"github.com/moldau/moldau/clock"
)

// timeoutMax is the longest that a timeout of the quorum adapts to. It covers a round trip and two syncs of a
// second each.
const timeoutMax = 4 * time.Second

// contacts records how quickly each peer responds. It is safe for concurrent use.
type contacts struct {
	cfg *TransportConfig

	mu    sync.Mutex
	peers map[raft.ServerID]*contact
}

type contact struct {
	at    clock.Mono // of the last response
	full  bool       // the peer could not store the last entries
	lease patience.Timeout
	calls patience.Timeout
	// heartbeat is the detached heartbeat in flight, or nil.
	heartbeat *detached
}

// detached is a heartbeat that Raft does not wait for. err is valid once done is closed.
type detached struct {
	done chan struct{}
	err  error
}

// with calls do with the locked record of a peer. It does nothing for a single voter, which has no clock.
func (c *contacts) with(id raft.ServerID, do func(now clock.Mono, p *contact)) {
	if c.cfg.Silence == 0 {
		return
	}
	now := c.cfg.Clock.Mono()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[id]
	if p == nil {
		if len(c.peers) >= advertisedMax {
			clear(c.peers) // most of them have left the quorum
		}
		p = &contact{
			lease: patience.Timeout{Min: c.cfg.lease(), Max: timeoutMax},
			calls: patience.Timeout{Min: c.cfg.Timeout, Max: timeoutMax},
		}
		c.peers[id] = p
	}
	do(now, p)
}

// callTimeout returns how long a peer may take to respond.
func (c *contacts) callTimeout(id raft.ServerID) time.Duration {
	timeout := c.cfg.Timeout
	c.with(id, func(now clock.Mono, p *contact) { timeout = p.calls.At(now) })
	return timeout
}

// timed makes a call, and returns its duration. A call that times out soon after a response lengthens the timeout,
// because the peer is probably waiting for its disk.
func (c *contacts) timed(id raft.ServerID, call func() error) (took time.Duration, err error) {
	var began clock.Mono
	c.with(id, func(now clock.Mono, _ *contact) { began = now })
	err = call()
	c.with(id, func(now clock.Mono, p *contact) {
		took = now.Sub(began)
		switch {
		case err == nil:
			p.at = now
			p.calls.Observe(now, took)
			p.lease.Observe(now, min(took, timeoutMax)) // a new connection to a distant peer takes even longer
		case took >= c.cfg.Timeout:
			p.lease.Suspect(now, c.cfg.Timeout)
			if took >= p.calls.At(now) && began.Sub(p.at) < c.cfg.Timeout {
				p.calls.Failed(now)
			}
		}
	})
	return took, err
}

// heartbeat sends a heartbeat, and extends the lease if the follower is known to be slow.
//
// Raft's lease is fixed, and counts from the last call that has succeeded. While a slow follower's response is not
// overdue, the heartbeat therefore runs on its own, and Raft is told that it has succeeded. No guarantee rests on
// the lease: entries commit only with real responses, and reads are confirmed by a commit.
func (t *Transport) heartbeat(
	id raft.ServerID, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	var extension time.Duration
	t.watcher.update(func(now clock.Mono, w *vigil.Watch) {
		w.Heard(now, t.watcher.self, args.Term) // the first heartbeat can precede the watcher's next poll
		extension = w.LeaderTimeout() - t.stream.cfg.Silence
	})
	var sent *detached
	var left time.Duration
	t.stream.contacts.with(id, func(now clock.Mono, p *contact) {
		extension = max(extension, p.lease.At(now)-p.lease.Min)
		left = extension - now.Sub(p.at)
		if p.heartbeat == nil && left > 0 && t.begin() {
			p.heartbeat = &detached{done: make(chan struct{})}
			go t.sendDetached(id, *args, p.heartbeat)
		}
		sent = p.heartbeat
	})
	if sent == nil {
		return t.appendEntries(id, args, resp)
	}
	*resp = raft.AppendEntriesResponse{Term: args.Term, Success: true}
	if left > 0 {
		return nil
	}
	select {
	case <-sent.done:
		return sent.err
	case <-t.stream.stop:
		return raft.ErrTransportShutdown
	}
}

func (t *Transport) sendDetached(id raft.ServerID, args raft.AppendEntriesRequest, d *detached) {
	defer t.calls.Done()
	defer close(d.done)
	d.err = errGone // in case the network terminates this goroutine
	d.err = t.appendEntries(id, &args, new(raft.AppendEntriesResponse))
	t.stream.contacts.with(id, func(_ clock.Mono, p *contact) { p.heartbeat = nil })
}

// Responds reports whether a follower has recently responded, and is not known to have a full disk. delay is the
// extension of its lease.
func (t *Transport) Responds(id raft.ServerID) (responds bool, delay time.Duration) {
	t.stream.contacts.with(id, func(now clock.Mono, p *contact) {
		responds = !p.full && now.Sub(p.at) < 2*p.lease.At(now)
		delay = p.lease.At(now) - p.lease.Min
	})
	return responds, delay
}

// Abdicate ends this node's leadership of a term. It sends nothing more, so its lease expires and the other voters
// elect a successor. Unlike a transfer, that needs no follower to have all entries.
func (t *Transport) Abdicate(term uint64) { t.abdicated.Store(term) }
