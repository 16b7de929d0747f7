package quorum

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
)

// Timeouts of a voter change.
const (
	changeTimeoutDefault = 15 * time.Second // if the request has none
	changeTimeoutMax     = time.Minute
	changePoll           = 20 * time.Millisecond
	addressWait          = 2 * time.Second // for the address of a controller that has just started
	responseWait         = 2 * time.Second // for the voters that must form the majority after a removal
)

// progress tracks the positions of this leader's followers, from their responses.
type progress struct {
	mu   sync.Mutex
	list map[raft.ServerID]follower
}

type follower struct {
	lastIndex  uint64
	lastSeen   int64 // wall ms
	lastSeenAt clock.Mono
	// caughtUp is the wall time in ms when the follower's log last matched the leader's, or -1.
	// caughtUpAt is the same moment on the monotonic clock.
	caughtUp   int64
	caughtUpAt clock.Mono
}

// noteProgress records the index of a follower's last entry.
func (q *Quorum) noteProgress(id raft.ServerID, lastIndex uint64) {
	end, _ := q.cfg.Store.Log.LastIndex()
	now, mono := q.cfg.Clock.Wall(), q.cfg.Clock.Mono()
	p := &q.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	f, known := p.list[id]
	if !known {
		if len(p.list) >= progressMax || p.list == nil {
			p.list = map[raft.ServerID]follower{} // the next responses refill it
		}
		f.caughtUp = -1
	}
	f.lastIndex, f.lastSeen, f.lastSeenAt = lastIndex, now, mono
	if lastIndex >= end {
		f.caughtUp, f.caughtUpAt = now, mono
	}
	p.list[id] = f
}

func (p *progress) of(id raft.ServerID) (follower, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f, ok := p.list[id]
	return f, ok
}

// caughtUpSince reports whether a follower has caught up with the leader at or after the given
// time.
func (p *progress) caughtUpSince(id raft.ServerID, since clock.Mono) bool {
	f, ok := p.of(id)
	return ok && f.caughtUp >= 0 && f.caughtUpAt >= since
}

// unresponsive waits until a majority of voters has responded, and then returns nil. If the
// deadline passes first, it returns the voters that have not responded.
func (q *Quorum) unresponsive(voters []raft.ServerID, until clock.Mono) (unresponsive []raft.ServerID) {
	self := raftmeta.ServerID(q.cfg.Machine.NodeID, q.cfg.Directory)
	for began := q.cfg.Clock.Mono(); ; {
		unresponsive = unresponsive[:0]
		for _, id := range voters {
			if f, known := q.progress.of(id); id != self && (!known || f.lastSeenAt < began) {
				unresponsive = append(unresponsive, id)
			}
		}
		if 2*len(unresponsive) < len(voters) {
			return nil
		}
		if q.cfg.Clock.Mono() >= until || !q.cfg.Clock.Sleep(changePoll, q.done) {
			return unresponsive
		}
	}
}

// voterElsewhere reports whether a recently seen voter has the node id of a registering controller
// but a different directory id. That voter's address must not be overwritten.
func (l *loop) voterElsewhere(req *kmsg.ControllerRegistrationRequest) bool {
	directory, present := metarecord.MetadataDirectory(req)
	if !present || req.ControllerID == l.cfg.Machine.NodeID {
		return present && directory != l.cfg.Directory
	}
	servers, _ := l.inst.Load().servers()
	for _, s := range servers {
		node, at, err := raftmeta.ParseServerID(s.ID)
		if err != nil || node != req.ControllerID || at == directory || s.Suffrage != raft.Voter {
			continue
		}
		f, known := l.progress.of(s.ID)
		if known && l.cfg.Clock.Mono().Sub(f.lastSeenAt) < l.cfg.Machine.SessionTimeout {
			return true
		}
	}
	return false
}

// voterError returns the error response for a voter change.
func voterError(req kmsg.Request, code kafka.ErrorCode, format string, args ...any) kmsg.Response {
	message := fmt.Sprintf(format, args...)
	resp := req.ResponseKind()
	switch r := resp.(type) {
	case *kmsg.AddRaftVoterResponse:
		r.ErrorCode, r.ErrorMessage = int16(code), &message
	case *kmsg.RemoveRaftVoterResponse:
		r.ErrorCode, r.ErrorMessage = int16(code), &message
	}
	return resp
}

