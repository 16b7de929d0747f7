package quorum

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/event"
)

// Raft's timeouts. A single voter has no peers to wait for. It elects itself immediately (see
// electNow), and its lease timer only wakes it up.
const (
	loneTimeout = 50 * time.Millisecond
	// leaderTimeoutDefault is how long a voter waits for the leader before it starts an election.
	leaderTimeoutDefault = 250 * time.Millisecond
	raftRPCTimeout       = time.Second
	// never disables Raft's own snapshot timer. The loop schedules snapshots.
	never = 1000 * time.Hour
)

// instance is one run of Raft on the node's stores. Raft's timeouts cannot be changed while it
// runs, so a single voter's instance is replaced when another server is added.
type instance struct {
	generation int // numbers the instances
	lone       bool
	transport  *raftmeta.Transport
	raft       *raft.Raft
	end        func() raft.Future // starts Raft's shutdown, once
	started    atomic.Bool        // this node's newest checkpoint has been restored
}

// ErrNobodyKnown is returned if neither the configuration nor the metadata log names a controller.
// Either a node that joined a cluster was restarted without the cluster's address, or its log is
// lost.
var ErrNobodyKnown = errors.New("neither the configuration nor this node's metadata log names the cluster's controllers")

// startRaft starts the first instance. A node that is configured to run alone checks in its log
// that it is still the only server and a voter.
func (q *Quorum) startRaft() error {
	inst, err := q.newInstance(1, q.cfg.Alone, false)
	if err != nil {
		return err
	}
	servers, err := inst.servers()
	if err == nil && inst.lone && len(servers) == 0 {
		err = ErrNobodyKnown
	}
	if err == nil && inst.lone && (len(servers) != 1 || !inst.votes(q.cfg.self())) {
		if err = inst.shutdown().Error(); err == nil {
			inst, err = q.newInstance(2, false, false)
		}
		if err != nil {
			return err
		}
	}
	if err == nil && inst.lone {
		err = electNow(inst.raft)
	}
	if err != nil {
		return errors.Join(err, inst.shutdown().Error())
	}
	q.inst.Store(inst)
	return nil
}

// newInstance restores the newest snapshot into the image and starts Raft. takesPart is set if this
// process has already participated in the quorum.
func (q *Quorum) newInstance(generation int, lone, takesPart bool) (*instance, error) {
	inst := &instance{generation: generation, lone: lone}
	fsm, err := raftmeta.NewFSM(raftmeta.FSMConfig{
		Holder:     q.cfg.Holder,
		OnApplied:  func(entries []raftmeta.Applied, handled uint64) { q.inbox.Offer(applied{generation, entries, handled}) },
		OnRestored: func(id raftmeta.SnapshotID) { q.inbox.Offer(restored{generation, id, inst.started.Load()}) },
		OnFailure:  q.cfg.Store.Guard().Fail,
	})
	if err != nil {
		return nil, err
	}
	logger := raftLogger(q.cfg.Events, lone)
	onParted := func() { q.inbox.Offer(raftStale{generation}) }
	transport := raftmeta.TransportConfig{
		Network: q.cfg.Network, ClusterID: q.cfg.Machine.ClusterID, Self: q.cfg.self(),
		Resolve: q.resolve, OnProgress: q.noteProgress, Timeout: raftRPCTimeout, Logger: logger, Life: q.cfg.Life,
		Store: q.cfg.Store, OnParted: onParted,
		Clock: q.cfg.Clock, OnLeader: q.noteElected, OnLost: q.noteLost, OnAsked: q.notePeerResult,
		Incarnation: q.cfg.Incarnation, TakesPart: takesPart, OnTwin: q.cfg.OnTwin,
		Recovered: func() uint64 { return uint64(q.cfg.Holder.Load().Recovery().Term) }, OnFenced: func(term uint64) { q.Fence(term) },
		HistoryRandom: func() uint64 { return q.cfg.Holder.Load().Recovery().Random },
	}
	if len(q.cfg.Endpoints) > 0 {
		transport.Address = net.JoinHostPort(q.cfg.Endpoints[0].Host, strconv.Itoa(int(q.cfg.Endpoints[0].Port)))
	}
	if !lone {
		transport.Silence = q.cfg.leaderTimeout()
		transport.Lease = q.cfg.RaftLease
	}
	if inst.transport, err = raftmeta.NewTransport(transport); err != nil {
		return nil, err
	}
	stable := raftmeta.TellVotes(q.cfg.Store.Stable, func(to string, term uint64) {
		q.cfg.Events.Emit(VoteGiven{Voter: q.cfg.self().String(), To: to, Epoch: int32(term)})
	})
	inst.raft, err = newRaft(raftConfig(&q.cfg, lone, logger), fsm, q.cfg.Store.LifeLog(inst.leads, onParted), stable, q.cfg.Store.Snapshots, inst.transport)
	if err != nil {
		if cause := fsm.Refused(); cause != nil {
			err = cause
		}
		return nil, errors.Join(fmt.Errorf("start raft: %w", err), inst.transport.Close())
	}
	inst.started.Store(true)
	inst.end = sync.OnceValue(inst.raft.Shutdown)
	inst.transport.Watch(inst.raft)
	return inst, nil
}

