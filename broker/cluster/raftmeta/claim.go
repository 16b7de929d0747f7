package raftmeta

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/patience"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/net/transport"
)

const (
	// claimBackoff is the initial delay between rounds of claims. It doubles with each round, up to
	// the leader timeout.
	claimBackoff = time.Millisecond
	// claimStartupWait is how long an address that closes connections may belong to a node that is
	// still starting.
	claimStartupWait = time.Second
	// claimGrace is how long a process that repeats its claim waits for more responses after the
	// first. Raft sends nothing during that time, and another server may be down.
	claimGrace = 25 * time.Millisecond
	// claimPatienceMax limits how much longer a claim waits for its response. On a slow and secured link, the search
	// for another process takes as long as the claim's own dial, which is five round trips.
	claimPatienceMax = 8 * time.Second
	// isolationMax is the limit up to which the permitted time without contact adapts. It covers a claim on that link.
	isolationMax = 16 * time.Second
	// isolationTimeouts is the number of leader timeouts for which a process may have no contact
	// with any server before it must repeat its claim. Followers have no contact during an
	// election.
	isolationTimeouts = 4
	// claimantsMax is the maximum number of claimant addresses remembered per server.
	claimantsMax = 8
)

// claimState prevents a server from running twice (ADR 0027). A process on a copy of the directory
// has the same server id, and could vote again in a term in which the original has voted. A
// starting process therefore claims its id with every other server, and participates only if none
// of them sees another process with that id. Until then Raft neither opens nor accepts connections.
// The other servers do the search, because a cloned host may resolve the original's name to itself.
//
// A claim is not a lock. A process that is paused or unreachable is assumed to have exited. After a
// pause, or after losing contact with all other servers, a process repeats its claim before Raft
// sends anything.
type claimState struct {
	granted     bool
	rejected    bool          // another process has this server id
	settled     chan struct{} // closed once granted or rejected is set
	had         bool          // this process has held the id
	ran         clock.Mono    // when this process was last seen running
	pauses      int           // number of pauses
	lastContact clock.Mono    // when Raft last had contact with another server
	lost        chan struct{} // signaled when the claim must be repeated
	// rounds covers the duration of a dial, a call and a repeated claim. On a slow link, the claim would otherwise
	// be lost again before each response.
	rounds patience.Timeout
	// claimants holds the addresses of the processes that have claimed each server id and were
	// still present at the next claim. The first claimant wins.
	claimants map[Peer][]string
	claimed   chan struct{} // signaled when another server sends a claim, which shows that it is up
}

// claimStatus is what a server knows about another process that has a claimed server id.
type claimStatus uint8

const (
	statusNone     claimStatus = iota
	statusStarting             // a listener does not respond yet; it may be the claimant
	statusClaiming             // the process is also claiming the id
	statusActive               // the process holds the id
	statusFenced               // the claimant has missed a recovery of the quorum; never sent
)

// findDuplicate records a claimant and looks for another process with the same server id. Several
// processes may advertise the same host name, so it also checks the source addresses of claims.
func (s *streamLayer) findDuplicate(p *preamble, remote string) (what claimStatus, at string) {
	if p.from == s.cfg.Self {
		if p.incarnation == s.cfg.Incarnation {
			return statusNone, ""
		}
		return statusActive, s.cfg.Address
	}
	addresses, _ := s.addresses(p.from) // there may be none yet
	addresses = append(addresses, s.noteClaimant(p, remote)...)
	for _, a := range s.queryAll(addresses, Question{From: s.cfg.Self, To: AnyNode}, 0) {
		switch {
		case a.err == nil && a.Self == p.from && a.Incarnation != p.incarnation:
			return a.status, dialed(a.address)
		case errors.Is(a.err, ErrNoController):
			what, at = statusStarting, dialed(a.address)
		case a.err != nil || a.Self != p.from:
			s.forgetClaimant(p.from, a.address)
		}
	}
	return what, at
}

