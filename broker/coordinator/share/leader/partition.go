package leader

import (
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/coordinator/share/state"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/base/retry"
)

const (
	// leadershipCheck is the interval at which an idle share partition checks that this broker still
	// leads the topic partition.
	leadershipCheck = 10 * time.Second
	// unavailableAfter is the time after which failing coordinator operations are reported.
	unavailableAfter = 10 * time.Second
	// initializeWait is how long a share partition waits for its group to initialize the state. It
	// covers several heartbeats.
	initializeWait = 30 * time.Second
)

// partition is a share partition for one leader epoch.
type partition struct {
	s           *Service
	key         state.Key
	topic       string
	replica     *shard.Handle
	leaderEpoch int32
	kick        chan struct{}      // wakes run
	stateEpoch  int32              // owned by run
	epochs      []state.EpochStart // of the log, which do not change within a leader epoch; owned by run
	checkedAt   clock.Mono         // see releaseDeleted; owned by run
	acquiring   longlock.Lock      // held by acquireOrdered and acquireFew
	decoded     []*decoded         // by offset; guarded by s.decoded.mu

	mu       sync.Mutex
	window   *window.Window // nil while loading and after drop
	sessions []*Session
	wantFrom int64  // the lowest offset that can be acquired, or math.MaxInt64
	stored   uint64 // the window's version in the latest successful write
	next     *write // the write that has not started yet, if a client waits for it
	storing  bool   // a write is in progress
	totals   Totals
	// forwarding is true while a goroutine writes dead letters.
	forwarding bool
	// The following fields prevent repeated events.
	beyondEnd, badDelay bool

	dropped bool
	// code and message are the reason for drop. ErrNone means that the state must be loaded again.
	code    kafka.ErrorCode
	message string
}

// write is a write of the state that clients wait for.
type write struct {
	done chan struct{}
	ok   bool // valid after done is closed
}

func (w *write) finish(ok bool) {
	if w != nil {
		w.ok = ok
		close(w.done)
	}
}

// join adds a session. The group's offsets may have been reset while an unresponsive member kept
// the partition loaded, so join requests a write, which fails in that case.
func (p *partition) join(ss *Session) {
	p.mu.Lock()
	p.sessions = append(p.sessions, ss)
	loaded := p.window != nil
	p.mu.Unlock()
	if loaded {
		p.flush()
	}
}

// change ends the locks and delays that are due and calls f, if the partition is loaded. It wakes
// the waiting fetches if records have become available.
func (p *partition) change(set *settings, f func(*window.Window, window.Now)) (loaded bool) {
	return p.changeAt(set, p.s.now(), f)
}

func (p *partition) changeAt(set *settings, now window.Now, f func(*window.Window, window.Now)) (loaded bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.window == nil {
		return false
	}
	p.window.Tick(&set.rules, now)
	f(p.window, now)
	if invariant.Enabled {
		p.auditWindow()
	}
	p.totals.add(Totals{Counts: p.window.TakeCounts()})
	before := p.wantFrom
	p.wantFrom = math.MaxInt64
	var one [1]window.Range
	if wanted := p.window.Wanted(one[:0], 1, &set.rules); len(wanted) > 0 {
		p.wantFrom = wanted[0].First
	}
	if p.wantFrom < before {
		p.wakeSessions()
	}
	return true
}

// wanted returns the ranges from which up to a number of records can be acquired.
func (p *partition) wanted(set *settings, records int64) (list []window.Range) {
	p.change(set, func(w *window.Window, _ window.Now) { list = w.Wanted(nil, records, &set.rules) })
	return list
}

func (p *partition) wakeSessions() {
	for _, ss := range p.sessions {
		signal(ss.wake)
	}
}

// flush returns a write that starts after the call.
func (p *partition) flush() *write {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.flushLocked()
}

func (p *partition) flushLocked() *write {
	if p.next == nil {
		p.next = &write{done: make(chan struct{})}
		if p.dropped {
			p.next.finish(false)
		}
		signal(p.kick)
	}
	return p.next
}

