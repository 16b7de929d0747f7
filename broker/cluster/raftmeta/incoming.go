package raftmeta

import (
	"errors"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock"
)

var (
	// errHeld means that the node already has every entry that the snapshot covers.
	errHeld = errors.New("snapshot is not needed: this node already has its entries")
	// errDiverged means that Raft's view of its log is stale until it restarts.
	errDiverged = errors.New("raft is restarting after a snapshot")
)

// incoming filters the requests from the network to Raft's main goroutine, one at a time. It
// handles cases that Raft does not expect but an unreliable network causes. For example, a leader
// that missed a response resends a snapshot or entries that the node already has.
type incoming struct {
	watcher    *watcher
	from       <-chan raft.RPC
	beats      chan raft.RPC // heartbeats
	to         chan raft.RPC
	raft       *atomic.Pointer[raft.Raft]
	stop       <-chan struct{}
	done       chan struct{}
	store      *Store // nil passes every request to Raft unchanged
	onDiverged func() // nil if Raft is never restarted
	await      func(from string, reads bool)
	diverged   bool // onDiverged has been called

	candidateTerm  uint64     // the last term in which this voter was seen as a candidate
	candidateSince clock.Mono // when it was first seen as a candidate in that term
}

func (in *incoming) run() {
	defer close(in.done)
	for {
		select {
		case rpc := <-in.from:
			in.pass(rpc)
		case rpc := <-in.beats:
			if in.diverged {
				rpc.Respond(nil, errDiverged)
			} else {
				in.give(rpc)
			}
		case <-in.stop:
			return
		}
	}
}

// beat handles a leader's heartbeat. A follower of that leader responds immediately, so that a slow
// disk does not cost the leader its leadership. Raft's main goroutine receives the heartbeat later.
//
// Raft's own heartbeat handler would adopt the leader's term on the connection's goroutine. An
// active controller resuming from a pause could then write an entry in that term at an index where
// the new leader has a different entry (hashicorp/raft issue 695).
func (in *incoming) beat(rpc raft.RPC) {
	in.watcher.observe(rpc)
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if r := in.raft.Load(); ok && r != nil && r.State() == raft.Follower && r.CurrentTerm() == req.Term {
		rpc.Respond(&raft.AppendEntriesResponse{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: req.Term, LastLog: r.LastIndex(), Success: true,
		}, nil)
		rpc.RespChan = make(chan raft.RPCResponse, 1)
		select {
		case in.beats <- rpc:
		default: // a heartbeat is already queued
		}
		return
	}
	select {
	case in.beats <- rpc:
	case <-in.stop:
	}
}

func (in *incoming) pass(rpc raft.RPC) {
	if in.diverged {
		rpc.Respond(nil, errDiverged)
		return
	}
	in.watcher.observe(rpc)
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if in.store != nil {
			rpc.Command = in.store.trimEntries(req)
		}
	case *raft.InstallSnapshotRequest:
		if in.store != nil {
			in.install(rpc, req)
			return
		}
	case *raft.RequestPreVoteRequest:
		if in.watcher != nil {
			in.preVote(rpc, req)
			return
		}
	}
	in.give(rpc)
}

// preVote handles a pre-vote request. The watcher decides whether the leader is lost, because Raft
// has not noticed yet. Raft decides everything else. Raft rejects any sender other than its current
// leader, so the request is presented as coming from that leader.
func (in *incoming) preVote(rpc raft.RPC, req *raft.RequestPreVoteRequest) {
	leader, agree := "", false
	if req.LastLogIndex == 0 {
		in.watcher.passed(raft.ServerID(req.ID))
	} else {
		leader, agree = in.watcher.grantPreVote(raft.ServerID(req.ID))
	}
	if !agree {
		rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: in.watcher.header()}, nil)
		return
	}
	r := *req
	if leader != "" {
		r.Addr = []byte(leader)
	}
	responses := make(chan raft.RPCResponse, 1)
	if !in.give(raft.RPC{Command: &r, RespChan: responses}) {
		return
	}
	select {
	case a := <-responses:
		resp, ok := a.Response.(*raft.RequestPreVoteResponse)
		if ok && !resp.Granted && resp.Term <= req.Term { // the sender's log is too short
			in.watcher.passed(raft.ServerID(req.ID))
		}
		if ok && in.isCandidate(req.Term) {
			resp.Granted = false
		}
		if !ok || !resp.Granted {
			in.watcher.withdrawn()
		}
		rpc.Respond(a.Response, a.Error)
	case <-in.stop:
	}
}

