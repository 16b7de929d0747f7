package shard

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/inbox"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/life"
	"github.com/moldau/moldau/internal/base/reuse"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/probe"
)

const (
	// inboxLenMax limits the requests that are queued for a shard. Senders block when the inbox is
	// full.
	inboxLenMax = 16 << 10
	// tickEvery is the interval at which a shard checks deadlines and ticks some of its replicas.
	tickEvery = 100 * time.Millisecond
	// tickReplicasMin is the minimum number of replicas that one tick visits. All replicas are
	// visited within sweepTicks ticks.
	tickReplicasMin = 16
	sweepTicks      = 10
)

// message is a message to a shard. The set of implementations is closed: Produce, Fetch, Unwatch,
// Query, Call and the other message types of this package.
type message interface {
	on(s *Shard)
}

// Shard is one event loop. The Manager creates it.
type Shard struct {
	index    int
	clock    clock.Clock
	events   event.Sink
	in       *inbox.Inbox[message]
	ended    chan struct{}
	life     *life.Life
	node     int32
	fetcher  Fetcher
	isrs     ISRs
	lose     func(id kafka.TopicPartition)
	admitter func(Admission)
	wakeTier func()

	keepsUploaded func(*Handle) int64 // may be nil

	probe probe.Open
	send  func(to int32, req kmsg.Request, done func(kmsg.Response))
	time  func(wall int64, mono clock.Mono) (ms int64, skewed bool)
	round atomic.Int64 // clock.Mono at which the loop began its last round

	unwatches reuse.Pool[Unwatch]
	diskDones reuse.Pool[diskDone]

	// The rest belongs to the loop.
	now       replica.Times
	timer     clock.Timer
	tickAt    clock.Mono // when the timer fires
	ready     replica.Ready
	stepping  *Produce
	tokens    tokenTable
	deadlines []*deadline
	retrying  []*admission // admissions to retry
	replicas  []*Handle
	byKey     map[uint64]*Handle // by the key in disk worker completions
	coords    []*Handle
	encoder   coord.Encoder // encodes the records that coordinators write
	sweep     int           // the next replica to tick
	advanced  []*Handle
	orders    map[*logdir.Dir][]logdir.Order
	dirs      []*logdir.Dir // keys of orders, in order of first use
	proposals []Proposed    // of this turn
	following []*Handle     // replicas that may have an update for the fetcher at the end of the turn
	moves     map[int32][]Move
	leaders   []int32         // the keys of moves that have any, in order of first use
	closed    []*closeReplica // of this turn
	hold      *hold           // nil unless a backup holds the shard
	deferring []*Handle       // replicas with batches that wait for the end of a drain
	leaving   bool            // the broker is in a controlled shutdown
}

func newShard(index int, cfg *Config) *Shard {
	return &Shard{
		index: index, clock: cfg.Clock, events: cfg.Events, node: cfg.NodeID, fetcher: cfg.Fetcher, isrs: cfg.ISRs, lose: cfg.Lose, send: cfg.Send, admitter: cfg.Admit, time: cfg.Time, wakeTier: cfg.WakeTier,
		in: inbox.New[message](bound.Of("shard.inbox", inboxLenMax, 1, 8)), ended: make(chan struct{}), life: cfg.Life, probe: cfg.Probe, keepsUploaded: cfg.KeepsUploaded,
		orders: make(map[*logdir.Dir][]logdir.Order), byKey: make(map[uint64]*Handle), moves: make(map[int32][]Move),
	}
}

// run is the shard's goroutine.
func (s *Shard) run() {
	defer close(s.ended)
	s.readClock()
	s.tickAt = s.now.Mono.Add(tickEvery) // set before the timer exists, which must not fire earlier
	s.timer = s.clock.NewTimer(tickEvery)
	defer s.timer.Stop()
	var turn []message
	for {
		items, open := s.in.Take(turn)
		turn = items
		if !open {
			return
		}
		if len(items) == 0 {
			select {
			case <-s.in.Wake():
				continue
			case <-s.timer.C():
			}
		}
		s.readClock()
		for _, m := range items {
			m.on(s)
		}
		s.dropClosed()
		if s.now.Mono >= s.tickAt { // a shard whose inbox is never empty never selects on the timer
			s.tickAt = s.now.Mono.Add(tickEvery)
			s.timer.Reset(tickEvery)
			s.tick()
		}
		if len(s.deferring) > 0 {
			s.resumeDeferred()
		}
		if invariant.Enabled {
			s.auditClosed()
		}
		s.endTurn()
		if invariant.Enabled {
			s.auditTurn()
		}
	}
}

func (s *Shard) readClock() {
	s.now = replica.Times{Wall: s.clock.Wall(), Mono: s.clock.Mono()}
	if s.time != nil {
		s.now.Wall, s.now.Astray = s.time(s.now.Wall, s.now.Mono)
	}
	s.round.Store(int64(s.now.Mono))
}

