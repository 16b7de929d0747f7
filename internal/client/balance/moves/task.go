package moves

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"
)

// staleMax is how long a broker may report old metadata. A move that the cluster
// has accepted and does not show for this long has been canceled or has failed.
const staleMax = 5 * time.Second

// task is the state of one move.
type task struct {
	Status
	added        []int32 // brokers that receive a replica
	reassigned   bool    // the cluster has accepted the reassignment
	dirsAccepted map[int32]bool
	pinned       bool // the topic's leader racks choose the leader

	remaining  int64 // the fewest bytes that were left to copy
	advancedAt time.Duration
	spared     bool // the move has stalled once during a slowdown

	vanished   bool // the last observation did not show what the cluster has accepted
	vanishedAt time.Duration

	rollingBack bool // Error is the reason, or "" for a cancellation
	abandoned   bool // the rollback is a cancellation because of a dead broker
}

func (m Move) validate() error {
	switch {
	case m.Topic == "" || m.Partition < 0:
		return errors.New("it names no partition")
	case len(m.To) == 0 && (m.To != nil || len(m.Dirs) == 0):
		return errors.New("it names no replicas")
	case len(slices.Compact(slices.Sorted(slices.Values(m.To)))) != len(m.To):
		return fmt.Errorf("the replicas %v name a broker twice", m.To)
	case m.To != nil && len(without(slices.Sorted(maps.Keys(m.Dirs)), m.To)) > 0:
		return fmt.Errorf("it names a log directory of a broker that is not among the replicas %v", m.To)
	}
	return nil
}

func newTask(m Move) *task {
	t := &task{Status: Status{Move: m, State: Pending}, dirsAccepted: map[int32]bool{}, remaining: math.MaxInt64}
	if m.From != nil {
		t.plan(Partition{Replicas: m.From})
	}
	return t
}

// plan determines what the move has to copy.
func (t *task) plan(p Partition) {
	t.added = without(t.To, p.Original())
	t.BytesTotal = t.Bytes * int64(len(t.receivers()))
}

// receivers returns the brokers on which the move writes a replica.
func (t *task) receivers() []int32 {
	if len(t.Dirs) == 0 {
		return t.added
	}
	return slices.Concat(t.added, without(slices.Sorted(maps.Keys(t.Dirs)), t.added))
}

// busy returns the brokers that send or receive data for the move.
func (t *task) busy(p Partition) []int32 {
	if len(t.added) > 0 && !slices.Contains(t.receivers(), p.Leader) {
		return append(slices.Clone(t.receivers()), p.Leader)
	}
	return t.receivers()
}

// ours reports whether the reassignment in progress is this move.
func (t *task) ours(p Partition) bool { return p.Reassigning() && sameBrokers(p.Target(), t.To) }

// adopt continues a move that an earlier run has started.
func (t *task) adopt(now time.Duration, o *Observation) {
	p, started := o.Partitions[t.Key()], false
	for id, dir := range t.Dirs { //det:ok builds a set
		if o.Replicas[id][t.Key()].FutureDir == dir {
			t.dirsAccepted[id], started = true, true
		}
	}
	if t.reassigned = t.ours(p); t.reassigned || started {
		t.plan(p)
		t.State, t.advancedAt = Running, now
	}
}

func (t *task) end(state State, reason string) {
	if t.State, t.Error, t.vanished = state, reason, false; state == Done {
		t.BytesCopied = t.BytesTotal
	}
}

// vanish records that the cluster does not show the move, and reports whether
// that has lasted too long for stale metadata to explain it.
func (t *task) vanish(now time.Duration) bool {
	if !t.vanished {
		t.vanished, t.vanishedAt = true, now
	}
	return now-t.vanishedAt >= staleMax
}

// missing handles an observation without the partition.
func (t *task) missing(now time.Duration) {
	if t.vanish(now) {
		t.end(Failed, "the partition does not exist")
	}
}

// measure updates the byte counts and reports whether less is left to copy than ever before.
func (t *task) measure(p Partition, o *Observation) (advanced bool) {
	if leader, known := o.Replicas[p.Leader][t.Key()]; known {
		t.Bytes = leader.Bytes
	}
	t.BytesTotal, t.BytesCopied = t.Bytes*int64(len(t.receivers())), 0
	for _, id := range t.receivers() {
		r := o.Replicas[id][t.Key()]
		switch dir, named := t.Dirs[id]; {
		case named && r.Dir != dir:
			t.BytesCopied += min(r.FutureBytes, t.Bytes)
		case slices.Contains(p.ISR, id):
			t.BytesCopied += t.Bytes
		default:
			t.BytesCopied += min(r.Bytes, t.Bytes)
		}
	}
	left := t.BytesTotal - t.BytesCopied
	advanced, t.remaining = left < t.remaining, min(left, t.remaining)
	return advanced
}