// shutdown starts Raft's shutdown and closes its connections. The shutdown waits for Raft's
// goroutines, and one of them may be sending a snapshot to a frozen peer.
func (i *instance) shutdown() raft.Future {
	ended := i.end()
	i.transport.Suspend(true)
	return ended
}

// noteElected signals the Elected channel.
func (q *Quorum) noteElected() {
	select {
	case q.elected <- struct{}{}:
	default: // a signal is already pending
	}
}

// noteLost reports that this voter is starting an election.
func (q *Quorum) noteLost(leader raft.ServerID, silence time.Duration) {
	node, _, err := raftmeta.ParseServerID(leader)
	if err != nil { // there has been no leader since the start
		node = -1
	}
	q.cfg.Events.Emit(LeaderLost{Node: node, SilenceMs: silence.Milliseconds()})
}

// notePeerResult reports that another controller has stopped or resumed responding to Raft.
func (q *Quorum) notePeerResult(peer raft.ServerID, err error) {
	name := string(peer)
	if node, _, unknown := raftmeta.ParseServerID(peer); unknown == nil {
		name = strconv.Itoa(int(node))
	}
	q.cfg.Events.Emit(event.ControllerAway{Controller: name, Err: err})
}

// leads reports whether this instance is the Raft leader. It is safe to call while Raft is still
// starting, which Raft's log store does.
func (i *instance) leads() bool { return i.started.Load() && i.raft.State() == raft.Leader }

// servers returns the servers of the newest configuration in the log.
func (i *instance) servers() ([]raft.Server, error) {
	f := i.raft.GetConfiguration()
	if err := f.Error(); err != nil {
		return nil, fmt.Errorf("get raft configuration: %w", err)
	}
	return f.Configuration().Servers, nil
}

// voters returns the number of voters, or 0 if they are unknown.
func (i *instance) voters() (n int) {
	servers, _ := i.servers()
	for _, s := range servers {
		if s.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}

// votes reports whether a server is a voter.
func (i *instance) votes(p raftmeta.Peer) bool {
	servers, _ := i.servers()
	id := raftmeta.ServerID(p.Node, p.Directory)
	return slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter })
}

// handOver transfers leadership to another voter, if there is one, so that a clean stop does not
// cost an election timeout.
func (i *instance) handOver() {
	if i.leads() && i.voters() > 1 {
		_ = i.raft.LeadershipTransfer().Error() // on failure, the other voters time out and elect a leader
	}
}

// raftConfig returns the Raft configuration for a single voter or for a cluster.
func raftConfig(cfg *Config, lone bool, logger hclog.Logger) *raft.Config {
	self := cfg.self()
	c := raft.DefaultConfig()
	c.LocalID = raftmeta.ServerID(self.Node, self.Directory)
	c.Logger = logger
	c.BatchApplyCh = true
	c.MaxAppendEntries = raftBatchMax
	c.SnapshotInterval, c.SnapshotThreshold = never, 1<<62
	c.ShutdownOnRemove = false // a removed voter continues as an observer
	if lone {
		c.TrailingLogs = 0
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 2*loneTimeout, 2*loneTimeout, loneTimeout
		return c
	}
	// Raft's own timers fire after the transport's leader timeout, so that only one voter starts an
	// election. The lease equals the leader timeout. That is safe because a leader without a
	// majority cannot commit anything, and it lets a briefly starved process keep its leadership.
	silence := cfg.leaderTimeout()
	c.HeartbeatTimeout = silence + silence/2
	c.ElectionTimeout = cfg.electionTimeout()
	c.LeaderLeaseTimeout = cmp.Or(cfg.RaftLease, silence)
	c.TrailingLogs = uint64(max(0, cmp.Or(cfg.TrailingLen, raftTrailingLen)))
	return c
}

// electNow makes a single voter start its election immediately. Raft resets its heartbeat timer
// when the timeout is shortened.
func electNow(r *raft.Raft) error {
	c := r.ReloadableConfig()
	c.HeartbeatTimeout = loneTimeout
	if err := r.ReloadConfig(c); err != nil {
		return fmt.Errorf("shorten the raft heartbeat timeout: %w", err)
	}
	return nil
}

// raftLogger turns Raft's warnings into events. A single voter warns about a missing leader at
// every start, so only its errors are forwarded. Unresponsive peers are reported by notePeerResult
// instead.
func raftLogger(events event.Sink, lone bool) hclog.Logger {
	level := hclog.Warn
	if lone {
		level = hclog.Error
	}
	var excluded hclog.ExcludeByMessage
	for _, message := range []string{"failed to heartbeat to", "failed to appendEntries to", "failed to contact", "failed to make requestVote RPC"} {
		excluded.Add(message)
	}
	return hclog.New(&hclog.LoggerOptions{Name: "raft", Level: level, Output: raftLines{events}, DisableTime: true, Exclude: excluded.Exclude})
}

type raftLines struct{ events event.Sink }

func (w raftLines) Write(p []byte) (int, error) {
	w.events.Emit(RaftSays{Text: strings.TrimSpace(string(p))})
	return len(p), nil
}