// execute executes the Ready from a step of h's state machine.
func (s *Shard) execute(h *Handle) {
	r := &s.ready
	h.restsUntil = 0
	if h.observer != nil {
		h.observeStep(r)
	}
	if len(r.Ops) > 0 {
		s.submit(h, r.Ops)
	}
	if r.Advanced && !h.advanced {
		h.advanced = true
		s.advanced = append(s.advanced, h)
	}
	if r.Follow || r.Reports || r.Backoff || r.StreamEnded != 0 {
		h.follower.streamEnded = max(h.follower.streamEnded, r.StreamEnded)
		h.follower.reports, h.follower.backoff = h.follower.reports || r.Reports, h.follower.backoff || r.Backoff
		s.list(h)
	}
	if r.Tier && s.wakeTier != nil {
		s.wakeTier()
	}
	for i := range r.Proposals {
		s.proposals = append(s.proposals, Proposed{h, r.Proposals[i]})
	}
	for _, e := range r.Events {
		s.events.Emit(e)
	}
	// A client that has its ack may fetch at once, and that fetch must not skip the partition as idle.
	if r.Advanced && len(r.Acks) > 0 && !h.closed {
		h.grown()
	}
	// An ack may finish a request but does not step a state machine. The acks are the last part of
	// r that is read.
	for _, a := range r.Acks {
		if h.coord != nil && h.coord.acked(s, h, a) {
			continue
		}
		s.ack(a)
	}
	r.Reset()
}

// submit adds operations to those that the turn passes to the replica's disk worker.
func (s *Shard) submit(h *Handle, ops []seglog.Op) {
	if h.paused {
		h.held = append(h.held, ops...)
		return
	}
	part := h.Partition()
	list, known := s.orders[part.Dir()]
	if !known {
		s.dirs = append(s.dirs, part.Dir())
	}
	for i := range ops {
		list = append(list, logdir.Order{P: part, Op: ops[i]})
	}
	s.orders[part.Dir()] = list
}

// endTurn notifies the watchers of changed replicas, passes the turn's operations to the disk
// workers and sends the turn's updates for other brokers.
func (s *Shard) endTurn() {
	for i := 0; i < len(s.advanced); i++ { // coordinators may append while it runs
		h := s.advanced[i]
		h.advanced = false
		if h.closed {
			continue
		}
		h.Partition().SetHighWatermark(h.machine.HighWatermark())
		h.Partition().SetElectable(h.machine.Electable())
		h.grown()
		h.moved()
		if h.coord != nil {
			h.coord.role(s, h)
			h.coord.committed(s, h)
		}
	}
	clear(s.advanced)
	s.advanced = s.advanced[:0]
	for _, d := range s.dirs {
		list := s.orders[d]
		if len(list) > 0 {
			d.Submit(list)
			clear(list)
			s.orders[d] = list[:0]
		}
	}
	if len(s.following) > 0 || len(s.leaders) > 0 {
		s.notifyFetcher()
	}
	for _, m := range s.closed {
		if m.done != nil {
			m.done <- m.h
		}
	}
	clear(s.closed)
	s.closed = s.closed[:0]
	if len(s.proposals) > 0 {
		s.isrs.Propose(s.proposals)
		s.proposals = nil
	}
}

// wantTick moves the next tick to at, if that is earlier.
func (s *Shard) wantTick(at clock.Mono) {
	if at < s.tickAt {
		s.tickAt = at
		s.timer.Reset(max(at.Sub(s.now.Mono), 0))
	}
}

// tick checks deadlines, coordinators and the next few replicas.
func (s *Shard) tick() {
	s.expireHold()
	s.expire()
	s.tickDeferring()
	if len(s.retrying) > 0 {
		s.retryAdmissions()
	}
	for _, h := range s.coords {
		h.coord.tick(s, h)
		h.observeCoordinator(false)
	}
	n := max(tickReplicasMin, (len(s.replicas)+sweepTicks-1)/sweepTicks)
	for range min(n, len(s.replicas)) {
		if s.sweep >= len(s.replicas) {
			s.sweep = 0
		}
		h := s.replicas[s.sweep]
		s.sweep++
		if s.now.Mono >= h.restsUntil {
			s.tickReplica(h)
		} else if invariant.Enabled {
			s.auditRest(h)
		}
		if h.observer != nil {
			h.observeTick(s.now)
		}
	}
}

func (s *Shard) tickReplica(h *Handle) {
	s.updateKept(h)
	h.machine.Tick(s.now, &s.ready)
	quiet := s.ready.Empty() // an effect can cause further steps
	s.execute(h)
	if h.machine.AwaitsPositions(s.now) {
		h.recheckFollowers()
	}
	if quiet {
		h.restsUntil = h.machine.RestsUntil()
	}
}

// diskDone delivers a disk worker's completions to the shard.
type diskDone struct{ completions []logdir.Completion }

func (m *diskDone) on(s *Shard) {
	if s.hold != nil {
		s.hold.deferred = append(s.hold.deferred, m)
		return
	}
	for i := range m.completions {
		h := s.byKey[m.completions[i].Key]
		if h == nil {
			continue // the replica has been closed
		}
		done := m.completions[i].Done
		if done.Kind == seglog.Failed {
			h.truncationFailed(done.Err)
		}
		h.machine.Done(s.now, done, &s.ready)
		s.execute(h)
	}
	m.completions = reuse.Emptied(m.completions)
	s.diskDones.Put(m)
}

// DiskDone implements logdir.Sink.
func (s *Shard) DiskDone(completions []logdir.Completion) {
	m := s.diskDones.Get()
	m.completions = append(m.completions, completions...)
	s.in.Offer(m)
}
