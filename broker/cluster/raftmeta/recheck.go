package raftmeta

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// recheckInterval is the pause between two searches for a copy of this server.
const recheckInterval = 2 * time.Second

// recheckClaim searches for a copy of this server while the timeouts are lengthened (ADR 0027). A copy may then have
// started unnoticed: the other servers did not wait for this process's response, or its outage was too short to
// revoke its claim. Raft continues during the search, which would otherwise take all its time on a slow link.
func (t *Transport) recheckClaim(r *raft.Raft) {
	s := t.stream
	for s.cfg.Clock.Sleep(recheckInterval, s.stop) {
		if !s.mayMissCopy() {
			continue
		}
		addresses := s.addressesOfOthers(r.GetConfiguration().Configuration().Servers)
		results := s.queryAll(addresses, s.claimSince(s.cfg.Clock.Mono()), 0)
		if slices.ContainsFunc(results, func(a queryResult) bool { return a.status == statusActive }) {
			s.mu.Lock()
			s.claims.lose()
			s.mu.Unlock()
		}
	}
}

// mayMissCopy reports whether this process participates, and tolerates a longer time without contact than configured.
func (s *streamLayer) mayMissCopy() bool {
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claims.granted && s.isolationLimit(now) > isolationTimeouts*s.cfg.Silence
}
