package moves

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	// slowdownsMax is the number of times that the concurrency can be halved.
	slowdownsMax = 3
	// throttleSlowdownsMax is the number of times that the throttle can be halved.
	// A move never completes if the throttle is below the partition's write rate.
	throttleSlowdownsMax = 2
	// slowAfter is the shortest interval between two slowdowns.
	slowAfter = 3 * time.Second
	// recoverAfter is how long the cluster must be healthy before a slowdown is reverted.
	recoverAfter = 10 * time.Second
	// latencyMargin is the increase, beyond twice its lowest value, at which a
	// broker's response time counts as high.
	latencyMargin = 50 * time.Millisecond
)

// pace slows the moves down while they appear to harm the cluster. Problems that
// existed before the first move do not count, because the plan may be their remedy.
type pace struct {
	slowdowns int
	reason    string
	changedAt time.Duration // of the last slowdown or recovery
	troubleAt time.Duration

	lagging map[replicaKey]bool     // replicas that were out of sync at the start; nil before that
	fastest map[int32]time.Duration // the lowest response time of each broker
	slow    map[int32]bool          // brokers whose previous response time was high
}

// replicaKey identifies a replica.
type replicaKey struct {
	Key
	broker int32
}

// observe adjusts the pace. added reports whether the plan adds a replica.
func (p *pace) observe(now time.Duration, o *Observation, added func(replicaKey) bool) {
	if p.lagging == nil {
		*p = pace{lagging: lagging(o, added), fastest: map[int32]time.Duration{}, slow: map[int32]bool{}}
	}
	trouble := p.highLatency(o)
	if n := p.underReplicated(o, added); n > 0 {
		trouble = fmt.Sprintf("under-replicated partitions: %d", n)
	}
	switch {
	case trouble != "":
		p.reason, p.troubleAt = trouble, now
		if p.slowdowns == 0 || p.slowdowns < slowdownsMax && now-p.changedAt >= slowAfter {
			p.slowdowns, p.changedAt = p.slowdowns+1, now
		}
	case p.slowdowns > 0 && now-max(p.troubleAt, p.changedAt) >= recoverAfter:
		if p.slowdowns, p.changedAt = p.slowdowns-1, now; p.slowdowns == 0 {
			p.reason = ""
		}
	}
}

// lagging returns the established replicas that are not in their ISR.
func lagging(o *Observation, added func(replicaKey) bool) map[replicaKey]bool {
	set := map[replicaKey]bool{}
	for key, p := range o.Partitions { //det:ok builds a set
		for _, id := range p.Replicas {
			if r := (replicaKey{key, id}); !slices.Contains(p.ISR, id) && !slices.Contains(p.Adding, id) && !added(r) {
				set[r] = true
			}
		}
	}
	return set
}

// underReplicated counts the partitions that have lost an in-sync replica since the start.
func (p *pace) underReplicated(o *Observation, added func(replicaKey) bool) int {
	partitions := map[Key]bool{}
	for r := range lagging(o, added) { //det:ok builds a set
		if !p.lagging[r] {
			partitions[r.Key] = true
		}
	}
	return len(partitions)
}

// highLatency describes a broker that has responded slowly twice in a row, or returns "".
func (p *pace) highLatency(o *Observation) (trouble string) {
	for _, id := range slices.Sorted(maps.Keys(o.Latency)) {
		took := o.Latency[id]
		if fastest, known := p.fastest[id]; !known || took < fastest {
			p.fastest[id] = took
		}
		high := took > 2*p.fastest[id]+latencyMargin
		if high && p.slow[id] {
			trouble = fmt.Sprintf("broker %d responds in %v instead of %v", id, took.Round(time.Millisecond), p.fastest[id].Round(100*time.Microsecond))
		}
		p.slow[id] = high
	}
	return trouble
}

// apply returns the limits at the current pace.
func (p *pace) apply(l Limits) Limits {
	l.PerBroker, l.Total, l.Leaders = max(1, l.PerBroker>>p.slowdowns), max(1, l.Total>>p.slowdowns), max(1, l.Leaders>>p.slowdowns)
	halve := func(rate int64) int64 { return max(min(rate, 1), rate>>min(p.slowdowns, throttleSlowdownsMax)) }
	l.Throttle, l.DiskThrottle = halve(l.Throttle), halve(l.DiskThrottle)
	return l
}
