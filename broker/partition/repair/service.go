package repair

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

const (
	// retryMin and retryMax limit the pause between two attempts to repair a replica.
	retryMin = 100 * time.Millisecond
	retryMax = 15 * time.Second
	// quietAttempts is the number of failed attempts that are not reported. A hole in uncommitted
	// records has no other copy, but disappears when the former leader truncates its log.
	quietAttempts = 3
	// requestTimeout limits a request to another broker, the controller or the object store.
	requestTimeout = 5 * time.Second
)

// Config configures a Service. All fields are required.
type Config struct {
	// Mixed is set if the broker has started under Kafka's controllers.
	Mixed bool

	NodeID  int32
	Clock   clock.Clock
	Events  event.Sink
	Waits   *waits.Board
	Dirs    []*logdir.Dir
	Manager *shard.Manager
	// Wake receives a value when logdir.Dir.Corrupt may have a new result.
	Wake chan struct{}
	// Stop is closed when the node shuts down.
	Stop     <-chan struct{}
	Settings func() config.Scrub
	// Send sends a request to a broker without blocking. done receives the response, or nil.
	Send       func(to int32, req kmsg.Request, done func(kmsg.Response))
	Controller Controller
	// Exclusively runs a job while the cleaner pauses; see cleaner.Cleaner.Exclusively.
	Exclusively func(job func(pace func(bytes int) error))
	// Remote reads from the object store; see remote.Reader.ReadWithin.
	Remote func(*metarecord.Root, seglog.ReadPlan, time.Duration) (*logdir.Extent, error)
	// Backup reads from the newest backup; see backup.Service.Batches.
	Backup func(id kafka.TopicPartition, from int64, timeout time.Duration) (batches []byte, next int64, err error)
}

// Controller is the broker's link to the active controller.
type Controller interface {
	BrokerEpoch() int64
	Forward(req kmsg.Request, timeout time.Duration) (kmsg.Response, error)
}

// Service repairs and scrubs the replicas of one broker.
type Service struct {
	cfg Config
	wg  sync.WaitGroup

	cases map[*logdir.Partition]*repairCase // owned by the repair goroutine

	mu       sync.Mutex
	outcomes map[kafka.TopicPartition]outcome          // of the replicas with holes
	accepted map[kafka.TopicPartition]repairapi.Ranges // losses that an operator has accepted, until the next attempt
	copied   map[kafka.TopicPartition]clock.Mono       // when another broker last copied a part of the whole log
	slowest  map[kafka.TopicPartition]waits.Cause      // of the last call of CleanedByPeers

	found, repaired, scrubbed, passes atomic.Uint64
}

// repairCase is the state of a replica with holes.
type repairCase struct {
	known    []logdir.Hole    // the holes that have been reported
	lost     repairapi.Ranges // the offsets whose loss an operator has accepted
	waits    []waits.Cause    // the sources that did not respond to the last attempt
	attempts int
	due      clock.Mono
}

// outcome describes why the attempts to repair a replica have failed.
type outcome struct {
	missing     repairapi.Ranges
	unreachable []int32
	problem     string
}

func (o *outcome) equal(other *outcome) bool {
	return slices.Equal(o.missing, other.missing) && slices.Equal(o.unreachable, other.unreachable) && o.problem == other.problem
}

// Start starts a Service. It runs until Config.Stop is closed.
func Start(cfg Config) *Service {
	s := &Service{
		cfg: cfg, cases: map[*logdir.Partition]*repairCase{}, outcomes: map[kafka.TopicPartition]outcome{},
		accepted: map[kafka.TopicPartition]repairapi.Ranges{}, copied: map[kafka.TopicPartition]clock.Mono{},
	}
	s.wg.Go(s.repairLoop)
	s.wg.Go(s.scrubLoop)
	return s
}

// Wait waits until the Service has stopped. The cleaner and the controller link must be closed.
func (s *Service) Wait() { s.wg.Wait() }

// errStopped ends a repair or a scrub.
var errStopped = errors.New("the node is stopping")

func (s *Service) stopped() bool {
	select {
	case <-s.cfg.Stop:
		return true
	default:
		return false
	}
}

func (s *Service) repairLoop() {
	retry := s.cfg.Clock.NewTimer(retryMax)
	retry.Stop()
	defer retry.Stop()
	for {
		select {
		case <-s.cfg.Wake:
		case <-retry.C():
		case <-s.cfg.Stop:
			return
		}
		if due, any := s.round(); any {
			retry.Reset(max(due.Sub(s.cfg.Clock.Mono()), 0))
		}
	}
}

// corrupt returns the replicas in online directories that may have holes.
func (s *Service) corrupt() (list []*logdir.Partition) {
	for _, d := range s.cfg.Dirs {
		if d.Err() == nil {
			list = append(list, d.Corrupt()...)
		}
	}
	return list
}