// noteClaimant records the addresses of a claimant and returns those of earlier claimants.
func (s *streamLayer) noteClaimant(p *preamble, remote string) (before []string) {
	here := []string{p.address}
	host, _, errRemote := net.SplitHostPort(remote)
	name, port, errPort := net.SplitHostPort(p.address)
	if errRemote == nil && errPort == nil && host != name {
		here = append(here, p.address+sourceSeparator+net.JoinHostPort(host, port))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before, known := s.claims.claimants[p.from]
	if !known && len(s.claims.claimants) >= advertisedMax {
		clear(s.claims.claimants) // no real cluster is this large, so the claims are bogus
	}
	now := append(slices.DeleteFunc(slices.Clone(before), func(a string) bool { return slices.Contains(here, a) }), here...)
	s.claims.claimants[p.from] = now[max(0, len(now)-claimantsMax):]
	select {
	case s.claims.claimed <- struct{}{}:
	default: // a signal is already pending
	}
	return before
}

// forgetClaimant removes a claimant's address.
func (s *streamLayer) forgetClaimant(p Peer, address string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	left := slices.DeleteFunc(slices.Clone(s.claims.claimants[p]), func(a string) bool { return a == address })
	if len(left) == 0 {
		delete(s.claims.claimants, p)
	} else {
		s.claims.claimants[p] = left
	}
}

// respond responds to a discovery request and closes the connection. A process whose claim was
// rejected does not identify itself.
func (s *streamLayer) respond(c *raftConn, p preamble) error {
	s.mu.Lock()
	rejected, what := s.claims.rejected, statusClaiming
	if s.claims.had {
		what = statusActive
	}
	s.mu.Unlock()
	a := Answer{Self: s.cfg.Self, ClusterID: s.cfg.ClusterID, Incarnation: s.cfg.Incarnation, History: s.historyID(), status: what}
	if p.address != "" {
		a.status, a.statusAt = s.findDuplicate(&p, c.Conn.RemoteAddr())
	}
	reply := a.append(nil)
	var err error
	switch {
	case rejected:
		reply = []byte{preambleRejected}
	case p.to.Node != AnyNode && p.to.Node != s.cfg.Self.Node:
		reply = []byte{preambleRejected}
		err = fmt.Errorf("node %d reached this node, %d, but expected node %d: check controller.quorum.voters", p.from.Node, s.cfg.Self.Node, p.to.Node)
	}
	select {
	case <-s.stop: // the search was incomplete
	default:
		_, writeErr := c.Write(reply)
		err = errors.Join(err, writeErr)
	}
	return errors.Join(err, c.Close())
}

// TakesPart reports whether this process's claim to its server id has been granted, so that Raft is
// connected.
func (t *Transport) TakesPart() bool {
	t.stream.mu.Lock()
	defer t.stream.mu.Unlock()
	return t.stream.claims.granted
}

// maintainClaim claims the server id, and repeats the claim after every pause.
func (t *Transport) maintainClaim(r *raft.Raft) {
	for t.claim(r) {
		select {
		case <-t.stream.claims.lost:
		case <-t.stream.stop:
			return
		}
	}
}

// runs records that this process is running and reports whether Raft may participate. If the
// process was paused for long enough to be presumed dead, it must repeat its claim.
func (s *streamLayer) runs() bool {
	if s.cfg.Silence == 0 {
		return true
	}
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims.runs(now, s.cfg.Silence)
	return s.claims.granted
}

func (t *claimState) runs(now clock.Mono, silence time.Duration) {
	if now.Sub(t.ran) >= silence {
		t.pauses++
		t.lose()
	}
	t.ran = now
}

// connects reports whether Raft may have connections. While a process repeats its claim, it keeps
// and opens connections but sends nothing. Rejected peers would retry with a growing backoff.
func (t *claimState) connects() bool { return t.had && !t.rejected }

// lose revokes the claim so that it is repeated.
func (t *claimState) lose() {
	if !t.granted {
		return
	}
	t.granted, t.settled = false, make(chan struct{})
	select {
	case t.lost <- struct{}{}:
	default: // a claim is already pending
	}
}

// noteContact records that Raft has received a message from another server or is about to send one.
// After a long time without contact, the other servers may presume this process dead, as after a
// pause.
func (s *streamLayer) noteContact(sending bool) {
	if s.cfg.Silence == 0 {
		return
	}
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.claims.lastContact) >= s.isolationLimit(now) {
		s.claims.lose()
	}
	if !sending {
		s.claims.lastContact = now
	}
}

