package raftmeta

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/raftmeta/vigil"
	"github.com/moldau/moldau/clock"
)

// Divisors of the leader timeout for the durations in vigil.Config.
const (
	silenceEnded = 4
	silenceTurn  = 6
	silenceYield = 2
)

// startElectionWait is how long Raft may take to receive the request to start an election. If its
// disk delays it, another voter starts one, and this voter must not depose the winner later.
const startElectionWait = 20 * time.Millisecond

// watcher makes Raft start an election when a majority has received nothing from the leader. It
// observes the leader's requests and disconnections. A nil watcher leaves elections to Raft's own
// timers.
type watcher struct {
	t     *Transport
	self  string // this server's Raft id
	clock clock.Clock
	store *Store
	cfg   *TransportConfig // for the callbacks
	wake  chan struct{}    // signaled when the state changes
	// configured has Raft's timeouts for a fast network. Only run uses it.
	configured raft.ReloadableConfig

	mu          sync.Mutex
	watch       *vigil.Watch
	probing     bool                   // a probe of the leader is in progress
	outstanding map[raft.ServerID]bool // voters with an outstanding pre-vote request
	newest      uint64                 // the highest term in a rejection
}

func newWatcher(t *Transport, cfg *TransportConfig, now clock.Mono) *watcher {
	s := cfg.Silence
	if s <= 0 {
		return nil
	}
	return &watcher{
		t: t, self: cfg.Self.String(), clock: cfg.Clock, store: cfg.Store, cfg: cfg, wake: make(chan struct{}, 1), outstanding: map[raft.ServerID]bool{},
		watch: vigil.New(vigil.Config{
			Self: cfg.Self.String(), Silence: s, Ended: s / silenceEnded, Turn: s / silenceTurn, Yield: s / silenceYield,
			SilenceMax: timeoutMax,
		}, now),
	}
}

// notify wakes the watcher.
func (w *watcher) notify() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// update passes an event to the watch, which may change its timeouts.
func (w *watcher) update(event func(clock.Mono, *vigil.Watch)) {
	if w == nil {
		return
	}
	now := w.clock.Mono()
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.watch.ElectionTime(now)
	event(now, w.watch)
	if w.watch.ElectionTime(now) != before {
		w.notify()
	}
}

// electionTime returns how long an election may take.
func (w *watcher) electionTime() (d time.Duration) {
	w.update(func(now clock.Mono, watch *vigil.Watch) { d = watch.ElectionTime(now) })
	return d
}

// observe records a request that only a leader sends.
func (w *watcher) observe(rpc raft.RPC) {
	if w == nil {
		return
	}
	now, another := w.clock.Mono(), false
	w.mu.Lock()
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		another = w.watch.Heard(now, string(req.ID), req.Term)
	case *raft.InstallSnapshotRequest:
		another = w.watch.Heard(now, string(req.ID), req.Term)
	case *raft.RequestVoteRequest:
		w.watch.Election(now, req.Term)
		w.watch.Yield(now)
	}
	w.mu.Unlock()
	if another && w.cfg.OnLeader != nil {
		w.cfg.OnLeader()
	}
}

// run monitors the leader until the transport is closed.
func (w *watcher) run(r *raft.Raft) {
	timer := w.clock.NewTimer(0)
	defer timer.Stop()
	w.configured = r.ReloadableConfig()
	for {
		select {
		case <-timer.C():
		case <-w.wake:
		case <-w.t.stream.stop:
			return
		}
		timer.Reset(w.poll(r))
	}
}

func (w *watcher) poll(r *raft.Raft) time.Duration {
	w.t.stream.runs()
	state, term := r.State(), r.CurrentTerm()
	var voters []string // empty while Raft is already a candidate, so that others may proceed
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && state != raft.Candidate {
			voters = append(voters, string(s.ID))
		}
	}
	now := w.clock.Mono()
	w.mu.Lock()
	if state == raft.Leader {
		w.watch.Heard(now, w.self, term)
	}
	leader, silence := w.watch.Leader(), w.watch.Silence(now)
	do, next := w.watch.Look(now, voters)
	term = max(term, w.newest)
	leaderTimeout, electionTime := w.watch.LeaderTimeout(), w.watch.ElectionTime(now)
	w.mu.Unlock()
	w.t.stream.adapted.Store(int64(max(leaderTimeout, electionTime)))
	w.retime(r, state, leaderTimeout, electionTime)
	switch do {
	case vigil.Ask:
		w.sendPreVotes(voters, term+1)
	case vigil.Stand:
		if r.State() == raft.Follower {
			w.startElection(raft.ServerID(leader), silence)
		}
	}
	return next
}

