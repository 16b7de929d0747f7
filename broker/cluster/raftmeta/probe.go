package raftmeta

import (
	"errors"
	"time"

	"github.com/moldau/moldau/net/transport"
)

// probesMax is the number of probes of a leader that disconnected, and probePause is the delay
// between them. An exiting process closes its connections and listeners in any order.
const (
	probesMax  = 5
	probePause = 5 * time.Millisecond
)

// hungUp is called when the last connection from a peer has closed. If the peer is the leader, it
// probes the leader's address. The process has exited if there is no listener or no running Raft
// instance.
func (w *watcher) hungUp(from Peer) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.probing || w.watch.Leader() != from.String() || !w.t.begin() {
		return
	}
	w.probing = true
	go func() {
		defer w.t.calls.Done()
		ended := w.probe(from)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.probing = false
		if ended {
			w.watch.Ended(from.String())
			w.notify()
		}
	}()
}

// probe reports whether a peer's process has exited.
func (w *watcher) probe(p Peer) bool {
	for range probesMax {
		there, gone := w.t.stream.find(p)
		if there || gone {
			return gone
		}
		if !w.clock.Sleep(probePause, w.t.stream.stop) {
			return false
		}
	}
	return false
}

// find looks for Raft at all addresses of a peer. gone is true if Raft is at none of them. Both
// results are false if an address does not respond.
func (s *streamLayer) find(p Peer) (there, gone bool) {
	addresses, err := s.cfg.Resolve(p)
	if err != nil || len(addresses) == 0 {
		return false, false
	}
	gone = true
	for _, a := range addresses {
		c, err := s.connect(p, a)
		if err == nil {
			_ = c.Close() // it was only a probe
			return true, false
		}
		gone = gone && (errors.Is(err, transport.ErrRefused) || errors.Is(err, errNotRunning))
	}
	return false, gone
}
