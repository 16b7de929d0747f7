package causes

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/truth"
)

// replica is the record of a replica in one process.
type replica struct {
	probe.Partition
	Node      int32
	States    []state
	Producers map[int64][]producerState // by ID, while the replica leads
	Loads     []time.Duration           // when its coordinator completed a load
	Joins     []time.Duration           // when its high watermark waited for a follower that joins the ISR
	Rosters   []roster
	Holds     []*hold
	Closed    time.Duration // or 0
}

// state is the state of a replica from a time on.
type state struct {
	At                        time.Duration
	Start, HighWatermark, End int64
	LeaderEpoch, ISR          int32
	Leading, Truncating       bool
	Recovering                bool  // from an unclean election
	EpochStart                int64 // it can exceed End, which counts only the written batches
	Backlog                   int   // the number of appends that are not committed
}

// producerState is what a leader knows about a producer from a time on. The checker beliefs compares
// it with the log.
type producerState struct {
	At           time.Duration
	Known, Open  bool // Open refers to a transaction
	Epoch        int16
	NextSequence int32
}

// Observe returns an observer of the replicas of a process that also calls next, which may be nil.
func (l *Log) Observe(node int32, alive func() bool, next probe.Open) probe.Open {
	if l == nil {
		return next
	}
	return func(p probe.Partition, source probe.Source) probe.Observer {
		o := &observer{Observer: noObserver{}, log: l, alive: alive, source: source, held: map[kmsg.Request]*hold{}}
		o.replica = &replica{Partition: p, Node: node, Producers: map[int64][]producerState{}}
		if next != nil {
			o.Observer = next(p, source)
		}
		o.record(func() { l.Replicas = append(l.Replicas, o.replica) })
		return o
	}
}

// observer records the states of a replica.
type observer struct {
	probe.Observer
	log       *Log
	alive     func() bool
	source    probe.Source
	replica   *replica
	last      state
	next      int64                   // the offset of the next append
	backlog   []int64                 // the end offset of each uncommitted append
	producers map[int64]producerState // the latest, without their times
	held      map[kmsg.Request]*hold  // the requests without a response
}

// record applies a change to the log, unless the process was killed.
func (o *observer) record(change func()) {
	if o.alive() {
		o.log.record(change)
	}
}

func (o *observer) Step(s probe.State, ops []probe.Op, joining []int32) {
	for _, op := range ops {
		if op.Kind == probe.Append {
			o.backlog = append(o.backlog, s.Next)
		}
	}
	o.backlog = slices.DeleteFunc(o.backlog, func(end int64) bool { return end <= min(s.HighWatermark, s.Durable) || end > s.Next })
	now := state{o.last.At, s.Start, s.HighWatermark, s.Written, s.LeaderEpoch, int32(len(s.ISR)), s.Leading, s.Truncating, s.Recovering, o.last.EpochStart, len(o.backlog)}
	newRole := now.LeaderEpoch != o.last.LeaderEpoch || now.Leading != o.last.Leading
	if newRole {
		now.EpochStart = s.Next
	}
	if s.Leading && (newRole || len(ops) > 0 || s.Next != o.next || s.Start != o.last.Start) {
		o.recordProducers()
	}
	o.next = s.Next
	if now != o.last {
		o.record(func() {
			now.At = o.log.stamp()
			o.last = now
			o.replica.States = append(o.replica.States, now)
		})
	}
	o.Observer.Step(s, ops, joining)
}

// recordProducers records the producers that have changed or disappeared.
func (o *observer) recordProducers() {
	before, now := o.producers, map[int64]producerState{}
	for _, p := range o.source.Producers() {
		s := producerState{Known: true, Open: p.OpenSince >= 0, Epoch: p.Epoch}
		if n := len(p.Batches); n > 0 {
			s.NextSequence = (p.Batches[n-1].LastSequence + 1) & math.MaxInt32
		}
		now[p.ID] = s
	}
	o.producers = now
	o.record(func() {
		at := o.log.stamp()
		for id, s := range now { //det:ok each producer has its own list
			if s != before[id] {
				s.At = at
				o.replica.Producers[id] = append(o.replica.Producers[id], s)
			}
			delete(before, id)
		}
		for id := range before { //det:ok each producer has its own list
			o.replica.Producers[id] = append(o.replica.Producers[id], producerState{At: at})
		}
	})
}

func (o *observer) Uncommitted(minISR int, followers []probe.Follower) {
	if slices.ContainsFunc(followers, func(f probe.Follower) bool { return f.Joining && f.Durable <= o.last.HighWatermark }) {
		o.record(func() { o.replica.Joins = append(o.replica.Joins, o.log.stamp()) })
	}
	o.Observer.Uncommitted(minISR, followers)
}

func (o *observer) Serving(loaded bool) {
	if loaded {
		o.record(func() { o.replica.Loads = append(o.replica.Loads, o.log.stamp()) })
	}
	o.Observer.Serving(loaded)
}

func (o *observer) Handling(req kmsg.Request) {
	o.recordRoster(req, nil)
	o.startHold(req)
	o.Observer.Handling(req)
}

func (o *observer) Responding(req kmsg.Request, resp kmsg.Response) {
	o.recordRoster(req, resp)
	o.endHold(req)
	for _, id := range truth.Concurrent(req, resp) {
		o.record(func() { o.log.Completing = append(o.log.Completing, line{At: o.log.stamp(), Text: strings.Clone(id)}) })
	}
	o.Observer.Responding(req, resp)
}

func (o *observer) Close() {
	o.record(func() { o.replica.Closed = o.log.stamp() })
	o.Observer.Close()
}

// noObserver is a probe.Observer that does nothing.
type noObserver struct{}

func (noObserver) Step(probe.State, []probe.Op, []int32)  {}
func (noObserver) Uncommitted(int, []probe.Follower)      {}
func (noObserver) Serving(bool)                           {}
func (noObserver) Handling(kmsg.Request)                  {}
func (noObserver) Responding(kmsg.Request, kmsg.Response) {}
func (noObserver) Close()                                 {}
