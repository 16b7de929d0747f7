package quorum

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/cluster/patience"
	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/middle"
)

// loop is the state of the controller role. One goroutine owns it.
type loop struct {
	*Quorum
	machine *controller.Machine
	timer   clock.Timer

	leadership   *leadership // nil unless this is the active controller
	activeTerm   uint64      // term of the last leadership
	electing     bool        // elected, but entries of earlier terms are not yet in the image
	handled      uint64      // the last Raft index processed
	replayNoted  bool        // Replayed was closed
	feed         feed
	backlog      []message // requests and disconnections that wait for proposal capacity
	early        []message // messages that wait for activation
	parked       []parkedFetch
	observers    map[observerKey]observer
	clocks       clocks
	reachability reachability
	contacts     peerhealth.Contacts
	stepBack     stepBack
	voterLinks   voterLinks

	lastLeader     int32 // the leader seen in the previous iteration
	changing       bool  // a voter change is in progress
	restarts       []restartRequest
	raftStale      bool // Raft must restart from the store's current state, or as a follower
	snapshotting   bool
	snapshotCovers int64      // feed.sinceSnap at the start of that snapshot
	snapshotNext   clock.Mono // earliest time of the next snapshot
	compactBytes   int64      // the store's CompactBytes in this tick
	snapshotAt     clock.Mono // when the last snapshot finished or the loop started
	stalled        bool
	// stallLimit grows on a slow disk, which a majority may need.
	stallLimit patience.Timeout
	storeBusy  time.Duration // the age of the store's call at the last tick

	stop     *stopping
	stopTill clock.Mono

	audit audit
}

func newLoop(q *Quorum) *loop {
	return &loop{
		Quorum: q, lastLeader: -1, snapshotAt: q.cfg.Clock.Mono(), machine: controller.New(q.cfg.Machine),
		observers: map[observerKey]observer{}, clocks: clocks{own: middle.NewWatch(q.cfg.ClockDifferenceMax)},
		voterLinks: voterLinks{addresses: map[int32]string{}, reports: map[int32]receivedReport{}},
		contacts:   peerhealth.Contacts{Gap: q.cfg.Machine.SessionTimeout},
		stallLimit: patience.Timeout{Min: q.cfg.StallLimit, Max: stallLimitMax},
		stepBack:   stepBack{commits: patience.Timeout{Min: q.cfg.commitTimeout(), Max: commitTimeoutMax}},
	}
}

// raft returns the running Raft instance.
func (l *loop) raft() *raft.Raft { return l.inst.Load().raft }

func (l *loop) times() controller.Times {
	return controller.Times{Mono: l.cfg.Clock.Mono(), Wall: l.cfg.Clock.Wall()}
}

// run is the event loop. Each iteration handles leadership changes first, then all queued messages,
// and timers last. A late iteration therefore does not expire sessions whose heartbeats are queued.
func (l *loop) run() {
	defer close(l.done)
	l.timer = l.cfg.Clock.NewTimer(l.cfg.Machine.HeartbeatInterval)
	defer l.timer.Stop()
	var buf []message
	l.noteReplay()
	for {
		leading, votersChanged := false, false
		select {
		case leading = <-l.raft().LeaderCh():
			votersChanged = true
		case <-l.inbox.Wake():
		case <-l.timer.C():
		case <-l.cfg.Life.Over():
			return
		}
		if !votersChanged {
			select {
			case leading = <-l.raft().LeaderCh():
				votersChanged = true
			default:
			}
		}
		if votersChanged {
			l.leadershipChanged(leading)
		}
		l.contacts.Awake(l.cfg.Clock.Mono())
		l.renewWaitingSessions()
		buf, _ = l.inbox.Take(buf)
		for _, m := range buf {
			l.receive(m)
		}
		l.work()
		if invariant.Enabled {
			l.auditQueues()
		}
		next := l.tick()
		l.restartRaft()
		l.timer.Reset(next)
		if l.stop != nil && l.stopped() {
			return
		}
	}
}

