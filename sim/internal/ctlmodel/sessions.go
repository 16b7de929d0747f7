package ctlmodel

import (
	"slices"
	"time"

	"github.com/moldau/moldau/broker/cluster/controller"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/policy/quota"
	"github.com/moldau/moldau/clock"
)

const (
	activation       = "activation"
	completeInterval = 30 * time.Second // between checks of pending reassignments
	handOverPause    = time.Minute      // without automatic elections of a replica that has asked for a handover
)

// node is a controller, and the model of what it has observed.
type node struct {
	*controller.Machine
	id       int32
	sessions [brokersMax]*session

	activeSince, tickDue, rebalanceDue, completeDue, sweepDue clock.Mono

	clients quota.Accounts
	tenants map[string]*quota.Bucket
}

// session is what a controller has observed of one broker incarnation.
type session struct {
	epoch              int64
	started, heard     clock.Mono  // the start of the timeout, and the last contact
	disconnected       *clock.Mono // a pause of the controller forgives it
	contacted, broken  bool
	offset, stopOffset int64
	stopRequested      *clock.Mono
	stalled            set
	handOffDue         clock.Mono
	rebalanceDue       map[kafka.TopicPartition]clock.Mono
	emptied            bool // the broker has no directory, and its replicas have no role
	rival              kafka.UUID
	beats              int // since the rival appeared
	usage              uint64
	usageEpoch         int32
}

func (w *world) newNode(id int32) *node {
	cfg := w.cfg
	cfg.NodeID = id
	return &node{Machine: controller.New(cfg), id: id, clients: quota.NewAccounts(11 * time.Second), tenants: map[string]*quota.Bucket{}}
}

func (w *world) newSession(epoch int64) *session {
	return &session{epoch: epoch, started: w.now.Mono, heard: w.now.Mono, offset: none, stopOffset: none, rebalanceDue: map[kafka.TopicPartition]clock.Mono{}}
}

// session returns the session of a broker incarnation, or nil.
func (n *node) session(id int32, epoch int64) *session {
	if s := n.sessions[id]; s != nil && s.epoch == epoch {
		return s
	}
	return nil
}

// session returns the active controller's session of a registered broker.
func (w *world) session(id int32) *session { return w.active.session(id, w.brokers[id].epoch) }

// stalled returns the replicas whose directories accept no writes.
func (n *node) stalled(p *partition) (replicas set) {
	for _, b := range p.replicas {
		if s := n.sessions[b]; s != nil && s.stalled.has(p.dirs[b]) {
			replicas |= setOf(b)
		}
	}
	return replicas
}

func (w *world) deadline(s *session) clock.Mono {
	if s.disconnected != nil {
		return min(s.started.Add(w.cfg.SessionTimeout), s.disconnected.Add(w.cfg.DisconnectGrace))
	}
	return s.started.Add(w.cfg.SessionTimeout)
}

// beating reports whether the active controller has evidence that a registered broker is running.
func (w *world) beating(id int32) bool {
	s := w.session(id)
	return s.contacted && !s.broken && w.now.Mono < s.heard.Add(w.cfg.SessionTimeout)
}

// forgivePause restarts the timeouts of a controller that was paused, and reports whether it was.
func (w *world) forgivePause(n *node) bool {
	paused := w.now.Mono > n.tickDue.Add(w.cfg.HeartbeatInterval)
	for _, s := range n.sessions {
		if paused && s != nil {
			s.started, s.disconnected = w.now.Mono, nil
		}
	}
	return paused
}

// failOver activates the standby controller, or the same controller in a new epoch.
func (w *world) failOver() {
	w.active.Resign()
	if !w.oneIn(4) {
		w.active, w.standby = w.standby, w.active
	}
	if w.oneIn(4) {
		w.active = w.newNode(w.active.id)
	} else if w.oneIn(4) {
		w.active.Machine = w.active.Clone()
	}
	w.epoch++
	n, now := w.active, w.now.Mono
	if w.log.MetadataVersion() == 0 {
		w.level = metaimage.LevelNewest
		for _, f := range w.cfg.Bootstrap {
			w.facts[featureFact(f.Name)] = f.Level
		}
	}
	w.record(activation, nil, n.Activate(w.log, w.log.Offset()+1, w.epoch, w.now))
	if !n.Active() || w.standby.Active() {
		failf("the wrong controller is active")
	}
	paused := w.forgivePause(n)
	for id, b := range w.brokers {
		if s := w.session(int32(id)); !b.registered {
			n.sessions[id] = nil
		} else if s == nil || !s.contacted && !paused {
			n.sessions[id] = w.newSession(b.epoch)
		}
	}
	n.activeSince, n.tickDue, n.sweepDue = now, now.Add(w.cfg.HeartbeatInterval), now
	n.rebalanceDue, n.completeDue = now.Add(w.cfg.RebalanceInterval), now.Add(completeInterval)
	w.verify()
}