// isolationLimit returns the time without contact after which the claim is repeated. The caller holds mu.
func (s *streamLayer) isolationLimit(now clock.Mono) time.Duration {
	return max(isolationTimeouts*max(s.cfg.Silence, time.Duration(s.adapted.Load())), s.claims.rounds.At(now))
}

// noteRoundTrip records the duration of a call. A leader has no contact between the responses of a distant follower.
func (s *streamLayer) noteRoundTrip(took time.Duration) {
	if took < s.cfg.Silence || s.cfg.Silence == 0 {
		return
	}
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims.rounds.Observe(now, took)
}

// noteExchange records a successful dial or claim, during which Raft has had no contact.
func (s *streamLayer) noteExchange(began clock.Mono) {
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims.rounds.Needed(now, now.Sub(began))
}

// awaitClaim blocks until Raft may send. It returns an error if the claim is rejected or the
// connection is closed first.
func (s *streamLayer) awaitClaim(closed <-chan struct{}) error {
	for s.noteContact(true); !s.runs(); {
		s.mu.Lock()
		rejected, settled := s.claims.rejected, s.claims.settled
		s.mu.Unlock()
		if rejected {
			return errDuplicate
		}
		select {
		case <-settled:
		case <-closed:
			return transport.ErrClosed
		case <-s.stop:
			return transport.ErrClosed
		}
	}
	return nil
}

// pauseCount returns the number of times that this process has been paused.
func (s *streamLayer) pauseCount() int {
	s.runs()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.claims.pauses
}

// settle records the result of a claim and reports whether it did. A grant is discarded if the
// process was paused during the claim, because the responses are stale.
func (s *streamLayer) settle(granted bool, pauses int) bool {
	if s.pauseCount() != pauses && granted {
		return false
	}
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims.granted, s.claims.rejected, s.claims.lastContact = granted, !granted, now
	s.claims.had = s.claims.had || granted
	close(s.claims.settled)
	return true
}

// claim claims the server id and reports whether Raft may participate. If another process has the
// id, claim calls OnTwin instead of waiting for it to exit, because only that process knows how
// this server has voted. A process that has held the id takes precedence over one that is starting.
func (t *Transport) claim(r *raft.Raft) bool {
	if t.TakesPart() {
		return true
	}
	s := t.stream
	timer := s.cfg.Clock.NewTimer(0)
	defer timer.Stop()
	began := s.cfg.Clock.Mono()
	delays := retry.Between(claimBackoff, s.cfg.Silence)
	for pause := delays.Next(0); ; pause = delays.Next(pause) {
		select {
		case <-timer.C():
		case <-s.claims.claimed:
			pause = claimBackoff
		case <-s.stop:
			return false
		}
		pauses := s.pauseCount()
		what, at := s.claimOnce(r.GetConfiguration().Configuration().Servers, began)
		switch {
		case what == statusNone && s.settle(true, pauses):
			return true
		case what == statusFenced:
			s.settle(false, pauses)
			return false
		case what == statusActive, what == statusClaiming:
			s.settle(false, pauses)
			if s.cfg.OnTwin != nil {
				s.cfg.OnTwin(at, what == statusActive)
			}
			return false
		}
		timer.Reset(pause)
	}
}

