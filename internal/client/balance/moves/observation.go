package moves

import (
	"slices"
	"time"
)

// Observation is the state of a cluster at one time. Its parts come from
// different brokers, so they may disagree for a moment.
type Observation struct {
	At         time.Duration // on a monotonic clock
	Brokers    []int32       // in service
	Partitions map[Key]Partition
	// Impaired lists those of Scheduler.AwaitedLeaders that the controller has demoted or avoids.
	Impaired []int32
	// Replicas describes the replicas of the partitions in Scheduler.Watched, by
	// broker. A broker that did not respond has no entry.
	Replicas map[int32]map[Key]Replica
	// Latency is the response time of each broker that responded.
	Latency map[int32]time.Duration
}

// Partition is the assignment of a partition.
type Partition struct {
	Leader           int32 // negative if there is no leader
	Replicas, ISR    []int32
	Adding, Removing []int32 // of a reassignment in progress
}

// Reassigning reports whether a reassignment is in progress.
func (p Partition) Reassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// Original returns the replicas from before the reassignment in progress.
func (p Partition) Original() []int32 { return without(p.Replicas, p.Adding) }

// Target returns the replicas after the reassignment in progress.
func (p Partition) Target() []int32 { return without(p.Replicas, p.Removing) }

// Replica is a replica on a broker's disks.
type Replica struct {
	Dir   string
	Bytes int64
	// FutureDir is the log directory to which the replica is being copied, or "".
	FutureDir   string
	FutureBytes int64
}

func (o *Observation) inService(broker int32) bool { return slices.Contains(o.Brokers, broker) }

// without returns the brokers of list that are not in except.
func without(list, except []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(id int32) bool { return slices.Contains(except, id) })
}

// sameBrokers reports whether two replica lists differ at most in their order.
func sameBrokers(a, b []int32) bool { return len(a) == len(b) && len(without(a, b)) == 0 }

// InProgress returns the move of a partition that the observation shows, if there is one.
func (o *Observation) InProgress(key Key) (s Status, moving bool) {
	p, m := o.Partitions[key], Move{Topic: key.Topic, Partition: key.Partition}
	if p.Reassigning() {
		m.From, m.To = p.Original(), p.Target()
	}
	for _, id := range p.Target() {
		if dir := o.Replicas[id][key].FutureDir; dir != "" {
			if m.Dirs == nil {
				m.Dirs = map[int32]string{}
			}
			m.Dirs[id] = dir
		}
	}
	if m.To == nil && m.Dirs == nil {
		return s, false
	}
	t := newTask(m)
	t.State = Running
	t.measure(p, o)
	return t.Status, true
}
