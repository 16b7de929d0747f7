package moves

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// gapMax is the longest time between two observations that counts toward
// Limits.Stall. An unreachable cluster does not make a move fail.
const gapMax = 10 * time.Second

// Scheduler runs a plan. The caller repeatedly passes it an observation and
// executes the requests that Step returns. A request whose result is unknown
// needs no report, because a later Step repeats it if necessary.
type Scheduler struct {
	limits Limits
	tasks  []*task
	byKey  map[Key]*task
	pace   pace

	now, observedAt time.Duration
	copiedAt        map[int32]time.Duration // when a copy to each broker last advanced
	draining        bool
	canceling       bool
	dead            []int32
	waiting         string // why a pending move cannot start
}

// Requests are the requests of one step. The caller must apply Throttles first.
type Requests struct {
	Throttles Throttles
	// Reassign holds target replica lists. A nil list cancels a reassignment.
	Reassign map[Key][]int32
	Dirs     []DirRequest
	Elect    []Key
}

// DirRequest asks a broker to move a replica to a log directory.
type DirRequest struct {
	Key
	Broker int32
	Dir    string
}

// Throttles are the throttles that the running moves need.
type Throttles struct {
	Rate, DiskRate int64 // 0 for none
	// Senders and Receivers list the throttled replicas of each partition.
	Senders, Receivers map[Key][]int32
}

// NewScheduler returns a Scheduler for a plan, or an error if the plan is invalid.
func NewScheduler(plan []Move, limits Limits) (*Scheduler, error) {
	if min(limits.Throttle, limits.DiskThrottle, int64(min(limits.PerBroker, limits.Total, limits.Leaders)), int64(limits.Stall)) < 0 {
		return nil, fmt.Errorf("invalid limits %+v: must not be negative", limits)
	}
	s := &Scheduler{limits: limits.WithDefaults(), byKey: map[Key]*task{}, copiedAt: map[int32]time.Duration{}}
	for _, m := range plan {
		if err := m.validate(); err != nil {
			return nil, fmt.Errorf("invalid move of %s: %w", m.Key(), err)
		}
		if s.byKey[m.Key()] != nil {
			return nil, fmt.Errorf("the plan moves %s more than once", m.Key())
		}
		t := newTask(m)
		s.tasks, s.byKey[m.Key()] = append(s.tasks, t), t
	}
	return s, nil
}

// Drain cancels the pending moves and lets the running moves complete.
func (s *Scheduler) Drain() { s.draining = true }

// Cancel cancels the pending moves and rolls back the running moves.
func (s *Scheduler) Cancel() { s.draining, s.canceling = true, true }

// SetDead names the brokers that are not expected to return. The moves that wait for such a broker
// are canceled without waiting for Limits.Stall.
func (s *Scheduler) SetDead(brokers []int32) { s.dead = brokers }

// firstDead returns the first of the brokers that is dead, or -1.
func (s *Scheduler) firstDead(brokers []int32, o *Observation) int32 {
	for _, id := range brokers {
		if slices.Contains(s.dead, id) && !o.inService(id) {
			return id
		}
	}
	return -1
}

// Watched returns the partitions whose replicas the next observation must describe.
func (s *Scheduler) Watched() []Key {
	var keys []Key
	for _, t := range s.tasks {
		if t.State == Running || t.State == Pending && len(t.Dirs) > 0 {
			keys = append(keys, t.Key())
		}
	}
	return keys
}

// AwaitedLeaders returns the brokers whose election a running move waits for.
func (s *Scheduler) AwaitedLeaders(o *Observation) (brokers []int32) {
	for _, t := range s.tasks {
		p := o.Partitions[t.Key()]
		if t.State == Running && t.To != nil && t.placed(p) && p.Leader != t.To[0] && !slices.Contains(brokers, t.To[0]) {
			brokers = append(brokers, t.To[0])
		}
	}
	return brokers
}

// Accepted reports that the cluster has accepted the reassignment of a partition.
func (s *Scheduler) Accepted(key Key) {
	if t := s.byKey[key]; t != nil {
		t.reassigned = true
	}
}

