package causes

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/simhook/probe"
	"github.com/moldau/moldau/sim/internal/truth"
)

// replica is the record of a replica in one process.
type replica struct {
	probe.Partition
	Node   int32
	Synced bool // the durability is sync
	States []state
	Loads  []time.Duration // when its coordinator completed a load
	Closed time.Duration   // or 0
}

// state is the state of a replica from a time on.
type state struct {
	At                           time.Duration
	Start, HighWatermark, End    int64
	LeaderEpoch, ISR             int32
	Leading, Truncating, Offline bool
	EpochStart                   int64 // it can exceed End, which counts only the written batches
}

// Observe returns an observer of the replicas of a process that also calls next, which may be nil.
func (l *Log) Observe(node int32, alive func() bool, next probe.Open) probe.Open {
	if l == nil {
		return next
	}
	return func(p probe.Partition, source probe.Source) probe.Observer {
		o := &observer{Observer: noObserver{}, log: l, alive: alive, replica: &replica{Partition: p, Node: node}}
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
	log     *Log
	alive   func() bool
	replica *replica
	last    state
}

// record applies a change to the log, unless the process was killed.
func (o *observer) record(change func()) {
	if o.alive() {
		o.log.mu.Lock()
		defer o.log.mu.Unlock()
		change()
	}
}

func (o *observer) Step(s probe.State, ops []probe.Op, joining []int32) {
	now := state{o.last.At, s.Start, s.HighWatermark, s.Written, s.LeaderEpoch, int32(len(s.ISR)), s.Leading, s.Truncating, s.Offline, o.last.EpochStart}
	if now.LeaderEpoch != o.last.LeaderEpoch || now.Leading != o.last.Leading {
		now.EpochStart = s.Next
	}
	if now != o.last {
		o.record(func() {
			now.At = o.log.stamp()
			o.last = now
			o.replica.States, o.replica.Synced = append(o.replica.States, now), s.Synced
		})
	}
	o.Observer.Step(s, ops, joining)
}

func (o *observer) Serving(loaded bool) {
	if loaded {
		o.record(func() { o.replica.Loads = append(o.replica.Loads, o.log.stamp()) })
	}
	o.Observer.Serving(loaded)
}

func (o *observer) Responding(req kmsg.Request, resp kmsg.Response) {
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