// checkVoterChange returns an error response if a voter change cannot start now, or nil.
func (l *loop) checkVoterChange(req kmsg.Request, clusterID *string) kmsg.Response {
	switch {
	case clusterID != nil && *clusterID != l.cfg.Machine.ClusterID:
		return voterError(req, kafka.ErrInconsistentClusterID, "The request is for cluster %s, but this is cluster %s.", *clusterID, l.cfg.Machine.ClusterID)
	case l.leadership == nil || l.stop != nil:
		return voterError(req, kafka.ErrNotController, "The active controller is another node.")
	case l.changing:
		return voterError(req, kafka.ErrRequestTimedOut, "Another voter change is in progress.")
	}
	return nil
}

// addVoter adds a controller to the voters (KIP-853). The controller follows as a non-voter until
// it has caught up.
func (l *loop) addVoter(req *kmsg.AddRaftVoterRequest, reply func(kmsg.Response)) {
	if rejected := l.checkVoterChange(req, req.ClusterID); rejected != nil {
		reply(rejected)
		return
	}
	if req.VoterID < 0 || req.VoterDirectoryID == [16]byte{} {
		reply(voterError(req, kafka.ErrInvalidRequest, "A voter needs an id and a directory id."))
		return
	}
	id := raftmeta.ServerID(req.VoterID, req.VoterDirectoryID)
	servers, _ := l.inst.Load().servers()
	for _, s := range servers {
		if node, _, err := raftmeta.ParseServerID(s.ID); err == nil && node == req.VoterID && s.Suffrage == raft.Voter {
			reply(voterError(req, kafka.ErrDuplicateVoter, "Node %d is already a voter, as %s.", req.VoterID, s.ID))
			return
		}
	}
	timeout := time.Duration(req.TimeoutMillis) * time.Millisecond
	if timeout <= 0 {
		timeout = changeTimeoutDefault
	}
	l.change(req, reply, func() kmsg.Response { return l.Quorum.addVoter(req, id, min(timeout, changeTimeoutMax)) })
}

// change runs a voter change concurrently with the loop. Only one runs at a time.
func (l *loop) change(req kmsg.Request, reply func(kmsg.Response), run func() kmsg.Response) {
	l.changing = true
	l.helpers.Add(1)
	go func() {
		defer l.helpers.Done()
		resp := run()
		if resp == nil {
			resp = req.ResponseKind()
		}
		resp.SetVersion(req.GetVersion())
		l.inbox.Offer(votersChanged{})
		reply(resp)
	}()
}

// addVoter performs the change. It returns an error response, or nil on success.
func (q *Quorum) addVoter(req kmsg.Request, id raft.ServerID, timeout time.Duration) kmsg.Response {
	until := q.cfg.Clock.Mono().Add(timeout)
	if !q.addressKnown(id, min(until, q.cfg.Clock.Mono().Add(addressWait))) {
		return voterError(req, kafka.ErrInvalidRequest, "%s has no controller address. Start the node with a controller listener (--controller-listen).", id)
	}
	if q.inst.Load().lone {
		m := restartRequest{make(chan struct{})}
		if !q.inbox.Put(m) {
			return unavailable(req)
		}
		select {
		case <-m.done:
		case <-q.cfg.Life.Over():
			return unavailable(req)
		}
	}
	r := q.inst.Load().raft
	address := raft.ServerAddress(id)
	err := q.configure(until, func() raft.Future { return r.AddNonvoter(id, address, 0, changeTimeoutMax) })
	if err != nil {
		return voterError(req, kafka.ErrNotController, "%s was not added: %v.", id, err)
	}
	if !q.caughtUp(r, id, until) {
		_ = q.configure(until, func() raft.Future { return r.RemoveServer(id, 0, changeTimeoutMax) }) // undo; if that fails, the server remains a non-voter
		return voterError(req, kafka.ErrRequestTimedOut, "%s did not catch up within %s. It must run with the controller role and be reachable.", id, timeout)
	}
	err = q.configure(until, func() raft.Future { return r.AddVoter(id, address, 0, changeTimeoutMax) })
	if err != nil {
		return voterError(req, kafka.ErrNotController, "%s was added only as a non-voter: %v.", id, err)
	}
	return nil
}