// Pinned reports that the controller keeps a partition's leader because of the topic's leader racks.
func (s *Scheduler) Pinned(key Key) {
	t := s.byKey[key]
	if t != nil {
		t.pinned = true
	}
}

// AcceptedDir reports that a broker has accepted a DirRequest.
func (s *Scheduler) AcceptedDir(r DirRequest) { s.byKey[r.Key].dirsAccepted[r.Broker] = true }

// Rejected reports that a request for a partition has failed and that a retry
// cannot succeed. The move is rolled back as far as possible.
func (s *Scheduler) Rejected(key Key, err error) {
	switch t := s.byKey[key]; {
	case t == nil || t.State != Running:
	case t.rollingBack:
		t.end(Failed, "cannot cancel the move: "+err.Error())
	default:
		t.rollBack(s.now, err.Error())
	}
}

// Step advances the moves according to an observation and returns the requests to send.
func (s *Scheduler) Step(o *Observation) Requests {
	s.now, s.observedAt = s.now+min(o.At-s.observedAt, gapMax), o.At
	s.pace.observe(s.now, o, func(r replicaKey) bool {
		t := s.byKey[r.Key]
		return t != nil && slices.Contains(t.added, r.broker)
	})
	r := Requests{Reassign: map[Key][]int32{}}
	for _, t := range s.tasks {
		if t.State == Pending {
			t.adopt(s.now, o)
		}
		if t.State == Running {
			s.advance(t, o, &r)
		}
	}
	s.startPending(o, &r)
	r.Throttles = s.throttles(o)
	return r
}

// advance takes the next step of a running move.
func (s *Scheduler) advance(t *task, o *Observation, r *Requests) {
	p, exists := o.Partitions[t.Key()]
	if !exists {
		t.missing(s.now)
		return
	}
	if s.canceling && !t.rollingBack {
		t.rollBack(s.now, "")
	}
	needed := t.receivers()
	if p.Leader < 0 {
		needed = p.Replicas
	}
	if id := s.firstDead(needed, o); id >= 0 && !t.rollingBack {
		t.rollBack(s.now, deadReason(id))
		t.abandoned = true
	}
	if t.measure(p, o) {
		t.advancedAt = s.now
		for _, id := range t.receivers() {
			s.copiedAt[id] = s.now
		}
	}
	if s.stalled(t) {
		s.giveUp(t, p, o)
	}
	switch {
	case t.State != Running:
	case t.rollingBack:
		t.stepBack(p, o, r)
	default:
		t.step(s.now, p, o, r)
		s.draining = s.draining || t.State == Canceled // another client canceled the move, so it wants the plan to stop
	}
}

func deadReason(broker int32) string { return fmt.Sprintf("broker %d is dead", broker) }

// stalled reports whether a move has made no progress for Limits.Stall. A move
// may wait for other moves to the same brokers.
func (s *Scheduler) stalled(t *task) bool {
	last := t.advancedAt
	for _, id := range t.receivers() {
		last = max(last, s.copiedAt[id])
	}
	return s.now-last >= s.limits.Stall
}

// giveUp handles a stalled move.
func (s *Scheduler) giveUp(t *task, p Partition, o *Observation) {
	switch {
	case t.rollingBack:
		t.end(Failed, fmt.Sprintf("the cancellation did not complete within %v", s.limits.Stall))
	case s.pace.slowdowns > 0 && !t.spared: // the slowdown may be the cause
		s.pace = pace{}
		for _, other := range s.tasks {
			other.advancedAt, other.spared = s.now, other.State == Running
		}
	default:
		t.rollBack(s.now, fmt.Sprintf("no progress for %v: %s", s.limits.Stall, t.obstacle(p, o)))
	}
}

// slots counts the running moves.
type slots struct {
	copies, leaders int
	byBroker        map[int32]int
}

// take counts a move that keeps the given brokers busy.
func (u *slots) take(busy []int32) {
	if len(busy) == 0 {
		u.leaders++
		return
	}
	u.copies++
	for _, id := range busy {
		u.byBroker[id]++
	}
}

// free reports whether the limits allow another move that keeps the given brokers busy.
func (u *slots) free(busy []int32, l Limits) bool {
	if len(busy) == 0 {
		return u.leaders < l.Leaders
	}
	return u.copies < l.Total && !slices.ContainsFunc(busy, func(id int32) bool { return u.byBroker[id] >= l.PerBroker })
}