// retime keeps Raft's own timers behind the adapted ones. A leader keeps the configured heartbeat timeout, from which
// Raft derives the interval of its heartbeats.
func (w *watcher) retime(r *raft.Raft, state raft.RaftState, leaderTimeout, electionTime time.Duration) {
	c := w.configured
	if state == raft.Follower {
		c.HeartbeatTimeout += leaderTimeout - w.cfg.Silence
	}
	c.ElectionTimeout = max(c.ElectionTimeout+electionTime-w.cfg.Silence, c.HeartbeatTimeout)
	if c != r.ReloadableConfig() {
		_ = r.ReloadConfig(c) // it is valid, because no timeout is shorter than the configured one
	}
}

// abstentionTimeouts is the number of leader timeouts for which an abstaining voter leaves an election to
// the others.
const abstentionTimeouts = 8

// othersHadNoTurn reports whether another voter may still win, so that an abstaining one does not stand.
func (w *watcher) othersHadNoTurn() bool {
	if w == nil {
		return false
	}
	now := w.clock.Mono()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.watch.Silence(now) < abstentionTimeouts*w.cfg.Silence && !w.watch.Needed()
}

// header returns the RPC header for this node's requests.
func (w *watcher) header() raft.RPCHeader {
	self := w.self
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(self), Addr: []byte(self)}
}

// sendPreVotes sends Raft's own pre-vote request to the other voters, except those with an
// outstanding request. An abstaining voter claims an empty log, so that they do not wait for its turn.
func (w *watcher) sendPreVotes(voters []string, term uint64) {
	now, passes := w.clock.Mono(), w.t.abstaining()
	w.mu.Lock()
	defer w.mu.Unlock()
	if passes {
		w.watch.Pass(now)
	}
	for _, voter := range voters {
		id := raft.ServerID(voter)
		if voter == w.self || w.outstanding[id] || !w.t.begin() {
			continue
		}
		w.outstanding[id] = true
		go func() {
			defer w.t.calls.Done()
			req := &raft.RequestPreVoteRequest{RPCHeader: w.header(), Term: term}
			if !passes {
				req.LastLogIndex, req.LastLogTerm = w.store.lastEntry() // not earlier, because the disk may hang
			}
			var resp raft.RequestPreVoteResponse
			err := w.t.preVote(id, req, &resp)
			w.handlePreVoteResponse(id, &resp, err)
		}()
	}
}

// handlePreVoteResponse records a voter's response or the failure of the request.
func (w *watcher) handlePreVoteResponse(id raft.ServerID, resp *raft.RequestPreVoteResponse, err error) {
	now := w.clock.Mono()
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.outstanding, id)
	switch {
	case err != nil:
	case resp.Granted:
		w.watch.Agreed(now, string(id))
		w.notify()
	default:
		w.watch.Refused(now)
		w.newest = max(w.newest, resp.Term)
	}
}

// grantPreVote returns the last known leader and reports whether this voter agrees with the sender
// that the leader is lost.
func (w *watcher) grantPreVote(by raft.ServerID) (leader string, agree bool) {
	now := w.clock.Mono()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.watch.Leader(), w.watch.Asked(now, string(by))
}

// withdrawn records that Raft rejected the last pre-vote that the watcher granted.
func (w *watcher) withdrawn() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watch.Withdrawn()
}

// passed records that a voter abstains or cannot win.
func (w *watcher) passed(voter raft.ServerID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watch.Passed(string(voter))
	w.notify()
}

// startElection makes Raft start an election without its own pre-vote.
func (w *watcher) startElection(leader raft.ServerID, silence time.Duration) {
	timer := w.clock.NewTimer(startElectionWait)
	defer timer.Stop()
	rpc := raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: w.header()}, RespChan: make(chan raft.RPCResponse, 1)}
	select {
	case w.t.incoming.to <- rpc:
		if w.cfg.OnLost != nil {
			w.cfg.OnLost(leader, silence)
		}
	case <-timer.C():
	case <-w.t.stream.stop:
	}
}