func (l *loop) receive(m message) {
	switch m := m.(type) {
	case request:
		if peerhealth.IsSurvey(m.req) {
			l.answerSurvey(m)
			return
		}
		l.noteContact(m.req)
		l.backlog = append(l.backlog, m)
	case brokerGone: // keep the order: an earlier heartbeat handled later would renew the session
		l.contacts.Forget(m.broker)
		l.backlog = append(l.backlog, m)
	case surveyAnswer:
		l.surveyAnswered(m)
	case voterProbed:
		l.voterLinks.probed(l.cfg.Clock.Mono(), m)
	case applied:
		if m.generation == l.inst.Load().generation {
			l.committed(m)
			if invariant.Enabled {
				l.auditCommit()
			}
		}
	case restored:
		if m.generation == l.inst.Load().generation {
			if m.installed {
				l.cfg.Events.Emit(SnapshotInstalled{Name: m.id.String()})
			}
			l.feed.restore(m.id)
			l.handled = max(l.handled, l.cfg.Store.Snapshots.LatestIndex())
			l.noteReplay()
			l.wakeFetches()
		}
	case restartRequest:
		l.restarts = append(l.restarts, m)
	case raftStale:
		l.raftStale = l.raftStale || m.generation == l.inst.Load().generation
	case votersChanged:
		l.changing = false
	case snapshotDone:
		l.snapshotEnded(m.err)
	case stopping:
		l.stop, l.stopTill = &m, l.cfg.Clock.Mono().Add(stopWaitMax)
	}
}

// noteReplay signals Replayed once the image contains the log that existed at startup.
func (l *loop) noteReplay() {
	if !l.replayNoted && l.handled >= l.replayEnd {
		l.replayNoted = true
		close(l.replayed)
	}
}

// work serves the backlog while there is proposal capacity.
func (l *loop) work() {
	if len(l.early) > 0 && (!l.electing || l.stalled) {
		l.backlog, l.early = append(l.early, l.backlog...), nil
	}
	n := 0
	for n < len(l.backlog) && l.canPropose() && l.stop == nil {
		switch m := l.backlog[n].(type) {
		case request:
			l.serve(m)
		case brokerGone:
			l.disconnected(m)
		}
		n++
	}
	clear(l.backlog[:n])
	l.backlog = l.backlog[n:]
	if len(l.backlog) == 0 {
		l.backlog = nil
	}
}

func (l *loop) serve(r request) {
	if invariant.Enabled {
		defer l.auditRequest(&r)()
	}
	switch req := r.req.(type) {
	case *kmsg.FetchRequest:
		l.fetch(req, r.reply)
	case *kmsg.DescribeQuorumRequest:
		respond := func() { r.reply(l.describeQuorum(req)) }
		if metarecord.Confirmed(req) {
			l.afterConfirmation(req, respond)
		} else {
			respond()
		}
	case *kmsg.DescribeClusterRequest:
		r.reply(l.describeCluster(req))
	case *kmsg.AddRaftVoterRequest:
		l.addVoter(req, r.reply)
	case *kmsg.RemoveRaftVoterRequest:
		l.removeVoter(req, r.reply)
	default:
		l.handle(r)
	}
}

func (l *loop) disconnected(m brokerGone) {
	l.machine.Disconnected(l.times(), m.broker, m.epoch)
	if l.leadership == nil && l.electing && !l.stalled {
		l.early = append(l.early, m) // the preceding heartbeats will be handled again
	}
}