// pass lets time pass. The running brokers send heartbeats, and the controllers do their periodic work.
func (w *world) pass() {
	for range pick(w, 1, 1, 2) {
		d := mostly(w, pick(w, instant, 2*instant), 3*instant, 4*instant, 8*instant, completeInterval)
		w.now.Mono, w.now.Wall = w.now.Mono.Add(d), w.now.Wall+d.Milliseconds()
		for _, p := range w.peers {
			if p.running && !w.oneIn(4) {
				w.heartbeat(p)
			}
		}
		if !w.oneIn(10) {
			w.standby.StandBy(w.now)
			w.forgivePause(w.standby)
			w.standby.tickDue = w.now.Mono.Add(w.cfg.HeartbeatInterval)
		}
		if records, _ := w.standby.Tick(w.now); len(records) > 0 || len(w.standby.RaiseLevel(nil)) > 0 {
			failf("a standby controller wrote records")
		}
		w.active.StandBy(w.now) // has no effect
		w.tick()
		w.raiseLevel()
	}
}

// mortal returns the brokers that an expired session fences, if those in expired are fenced too. A
// controller does not fence the broker in its own process if no other broker could take over.
func (w *world) mortal(expired set) set {
	unfenced, own := w.unfenced(), w.active.id
	if own < brokersMax && unfenced.has(own) && w.session(own).contacted && unfenced&^expired&^setOf(own) == 0 {
		return unfenced &^ setOf(own)
	}
	return unfenced
}

// tick checks the periodic work. Each task must happen when it is due, and in a separate decision.
func (w *world) tick() {
	n, now := w.active, w.now.Mono
	decisions, next := n.Tick(w.now)
	take := func(what string) []metarecord.Record {
		if len(decisions) == 0 {
			failf("the controller did not %s", what)
		}
		w.record(what, nil, decisions[0])
		decisions = decisions[1:]
		return w.last().records
	}
	w.forgivePause(n)
	var expired set
	for _, id := range w.unfenced().list() {
		if now >= w.deadline(w.session(id)) {
			expired |= setOf(id)
		}
	}
	if expired &= w.mortal(expired); expired != 0 {
		take("fence brokers")
		w.fence(expired)
		w.verify()
	}
	if w.cfg.RebalanceInterval > 0 && now >= n.rebalanceDue {
		n.rebalanceDue = now.Add(w.cfg.RebalanceInterval)
		w.rebalance(take)
	}
	if now >= n.completeDue {
		n.completeDue = now.Add(completeInterval)
		w.completeWaiting(take, func() bool { return len(decisions) > 0 && endsReassignment(decisions[0]) })
	}
	w.raiseInternal(take)
	w.sweepTokens(take, len(decisions) > 0)
	if len(decisions) > 0 {
		take("")
		failf("a periodic decision has no cause")
	}
	want := w.cfg.HeartbeatInterval
	for _, id := range w.mortal(0).list() {
		want = min(want, w.deadline(w.session(id)).Sub(now))
	}
	if next != max(want, time.Millisecond) {
		failf("the next tick is in %v instead of %v", next, want)
	}
	n.tickDue = now.Add(next)
}

// nextDecision appends the next decision of a tick to the log, and returns its records.
type nextDecision func(what string) []metarecord.Record

// rebalance checks the automatic election of preferred leaders. One decision may move only some.
func (w *world) rebalance(take nextDecision) {
	due := slices.DeleteFunc(slices.Clone(w.partitions), func(p *partition) bool {
		if p.planned.has(p.replicas[0]) {
			return true
		}
		return !w.preferredIsReady(p) || w.active.stalled(p).has(p.replicas[0]) || w.now.Mono < w.session(p.replicas[0]).rebalanceDue[p.key()]
	})
	if len(due) == 0 {
		return
	}
	take("elect preferred leaders")
	for i, p := range due {
		if i == 0 || w.log.Partition(p.key()).PartitionEpoch != p.was.PartitionEpoch {
			w.electPreferred(p)
		}
	}
	w.verify()
}
