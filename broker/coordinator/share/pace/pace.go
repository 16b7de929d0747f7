// Package pace limits the records that one member of a share group acquires with a fetch. It is a
// state machine, and the member's session owns it.
//
// A member starts with one record. The Pacer then measures one fetch at a time, from the delivery
// to the last acknowledgement. Such a round gives the member's rate, which moves the limit:
//
//   - The limit rises to the records that the member completes within a horizon. The horizon is
//     short, so that the other members get their part of a backlog.
//   - The limit falls only if the member needs more than half of the lock duration for it. Noise
//     therefore does not slow a fast member down.
//   - At a limit of one, the member gets no record while it holds one. A client that prefetches
//     would otherwise need two jobs' time for each lock.
//   - The member's locks grow to four times its longest round. No limit helps a member whose record
//     waits behind those of other brokers.
package pace

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
)

const (
	// growthMax is the ratio between a raised limit and the records of the round that raises it. A
	// few quick records say little about the following ones.
	growthMax = 4
	// horizonMin is the shortest horizon.
	horizonMin = time.Second
	// horizonRounds is the horizon as a multiple of the shortest round. A member may spend that time
	// on any poll, for example to commit to a database. It then loses only an eighth of its throughput.
	horizonRounds = 8
	// marginDoublings is the binary logarithm of the ratio between a lock and the longest round.
	marginDoublings = 2
	// pauseMin and pauseMax limit the wait of a fetch that gets no record, because acknowledgements
	// wait behind it. Between them, the wait is pauseShare of the time that the job has taken.
	pauseMin, pauseMax = time.Millisecond, 250 * time.Millisecond
	pauseShare         = 4
)

// Delivery is the records of one partition in a response, in offset order.
type Delivery struct {
	ID      kafka.TopicPartition
	Records []window.Acquired
}

// Pacer holds the limit of one member. The zero value is that of a new member. A Pacer is not safe
// for concurrent use.
type Pacer struct {
	limit     int64         // 0 means 1
	shortest  time.Duration // of all rounds, or 0
	doublings int           // of the lock duration
	round     *round        // nil between rounds
}

// round is the fetch that is being measured.
type round struct {
	deliveries      []Delivery
	size, completed int64
	began, expires  clock.Mono
	renewed         bool
}

// Limit returns the maximum number of records for a fetch.
func (p *Pacer) Limit(now clock.Mono) int64 {
	p.expire(now)
	return max(p.limit, 1)
}

// Doublings returns how often the lock duration must double for the member. Call Limit first.
func (p *Pacer) Doublings() int { return p.doublings }

// Withheld reports whether a fetch must not acquire any record, and returns its longest wait.
func (p *Pacer) Withheld(now clock.Mono) (wait time.Duration, withheld bool) {
	if p.Limit(now) > 1 || p.round == nil || p.round.renewed {
		return 0, false
	}
	return min(max(now.Sub(p.round.began)/pauseShare, pauseMin), pauseMax), true
}

// Delivered reports the records of a response, and the member's lock duration. The Pacer keeps the list.
func (p *Pacer) Delivered(list []Delivery, lock time.Duration, now clock.Mono) {
	p.expire(now)
	if p.round != nil || len(list) == 0 {
		return
	}
	p.round = &round{deliveries: list, began: now, expires: now.Add(lock)}
	for _, d := range list {
		for _, r := range d.Records {
			p.round.size += r.Last - r.First + 1
		}
	}
}

// Acknowledged reports acknowledgements that a partition has accepted.
func (p *Pacer) Acknowledged(id kafka.TopicPartition, acks []window.Ack, lock time.Duration, now clock.Mono) {
	records := p.measured(id, now)
	if records == nil {
		return
	}
	r := p.round
	for _, a := range acks {
		completed, renewed := overlap(records, a)
		r.completed += completed
		if renewed {
			r.renewed, r.expires = true, now.Add(lock)
		}
	}
	if r.completed >= r.size {
		p.finish(lock, now)
	}
}

// Failed reports that a partition has rejected acknowledgements, for example because it has another
// leader. Its records then say nothing about the member's rate.
func (p *Pacer) Failed(id kafka.TopicPartition, now clock.Mono) {
	if p.measured(id, now) != nil {
		p.round = nil
	}
}

// measured returns the records of a partition in the current round, or nil.
func (p *Pacer) measured(id kafka.TopicPartition, now clock.Mono) []window.Acquired {
	p.expire(now)
	if p.round == nil {
		return nil
	}
	i := slices.IndexFunc(p.round.deliveries, func(d Delivery) bool { return d.ID == id })
	if i < 0 {
		return nil
	}
	return p.round.deliveries[i].Records
}

// expire ends a round whose locks have expired. The member has completed some records within the
// whole lock duration, so it gets half as many.
func (p *Pacer) expire(now clock.Mono) {
	if r := p.round; r != nil && now >= r.expires {
		p.limit, p.round = min(p.limit, r.completed/2), nil
		p.doublings += marginDoublings
	}
}

// finish ends a round whose records are all acknowledged.
func (p *Pacer) finish(lock time.Duration, now clock.Mono) {
	r := p.round
	took := max(now.Sub(r.began), time.Microsecond)
	if p.shortest == 0 || took < p.shortest || p.limit <= 1 { // at the lowest limit, older rounds are obsolete
		p.shortest = took
	}
	within := func(d time.Duration) int64 { return int64(float64(r.size) * float64(d) / float64(took)) }
	horizon := max(horizonMin, horizonRounds*p.shortest)
	p.limit, p.round = max(p.limit, min(within(horizon), growthMax*r.size)), nil
	if !r.renewed { // otherwise the member keeps its locks itself
		p.limit = min(p.limit, within(lock/2))
		p.doublings = max(p.doublings, bits.Len64(uint64((took<<marginDoublings-1)/lock)))
	}
}

// overlap returns the number of records that an acknowledgement completes or releases, and whether
// it renews any.
func overlap(records []window.Acquired, a window.Ack) (completed int64, renewed bool) {
	i, _ := slices.BinarySearchFunc(records, a.First, func(r window.Acquired, offset int64) int {
		return cmp.Compare(r.Last, offset)
	})
	for ; i < len(records) && records[i].First <= a.Last; i++ {
		first, last := max(a.First, records[i].First), min(a.Last, records[i].Last)
		types, each := a.Types, last-first+1
		if len(types) > 1 {
			types, each = types[first-a.First:last-a.First+1], 1
		}
		for _, t := range types {
			if t == window.Renew {
				renewed = true
			} else {
				completed += each
			}
		}
	}
	return completed, renewed
}