// addressKnown waits until the server has an address, and reports whether it has one.
func (q *Quorum) addressKnown(id raft.ServerID, until clock.Mono) bool {
	node, directory, err := raftmeta.ParseServerID(id)
	if err != nil {
		return false
	}
	for {
		if list, err := q.resolve(raftmeta.Peer{Node: node, Directory: directory}); err == nil && len(list) > 0 {
			return true
		}
		if q.cfg.Clock.Mono() >= until || !q.cfg.Clock.Sleep(changePoll, q.done) {
			return false
		}
	}
}

// caughtUp waits until a follower's log is as long as this leader's, and reports whether it is.
func (q *Quorum) caughtUp(r *raft.Raft, id raft.ServerID, until clock.Mono) bool {
	began := q.cfg.Clock.Mono()
	for q.cfg.Clock.Mono() < until && r.State() == raft.Leader {
		if q.progress.caughtUpSince(id, began) {
			return true
		}
		if !q.cfg.Clock.Sleep(changePoll, q.done) {
			return false
		}
	}
	return false
}

// errChangeTimeout means that Raft did not commit a configuration in time.
var errChangeTimeout = errors.New("the change was not committed in time, but may still be committed")

// configure commits a Raft configuration change. It retries while a newly started instance has no
// leader.
func (q *Quorum) configure(until clock.Mono, begin func() raft.Future) error {
	for {
		err := q.outcome(begin(), until)
		if !errors.Is(err, raft.ErrNotLeader) || q.cfg.Clock.Mono() >= until {
			return err
		}
		if !q.cfg.Clock.Sleep(changePoll, q.done) {
			return err
		}
	}
}

// outcome waits for a Raft future until the deadline.
func (q *Quorum) outcome(f raft.Future, until clock.Mono) error {
	result := make(chan error, 1)
	go func() { result <- f.Error() }()
	timer := q.cfg.Clock.NewTimer(until.Sub(q.cfg.Clock.Mono()))
	defer timer.Stop()
	select {
	case err := <-result:
		return err
	case <-timer.C():
		return errChangeTimeout
	case <-q.cfg.Life.Over():
		return raft.ErrRaftShutdown
	}
}

// removeVoter removes a voter (KIP-853). It rejects the removal of the last voter. It also rejects
// a removal if a majority of the remaining voters does not respond, because the change could be
// neither committed nor undone.
func (l *loop) removeVoter(req *kmsg.RemoveRaftVoterRequest, reply func(kmsg.Response)) {
	if rejected := l.checkVoterChange(req, req.ClusterID); rejected != nil {
		reply(rejected)
		return
	}
	id := raftmeta.ServerID(req.VoterID, req.VoterDirectoryID)
	inst := l.inst.Load()
	servers, _ := inst.servers()
	known, voter := false, false
	var left []raft.ServerID
	for _, s := range servers {
		if s.ID == id {
			known, voter = true, s.Suffrage == raft.Voter
		} else if s.Suffrage == raft.Voter {
			left = append(left, s.ID)
		}
	}
	switch {
	case !known:
		reply(voterError(req, kafka.ErrVoterNotFound, "%s is not a voter.", id))
		return
	case voter && len(left) == 0:
		reply(voterError(req, kafka.ErrInvalidRequest, "%s is the only voter.", id))
		return
	}
	until := l.cfg.Clock.Mono().Add(changeTimeoutDefault)
	l.change(req, reply, func() kmsg.Response {
		if unresponsive := l.unresponsive(left, l.cfg.Clock.Mono().Add(responseWait)); unresponsive != nil {
			return voterError(req, kafka.ErrRequestTimedOut, "Without %s the voters would have no majority, because %s does not respond. Remove that voter first.", id, unresponsive[0])
		}
		err := l.configure(until, func() raft.Future { return inst.raft.RemoveServer(id, 0, changeTimeoutMax) })
		if err != nil {
			return voterError(req, kafka.ErrNotController, "%s was not removed: %v.", id, err)
		}
		return nil
	})
}