// startPending starts the pending moves that the limits allow, in the order of the plan.
func (s *Scheduler) startPending(o *Observation, r *Requests) {
	used, limits, uncertain := slots{byBroker: map[int32]int{}}, s.pace.apply(s.limits), false
	for _, t := range s.tasks {
		if t.State == Running {
			used.take(t.busy(o.Partitions[t.Key()]))
			uncertain = uncertain || t.vanished
		}
	}
	s.waiting = ""
	for _, t := range s.tasks {
		switch {
		case t.State != Pending:
		case s.draining:
			t.end(Canceled, "")
		case !s.startable(t, o) || uncertain:
		case used.free(t.busy(o.Partitions[t.Key()]), limits):
			used.take(t.busy(o.Partitions[t.Key()]))
			t.State, t.advancedAt = Running, s.now
			t.step(s.now, o.Partitions[t.Key()], o, r)
		}
	}
}

// startable reports whether the cluster allows a pending move to start. It ends
// a move that is complete or can never start.
func (s *Scheduler) startable(t *task, o *Observation) bool {
	p, exists := o.Partitions[t.Key()]
	if !exists {
		t.missing(s.now)
		return false
	}
	t.plan(p)
	absent := slices.IndexFunc(t.receivers(), func(id int32) bool { return !o.inService(id) })
	switch dead := s.firstDead(t.receivers(), o); {
	case t.complete(p, o):
		t.end(Done, "")
	case dead >= 0:
		t.end(Canceled, deadReason(dead))
	case t.To != nil && p.Reassigning():
		t.end(Failed, fmt.Sprintf("another reassignment, to %v, is in progress", p.Target()))
	case t.To != nil && t.From != nil && !sameBrokers(p.Replicas, t.From) && !sameBrokers(p.Replicas, t.To):
		t.end(Failed, fmt.Sprintf("the replicas have changed from %v to %v since the plan was made", t.From, p.Replicas))
	case absent < 0 && (p.Leader >= 0 || len(t.added) == 0):
		t.advancedAt = s.now
		return true
	case s.now-t.advancedAt >= s.limits.Stall:
		t.end(Failed, t.obstacle(p, o))
	default:
		s.waiting = fmt.Sprintf("%s cannot start: %s", t.Key(), t.obstacle(p, o))
	}
	return false
}

// throttles returns the throttles of the running moves that copy data.
func (s *Scheduler) throttles(o *Observation) Throttles {
	limits := s.pace.apply(s.limits)
	th := Throttles{Senders: map[Key][]int32{}, Receivers: map[Key][]int32{}}
	for _, t := range s.tasks {
		if t.State != Running {
			continue
		}
		if len(t.added) > 0 && limits.Throttle > 0 {
			th.Rate = limits.Throttle
			th.Senders[t.Key()], th.Receivers[t.Key()] = without(o.Partitions[t.Key()].Replicas, t.added), t.added
		}
		if len(t.Dirs) > 0 && limits.DiskThrottle > 0 {
			th.DiskRate = limits.DiskThrottle
			th.Receivers[t.Key()] = slices.Concat(th.Receivers[t.Key()], without(slices.Sorted(maps.Keys(t.Dirs)), th.Receivers[t.Key()]))
		}
	}
	return th
}

// Progress returns the state of all moves.
func (s *Scheduler) Progress() Progress {
	p := Progress{Moves: make([]Status, len(s.tasks)), Throttle: s.pace.apply(s.limits).Throttle, Slowed: s.pace.reason}
	counts := map[State]*int{Pending: &p.Pending, Running: &p.Running, Done: &p.Done, Failed: &p.Failed, Canceled: &p.Canceled}
	for i, t := range s.tasks {
		p.Moves[i] = t.Status
		*counts[t.State]++
		p.BytesCopied, p.BytesTotal = p.BytesCopied+t.BytesCopied, p.BytesTotal+t.BytesTotal
	}
	if p.Slowed == "" {
		p.Slowed = s.waiting
	}
	return p
}
