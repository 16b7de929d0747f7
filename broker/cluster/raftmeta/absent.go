package raftmeta

import (
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock"
)

// absentPollInterval is how often await checks whether a follower is back and whether Raft still
// needs it.
const absentPollInterval = 25 * time.Millisecond

// absence blocks a failed call to a follower until the follower responds to heartbeats again. That
// bypasses Raft's backoff, which doubles with each consecutive failure up to ten seconds and cannot
// be interrupted. Otherwise a voter that returns from a long outage would get no entries until the
// backoff ends, and the loss of another voter would stop the quorum although a majority is online.
type absence struct {
	clock clock.Clock // nil disables blocking
	stop  <-chan struct{}
	raft  atomic.Pointer[raft.Raft]

	mu    sync.Mutex
	beats map[raft.ServerID]uint64 // heartbeat responses per follower
}

// noteResponse records that a follower responded to a heartbeat.
func (a *absence) noteResponse(id raft.ServerID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.beats[id]++
}

func (a *absence) responseCount(id raft.ServerID) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.beats[id]
}

// await blocks until the follower responds, the follower leaves the configuration, or this node no
// longer leads in the term.
func (a *absence) await(id raft.ServerID, term uint64) {
	r := a.raft.Load()
	if r == nil || a.clock == nil {
		return
	}
	is := func(s raft.Server) bool { return s.ID == id }
	for before := a.responseCount(id); a.responseCount(id) == before; {
		if r.State() != raft.Leader || r.CurrentTerm() != term || !slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, is) {
			return
		}
		if !a.clock.Sleep(absentPollInterval, a.stop) {
			return
		}
	}
}

// fullRetryInterval is the delay before retrying a follower whose disk is full.
const fullRetryInterval = 100 * time.Millisecond

// pause delays the caller after a follower failed to store entries.
func (a *absence) pause() {
	if a.clock != nil {
		a.clock.Sleep(fullRetryInterval, a.stop)
	}
}

// isHeartbeat distinguishes Raft's heartbeats, which are sent independently of replication, from
// requests that replicate the log.
func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return len(r.Entries) == 0 && r.PrevLogEntry == 0 && r.LeaderCommitIndex == 0
}

// InstallSnapshot sends a snapshot.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
	if err != nil {
		t.absence.await(id, args.Term)
	}
	return err
}