// round attends to all replicas with holes. If any remain, it returns the time of the next round. The
// handovers come first, because a repair can take long.
func (s *Service) round() (due clock.Mono, any bool) {
	corrupt := s.corrupt()
	var attempts []*attempt
	for _, p := range corrupt {
		if a := s.prepare(p); a != nil {
			a.handOver()
			attempts = append(attempts, a)
		}
	}
	for _, a := range attempts {
		if !s.stopped() {
			s.conclude(a, a.run())
		}
	}
	for p, c := range s.cases { //det:ok entries are independent
		if !p.Corrupt() || !slices.Contains(corrupt, p) {
			delete(s.cases, p)
			s.setOutcome(p, nil)
		} else if !any || c.due < due {
			due, any = c.due, true
		}
	}
	s.publishWaits()
	return due, any
}

func (s *Service) publishWaits() {
	var causes []waits.Cause
	for _, c := range s.cases { //det:ok the order of causes has no effect
		if len(c.known) > 0 {
			causes = append(causes, c.waits...)
		}
	}
	s.cfg.Waits.Publish(s, causes...)
}

// prepare reports a replica's new holes. It returns an attempt to repair the replica if one is due.
func (s *Service) prepare(p *logdir.Partition) *attempt {
	c, now := s.cases[p], s.cfg.Clock.Mono()
	if c == nil {
		c = &repairCase{}
		s.cases[p] = c
	}
	v, err := p.CheckSuspects()
	h := s.cfg.Manager.Find(p.ID())
	if err != nil || h == nil || h.Partition() != p || s.cfg.Manager.Image().Partition(p.ID()) == nil { // the replica is opening or closing
		c.postpone(now)
		return nil
	}
	a := &attempt{s: s, h: h, p: p, v: v, c: c}
	lost := s.takeAccepted(h.ID)
	if lost != nil {
		c.lost = lost
	}
	if a.reportNew() || lost != nil {
		c.attempts, c.due = 0, now
	}
	if len(c.known) == 0 {
		s.setOutcome(p, nil)
		c.postpone(now) // a segment may still be suspect
		return nil
	}
	if c.attempts == 0 {
		s.setOutcome(p, &outcome{})
	}
	if now < c.due {
		return nil
	}
	return a
}

func (c *repairCase) postpone(now clock.Mono) {
	if now >= c.due {
		c.due = now.Add(retry.Between(retryMin, retryMax).Delay(c.attempts))
		c.attempts++
	}
}

// conclude schedules the next attempt, and reports a lasting failure.
func (s *Service) conclude(a *attempt, err error) {
	a.c.postpone(s.cfg.Clock.Mono())
	a.c.waits = a.waits()
	if _, failed := a.p.CheckSuspects(); failed != nil || !a.p.Corrupt() || s.stopped() {
		return
	}
	if a.c.attempts <= quietAttempts && (err != nil || len(a.peers()) > 0) {
		return
	}
	a.c.lost = nil // the operator's consent ends with the report
	o := outcome{missing: a.missing}
	if len(a.missing) > 0 {
		o.unreachable = slices.Sorted(slices.Values(a.unreachable))
	}
	if err != nil {
		o.problem = err.Error()
	}
	a.h.SetBeyondRepair(len(o.missing) > 0 && len(o.unreachable) == 0)
	if !s.setOutcome(a.p, &o) {
		return
	}
	if len(o.missing) > 0 {
		s.cfg.Events.Emit(NoGoodCopy{Replica: a.replica(), Offsets: o.missing, Unreachable: o.unreachable})
	}
	if err != nil {
		s.cfg.Events.Emit(Failed{Replica: a.replica(), Err: err})
	}
}

// setOutcome stores a replica's outcome, or removes it if o is nil. It reports whether the outcome
// is new.
func (s *Service) setOutcome(p *logdir.Partition, o *outcome) bool {
	if h := s.cfg.Manager.Find(p.ID()); h != nil && (o == nil || len(o.missing) == 0) {
		h.SetBeyondRepair(false)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if o == nil {
		delete(s.outcomes, p.ID())
		delete(s.accepted, p.ID())
		return false
	}
	old := s.outcomes[p.ID()]
	s.outcomes[p.ID()] = *o
	return !o.equal(&old)
}

func (s *Service) takeAccepted(id kafka.TopicPartition) repairapi.Ranges {
	s.mu.Lock()
	defer s.mu.Unlock()
	lost := s.accepted[id]
	delete(s.accepted, id)
	return lost
}

// Stats holds the metrics of a Service.
type Stats struct {
	Replicas       int   // with holes
	MissingOffsets int64 // without an available good copy
	Found          uint64
	Repaired       uint64
	ScrubbedBytes  uint64
	Passes         uint64
}

// Stats returns the current metrics.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := Stats{Replicas: len(s.outcomes), Found: s.found.Load(), Repaired: s.repaired.Load(), ScrubbedBytes: s.scrubbed.Load(), Passes: s.passes.Load()}
	for _, o := range s.outcomes { //det:ok a sum
		x.MissingOffsets += o.missing.Count()
	}
	return x
}