// drop unloads a partition. The caller holds s.mu.
func (s *Service) drop(p *partition, code kafka.ErrorCode, message string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dropped {
		return
	}
	delete(s.partitions, p.key)
	s.totals.add(p.totals)
	for _, ss := range p.sessions {
		delete(ss.used, p.key.TopicPartition)
	}
	p.wakeSessions()
	p.next.finish(false)
	p.dropped, p.code, p.message, p.window, p.sessions = true, code, message, nil, nil
	signal(p.kick)
}

func (p *partition) drop(code kafka.ErrorCode, message string) {
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	p.s.drop(p, code, message)
}

// leads reports whether this broker still leads in the partition's leader epoch, and drops the partition otherwise.
func (p *partition) leads() bool {
	meta, code := p.s.led(p.s.cfg.Manager.Image(), p.key.TopicPartition)
	if p.s.stopped() {
		code = kafka.ErrNotLeaderOrFollower
	}
	if code != kafka.ErrNone || meta.LeaderEpoch != p.leaderEpoch {
		p.drop(code, "")
		return false
	}
	return true
}

// needed reports whether the partition must stay loaded, and drops it otherwise.
func (p *partition) needed() bool {
	if !p.leads() {
		return false
	}
	p.s.mu.Lock()
	defer p.s.mu.Unlock()
	p.mu.Lock()
	busy := len(p.sessions) > 0 || p.window != nil && (p.next != nil || p.storing || p.forwarding || p.window.Version() != p.stored)
	needed := busy && !p.dropped
	if invariant.Enabled {
		p.auditIdle(needed)
	}
	p.mu.Unlock()
	if !needed {
		p.s.drop(p, kafka.ErrNone, "")
	}
	return needed
}

// run loads the partition, and then stores its changes and fires its timers until it is dropped.
func (p *partition) run() {
	if !p.load() {
		return
	}
	timer := p.s.cfg.Clock.NewTimer(leadershipCheck)
	defer timer.Stop()
	for {
		wait, dirty := leadershipCheck, false
		set := p.s.settingsOf(p.key.Group)
		p.releaseDeleted(set)
		p.change(set, func(w *window.Window, now window.Now) {
			dirty = p.next != nil || w.Version() != p.stored
			if at, ok := w.Deadline(); ok {
				wait = min(wait, at.Sub(now.Mono))
			}
		})
		if dirty {
			if !p.store() {
				return
			}
			continue
		}
		if !p.needed() {
			return
		}
		timer.Reset(wait)
		select {
		case <-p.kick:
		case <-timer.C():
		case <-p.s.cfg.Stop:
		case <-p.s.cfg.Life.Over():
			return
		}
	}
}

// load reads the state and reports whether it succeeded. A new share partition starts at the offset
// that share.auto.offset.reset selects. That offset is stored before any fetch completes, because
// the next leader could otherwise select a later one.
func (p *partition) load() bool {
	bound, ok := p.rewindKafkaState()
	if !ok {
		return false
	}
	r := p.perform(kmsg.ReadShareGroupState, state.Snapshot{})
	set := p.s.settingsOf(p.key.Group)
	p.stateEpoch = r.StateEpoch
	if r.Code == kafka.ErrNone && !p.loadEpochs() {
		return false
	}
	if r.Code == kafka.ErrNone && r.Start == state.None {
		start, code := p.initialOffset()
		if code != kafka.ErrNone {
			p.drop(code, "")
			return false
		}
		if !p.leads() { // the offset may be from a later leader epoch
			return false
		}
		r = p.perform(kmsg.WriteShareGroupState, state.Snapshot{Start: start, Complete: state.None})
		r.Snapshot = state.Snapshot{Start: start, EpochsBelow: p.leaderEpoch + 1}
	}
	if r.Code != kafka.ErrNone {
		p.fail(r)
		return false
	}
	snapshot, ok := p.rewind(bound.complete(r.Snapshot))
	if !ok {
		return false
	}
	w := window.New(snapshot, &set.rules, p.s.now())
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.dropped {
		p.window = w
		p.wakeSessions()
		p.forward(w.DeadLetters())
	}
	return !p.dropped
}