// placed reports whether the partition has its target replicas.
func (t *task) placed(p Partition) bool {
	return t.To == nil || !p.Reassigning() && slices.Equal(p.Replicas, t.To)
}

// complete reports whether the partition has reached the target of the move. A
// broker that is not in service or is impaired cannot become the leader.
func (t *task) complete(p Partition, o *Observation) bool {
	for id, dir := range t.Dirs { //det:ok all must match
		if r := o.Replicas[id][t.Key()]; r.Dir != dir || r.FutureDir != "" {
			return false
		}
	}
	return t.placed(p) && (t.To == nil || t.pinned || p.Leader == t.To[0] || !o.inService(t.To[0]) || slices.Contains(o.Impaired, t.To[0]))
}

// step adds the requests that bring the partition closer to its target.
func (t *task) step(now time.Duration, p Partition, o *Observation, r *Requests) {
	lost := false
	switch {
	case t.complete(p, o):
		t.end(Done, "")
		return
	case t.To == nil || t.ours(p):
		t.reassigned = t.To != nil
	case p.Reassigning():
		t.end(Failed, fmt.Sprintf("another client has reassigned the partition to %v", p.Target()))
		return
	case t.placed(p):
		if p.Leader != t.To[0] && slices.Contains(p.ISR, t.To[0]) {
			r.Elect = append(r.Elect, t.Key())
		}
	case t.reassigned && !sameBrokers(p.Replicas, t.To):
		lost = true
	default:
		r.Reassign[t.Key()] = t.To
	}
	stopped := t.stepDirs(o, r)
	switch {
	case !lost && stopped < 0:
		t.vanished = false
	case !t.vanish(now):
	case lost:
		t.end(Canceled, "another client has canceled the reassignment")
	default:
		t.rollBack(now, fmt.Sprintf("broker %d has stopped the move to %s: it was canceled, or the broker's log has the cause", stopped, t.Dirs[stopped]))
	}
}

// stepDirs adds the requests for log directories. It returns a broker that has
// accepted a request and does not execute it, or -1.
func (t *task) stepDirs(o *Observation, r *Requests) (stopped int32) {
	stopped = -1
	for _, id := range slices.Sorted(maps.Keys(t.Dirs)) {
		switch replica, known := o.Replicas[id][t.Key()]; {
		case !known || replica.FutureDir == t.Dirs[id] || replica.Dir == t.Dirs[id] && replica.FutureDir == "":
		case t.dirsAccepted[id] && replica.Dir != t.Dirs[id]:
			stopped = id
		default:
			r.Dirs = append(r.Dirs, DirRequest{t.Key(), id, t.Dirs[id]})
		}
	}
	return stopped
}

// rollBack starts to undo a running move. An empty reason means a cancellation.
func (t *task) rollBack(now time.Duration, reason string) {
	t.rollingBack, t.Error, t.advancedAt, t.vanished = true, reason, now, false
}

// stepBack adds the requests that undo the move, and ends the move if none is needed.
func (t *task) stepBack(p Partition, o *Observation, r *Requests) {
	active := t.ours(p)
	if active {
		r.Reassign[t.Key()] = nil
	}
	for _, id := range slices.Sorted(maps.Keys(t.Dirs)) {
		if replica := o.Replicas[id][t.Key()]; replica.FutureDir == t.Dirs[id] && replica.Dir != "" {
			active, r.Dirs = true, append(r.Dirs, DirRequest{t.Key(), id, replica.Dir})
		}
	}
	switch {
	case active:
	case t.complete(p, o):
		t.end(Done, "")
	case t.Error != "" && !t.abandoned:
		t.end(Failed, t.Error)
	default:
		t.end(Canceled, t.Error)
	}
}

// obstacle returns the most likely reason why the move does not advance.
func (t *task) obstacle(p Partition, o *Observation) string {
	for _, id := range t.receivers() {
		if !o.inService(id) {
			return fmt.Sprintf("broker %d is not in service", id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(t.Dirs)) {
		if _, known := o.Replicas[id][t.Key()]; !known {
			return fmt.Sprintf("broker %d reports no replica of the partition", id)
		}
	}
	switch {
	case p.Leader < 0:
		return "the partition has no leader"
	case t.To != nil && t.placed(p) && p.Leader != t.To[0]:
		return fmt.Sprintf("broker %d is not in sync and cannot become the leader", t.To[0])
	}
	return "the throttle may be lower than the partition's write rate"
}