// tick runs the periodic work and returns the delay until the next call.
func (l *loop) tick() time.Duration {
	t := l.times()
	next := l.cfg.Machine.HeartbeatInterval
	l.watchStore()
	l.watchClocks(t)
	l.watchReach(t.Mono)
	l.probeVoters(t.Mono)
	if l.leadership != nil && (l.raft().State() != raft.Leader || l.raft().CurrentTerm() != l.leadership.term) {
		l.resign()
	}
	l.watchCommits(t.Mono)
	if l.leadership == nil {
		l.machine.StandBy(t)
		l.watchStepBack(t.Mono)
	}
	if l.leadership != nil && l.canPropose() && l.stop == nil {
		l.surveyVoters(t)
		before := l.machine.Image()
		var decisions [][]record
		decisions, next = l.machine.Tick(t)
		for _, records := range decisions {
			l.propose(records, before, t.Wall)
		}
		l.raiseLevel(t.Wall)
	}
	if leader, _ := l.leader(); leader != l.lastLeader {
		l.lastLeader = leader
		l.wakeFetches()
	}
	next = min(next, l.expireFetches(t.Mono))
	l.releaseElections()
	l.maybeSnapshot(t.Mono)
	l.confirm()
	if invariant.Enabled {
		l.auditTick(t.Mono, next)
	}
	return max(next, time.Millisecond)
}

// watchStore closes Raft's connections and resigns while a store call hangs, so that another voter
// can lead. A single voter stays active, because no other node could take over.
func (l *loop) watchStore() {
	now, busy := l.cfg.Clock.Mono(), l.cfg.Store.Guard().Busy()
	if busy < l.storeBusy { // a call has returned
		l.stallLimit.Observe(now, l.storeBusy)
	}
	l.storeBusy = busy
	stalled := busy > l.stallLimit.At(now)
	if stalled == l.stalled {
		return
	}
	l.stalled = stalled
	inst := l.inst.Load()
	inst.transport.Suspend(stalled)
	switch {
	case stalled && l.leadership != nil && inst.voters() > 1:
		l.resign()
	case !stalled && l.leadership == nil && inst.raft.State() == raft.Leader:
		l.electing = true // it may have been elected during the stall; Raft will confirm that soon
		l.maybeActivate()
	}
	l.cfg.Events.Emit(StoreStalled{Stalled: stalled})
}

// restartRaft replaces the Raft instance with one that has a cluster's timeouts, on the same
// stores. That is needed when the log has been replaced, or when a single voter is about to get a
// peer. Entries that are applied again are already in the image.
func (l *loop) restartRaft() {
	if len(l.restarts) == 0 && !l.raftStale {
		return
	}
	defer func() {
		for _, m := range l.restarts {
			close(m.done)
		}
		l.restarts, l.raftStale = nil, false
	}()
	old := l.inst.Load()
	if !old.lone && !l.raftStale || l.stop != nil {
		return
	}
	if l.leadership != nil {
		l.resign()
	}
	l.electing = false
	err := old.shutdown().Error()
	var inst *instance
	if err == nil {
		l.feed, l.handled = feed{}, l.cfg.Store.Snapshots.LatestIndex()
		inst, err = l.newInstance(old.generation+1, false, old.transport.TakesPart())
	}
	if err != nil {
		l.cfg.OnFailure(fmt.Errorf("restart raft: %w", err))
		return
	}
	l.inst.Store(inst)
}

// stopped shuts the role down if it can stop now, and reports whether it did.
func (l *loop) stopped() bool {
	inFlight := l.leadership != nil && len(l.leadership.proposals) > 0
	if l.stop.clean && l.cfg.Clock.Mono() < l.stopTill && (inFlight || l.snapshotting) {
		return false
	}
	l.inbox.Close()
	if l.leadership != nil {
		l.resign()
	}
	rest, _ := l.inbox.Take(nil)
	for _, m := range rest {
		switch m := m.(type) {
		case request:
			l.backlog = append(l.backlog, m)
		case restartRequest:
			l.restarts = append(l.restarts, m)
		}
	}
	for _, m := range append(l.early, l.backlog...) {
		if r, ok := m.(request); ok {
			r.reply(unavailable(r.req))
		}
	}
	for _, p := range l.parked {
		p.reply(unavailable(p.req))
	}
	l.restartRaft()
	if invariant.Enabled {
		l.auditStop()
	}
	return true
}