// initialOffset applies share.auto.offset.reset. The choice is final, so it waits for any change of
// that property that was made through another broker.
func (p *partition) initialOffset() (int64, kafka.ErrorCode) {
	if !p.s.cfg.CatchUp() {
		return 0, kafka.ErrOffsetNotAvailable
	}
	switch reset := p.s.settingsOf(p.key.Group).AutoOffsetReset; {
	case reset.Earliest:
		return p.s.cfg.Host.OffsetAt(p.replica, replica.TimestampEarliest)
	case reset.ByDuration:
		latest, code := p.s.cfg.Host.OffsetAt(p.replica, replica.TimestampLatest)
		if code != kafka.ErrNone {
			return 0, code
		}
		offset, code := p.s.cfg.Host.OffsetAt(p.replica, max(0, p.s.cfg.Clock.Wall()-reset.Duration.Milliseconds()))
		if offset < 0 {
			return latest, code
		}
		return offset, code
	}
	return p.s.cfg.Host.OffsetAt(p.replica, replica.TimestampLatest)
}

// store writes the current state and reports whether the partition is still loaded.
func (p *partition) store() bool {
	now := p.s.now()
	p.mu.Lock()
	if p.dropped {
		p.mu.Unlock()
		return false
	}
	waiting, version, snapshot, dead := p.next, p.window.Version(), p.window.Snapshot(now), p.window.DeadLetters()
	p.next, p.storing = nil, true
	p.mu.Unlock()
	r := p.perform(kmsg.WriteShareGroupState, snapshot)
	if r.Code != kafka.ErrNone {
		p.fail(r)
		waiting.finish(false)
		return false
	}
	waiting.finish(true)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stored, p.storing = version, false
	p.forward(dead)
	return true
}

// perform repeats an operation while the coordinator is unavailable and the partition is needed.
func (p *partition) perform(verb kmsg.Key, s state.Snapshot) state.Result {
	return p.performAs(p.leaderEpoch, verb, s)
}

// performAs is like perform with another leader epoch.
func (p *partition) performAs(leaderEpoch int32, verb kmsg.Key, s state.Snapshot) state.Result {
	s.StateEpoch, s.LeaderEpoch = p.stateEpoch, leaderEpoch
	s.Epochs = state.EpochsBefore(p.epochs, s.End())
	began, reported := p.s.cfg.Clock.Mono(), false
	delays := retry.Between(retryMin, retryMax)
	for pause := delays.Next(0); ; pause = delays.Next(pause) {
		r := p.s.once(state.Op{Verb: verb, Key: p.key, Snapshot: s})
		waited := p.s.cfg.Clock.Mono().Sub(began)
		// A client can learn the ID of a recreated topic before its next heartbeat makes the group
		// initialize the state.
		early := verb == kmsg.ReadShareGroupState && r.Code == kafka.ErrInvalidRequest && waited < initializeWait
		if !early && !p.s.retriable(p.key, r.Code) {
			return r
		}
		if !early && !reported && waited >= unavailableAfter {
			reported = true
			p.s.cfg.Events.Emit(StateUnavailable{p.place(), r.Code, r.Message})
		}
		p.s.cfg.Clock.Sleep(pause, p.s.cfg.Stop)
		if !p.needed() {
			return state.Result{Code: kafka.ErrFencedLeaderEpoch}
		}
	}
}

// fail drops the partition after a coordinator has rejected an operation.
func (p *partition) fail(r state.Result) {
	switch _, code := p.s.led(p.s.cfg.Manager.Image(), p.key.TopicPartition); {
	case code != kafka.ErrNone, r.Code == kafka.ErrFencedStateEpoch:
		p.drop(code, "")
	case r.Code == kafka.ErrFencedLeaderEpoch:
		p.drop(kafka.ErrNotLeaderOrFollower, "")
	default: // clients treat the coordinator's other codes as fatal in a fetch
		p.s.cfg.Events.Emit(StateUnavailable{p.place(), r.Code, r.Message})
		p.drop(kafka.ErrUnknownServerError, r.Message)
	}
}

func (p *partition) place() place { return place{p.key.Group, p.topic, p.key.Partition} }