// claimOnce sends the claim to the servers in the configuration. It includes the servers that have
// tried to connect, because the voters may have changed. If there are any, at least one must
// respond.
func (s *streamLayer) claimOnce(servers []raft.Server, began clock.Mono) (what claimStatus, at string) {
	addresses := s.addressesOfOthers(servers)
	if len(addresses) == 0 {
		return statusNone, ""
	}
	what = statusStarting
	var grace time.Duration
	if s.claims.had { // only the claiming goroutine writes it
		grace = claimGrace
	}
	asked := s.cfg.Clock.Mono()
	results := s.queryAll(addresses, s.claimSince(began), grace)
	if grace > 0 && slices.ContainsFunc(results, func(a queryResult) bool { return a.err == nil }) {
		s.noteExchange(asked)
	}
	if s.missedRecovery(results) {
		return statusFenced, ""
	}
	for _, a := range results {
		switch {
		case a.status == statusActive, a.status == statusClaiming && !s.claims.had:
			return a.status, a.statusAt
		case (a.status == statusClaiming || a.status == statusStarting && !s.claims.had) && s.cfg.Clock.Mono().Sub(began) < claimStartupWait:
			return statusStarting, a.statusAt // it will soon exit or hold the id
		case errors.Is(a.err, ErrNotReady), a.err == nil && a.Self != s.cfg.Self:
			what = statusNone
		}
	}
	return what, ""
}

// claimSince returns the claim of a process that has been trying since began.
func (s *streamLayer) claimSince(began clock.Mono) Question {
	return Question{
		From: s.cfg.Self, To: AnyNode, Incarnation: s.cfg.Incarnation, Address: s.cfg.Address,
		Patience: func() time.Duration { return min(s.cfg.Clock.Mono().Sub(began), claimPatienceMax) },
	}
}

// addressesOfOthers returns the known addresses of the other servers.
func (s *streamLayer) addressesOfOthers(servers []raft.Server) (addresses []string) {
	for _, peer := range s.others(servers) {
		known, _ := s.addresses(peer) // a server without an address is skipped
		addresses = append(addresses, known...)
	}
	return addresses
}

// others returns the other servers, sorted.
func (s *streamLayer) others(servers []raft.Server) (out []Peer) {
	for _, server := range servers {
		if node, directory, err := ParseServerID(server.ID); err == nil {
			out = append(out, Peer{Node: node, Directory: directory})
		}
	}
	s.mu.Lock()
	for p := range s.advertised { //det:ok sorted below
		out = append(out, p)
	}
	s.mu.Unlock()
	slices.SortFunc(out, func(a, b Peer) int { return strings.Compare(a.String(), b.String()) })
	return slices.DeleteFunc(slices.Compact(out), func(p Peer) bool { return p == s.cfg.Self })
}

// queryResult is the result of a discovery request to one address.
type queryResult struct {
	Answer
	address string
	err     error
}

// queryAll sends a discovery request to all addresses concurrently. An address that is silent for
// the leader timeout counts as unused. If grace is set, the wait ends that long after the first
// response. Closing the transport also ends the wait.
func (s *streamLayer) queryAll(addresses []string, q Question, grace time.Duration) []queryResult {
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	responses := make(chan queryResult, len(addresses))
	for _, address := range addresses {
		go func() {
			a, err := Ask(s.networkTo(address), dialed(address), cmp.Or(s.cfg.Silence, s.cfg.Timeout), s.stop, q)
			responses <- queryResult{a, address, err}
		}()
	}
	out := make([]queryResult, 0, len(addresses))
	var late <-chan struct{}
	for waits := true; waits && len(out) < len(addresses); {
		select {
		case a := <-responses:
			out = append(out, a)
			if grace > 0 && late == nil && a.err == nil && a.Self != s.cfg.Self {
				timer := s.cfg.Clock.NewTimer(grace)
				defer timer.Stop()
				late = timer.C()
			}
		case <-late:
			waits = false
		case <-s.stop: // a querying goroutine may have been terminated without a result
			return out
		}
	}
	slices.SortFunc(out, func(a, b queryResult) int { return strings.Compare(a.address, b.address) })
	return out
}

// newClaimState returns a claim state without claimants.
func newClaimState(granted bool, now clock.Mono) claimState {
	return claimState{
		granted: granted, had: granted, ran: now, lastContact: now, claimants: map[Peer][]string{},
		settled: make(chan struct{}), claimed: make(chan struct{}, 1), lost: make(chan struct{}, 1),
	}
}