// isCandidate reports whether this voter has been a candidate in term or later for at most the
// leader timeout. It may have voted for itself, which Raft's pre-vote check ignores, and a slow
// disk may have delayed its vote requests. The time limit is needed because a pre-vote never raises
// the sender's term. If the sender had the longer log and were rejected indefinitely, no voter
// could win.
func (in *incoming) isCandidate(term uint64) bool {
	r := in.raft.Load()
	if r == nil || r.State() != raft.Candidate || r.CurrentTerm() < term {
		return false
	}
	now := in.watcher.clock.Mono()
	if t := r.CurrentTerm(); in.candidateTerm != t {
		in.candidateTerm, in.candidateSince = t, now
	}
	return now.Sub(in.candidateSince) < in.watcher.electionTime()
}

// give passes a request to Raft and reports whether Raft received it.
func (in *incoming) give(rpc raft.RPC) bool {
	select {
	case in.to <- rpc:
		return true
	case <-in.stop:
		return false
	}
}

// install lets Raft install a snapshot only if it contains new entries. Raft would replace the log
// with any snapshot, and lose later acknowledged entries that it still believes it has. For an
// unneeded snapshot, install reports success to the leader.
func (in *incoming) install(rpc raft.RPC, req *raft.InstallSnapshotRequest) {
	in.await(string(req.ID), true)
	responses := make(chan raft.RPCResponse, 1)
	stream := &snapshotStream{Reader: rpc.Reader, store: in.store, index: req.LastLogIndex, term: req.LastLogTerm}
	if !in.give(raft.RPC{Command: rpc.Command, Reader: stream, RespChan: responses}) {
		return
	}
	var a raft.RPCResponse
	select {
	case a = <-responses:
	case <-in.stop:
		return
	}
	_, _ = io.Copy(io.Discard, rpc.Reader) // the next request follows the snapshot
	in.await(string(req.ID), false)
	resp, ok := a.Response.(*raft.InstallSnapshotResponse)
	if ok && errors.Is(a.Error, errHeld) {
		resp.Success, a.Error = true, nil
	}
	if ok && resp.Success && stream.diverges && in.onDiverged != nil {
		in.diverged = true
		in.onDiverged()
	}
	rpc.Respond(a.Response, a.Error)
}

// snapshotStream is a snapshot being passed to Raft's main goroutine, which reads it after checking
// the leader's term. Only that goroutine changes the end of the log, so the first read decides
// whether the snapshot is needed.
type snapshotStream struct {
	io.Reader
	store       *Store
	index, term uint64 // of the last entry that the snapshot covers
	begun       bool
	diverges    bool // the log has a different entry at that index
}

// Read always returns, because Raft stops the goroutine that reports its progress only then.
func (s *snapshotStream) Read(p []byte) (n int, err error) {
	err = outlive(func() (err error) {
		n, err = s.read(p)
		return err
	})
	return n, err
}

func (s *snapshotStream) read(p []byte) (int, error) {
	if !s.begun {
		s.begun = true
		var held bool
		if held, s.diverges = s.store.holds(s.index, s.term); held {
			return 0, errHeld
		}
	}
	return s.Reader.Read(p)
}

// holds reports whether the node has the committed entry with that index and term, and therefore
// all earlier entries. If not, diverges reports whether the log has a different entry at that
// index.
func (st *Store) holds(index, term uint64) (held, diverges bool) {
	first, _ := st.Log.FirstIndex()
	last, _ := st.Log.LastIndex()
	switch {
	case first == 0:
		return index < st.Snapshots.LatestIndex(), false
	case index < first: // entries are compacted only after a snapshot covers them
		return true, false
	case index > last:
		return false, false
	}
	var l raft.Log
	if err := st.Log.GetLog(index, &l); err != nil {
		return false, false
	}
	return l.Term == term, l.Term != term
}

// trimEntries removes from a request the entries that this node's snapshot covers. They are
// committed and therefore match the leader's, but Raft could not compare them. It also caps the
// commit index at the request's last entry, because later entries from an earlier leader may differ
// from this leader's.
func (st *Store) trimEntries(req *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	r := *req
	r.LeaderCommitIndex = min(r.LeaderCommitIndex, r.PrevLogEntry+uint64(len(r.Entries)))
	first, _ := st.Log.FirstIndex()
	base, term := st.Snapshots.latestEntry()
	if first > 0 {
		base = first - 1 // Raft cannot read this entry; index 0 skips the check
	}
	switch {
	case base == 0 || r.PrevLogEntry > base || r.PrevLogEntry == 0 && len(r.Entries) == 0:
	case first > 0:
		r.Entries = r.Entries[min(base-r.PrevLogEntry, uint64(len(r.Entries))):]
		r.PrevLogEntry, r.PrevLogTerm = 0, 0
	case r.PrevLogEntry < base:
		r.Entries = r.Entries[min(base-r.PrevLogEntry, uint64(len(r.Entries))):]
		r.PrevLogEntry, r.PrevLogTerm = base, term
	}
	return &r
}
