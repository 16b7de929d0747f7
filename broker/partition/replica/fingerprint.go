package replica

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/moldau/moldau/clock"
)

// AppendState appends an encoding of all state that determines the replica's future behavior. Two
// replicas with the same configuration and the same encoding behave alike. Times are relative to
// now, and all expired times are equal.
//
// The encoding omits request tokens, the number of the latest attempt (see Attempt), and the times
// of the next checks for retention, idle producers and rejected batches. It also omits state that
// only speeds up reads or suppresses repeated disk-full events, or that matters only for compacted batches
// or for the time of a handover.
func (r *Replica) AppendState(b []byte, now clock.Mono) []byte {
	b = append(b, byte(r.state)|byte(r.logState)<<4, bits(r.isr.inFlight, r.isr.unsure, r.isr.renew, r.role.Recovering), byte(r.standing)|byte(r.start)<<4)
	if r.offline() {
		return b[:len(b)-1]
	}
	b = r.log.AppendState(b)
	b = r.role.appendState(b)
	if r.role.Mixed != nil {
		b = append(appendIDs(b, slices.Sorted(slices.Values(r.mixed.notAhead))), bits(r.mixed.outOfRange))
	}
	b = appendInts(b, r.hw, r.leo, r.durable, r.startDurable, r.leaderHW, r.fetchFrom, int64(r.stream))
	b = appendInts(b, until(r.space.resumeAt, now))
	for i := range r.waits {
		q := &r.waits[i].ring
		b = appendInts(b, int64(q.Len()))
		for k := range q.Len() {
			b = appendInts(b, q.At(k).end)
		}
	}
	b = appendInts(b, int64(r.deletes.Len()), int64(len(r.deleted)), int64(len(r.rejections)))
	for i := range r.deletes.Len() {
		b = appendInts(b, r.deletes.At(i).offset)
	}
	for i := range r.rejections {
		x := &r.rejections[i]
		b = appendInts(b, x.id, int64(x.epoch), int64(x.sequence), x.next)
	}
	b = appendInts(b, r.unflushed(), int64(r.flushes.points.Len()))
	for i := range r.flushes.points.Len() {
		b = appendInts(b, r.flushes.points.At(i).from, r.flushes.points.At(i).upTo)
	}
	if !r.leading() {
		return b
	}
	b = appendInts(b, r.epochStart, int64(r.isr.begins), until(r.isr.retryAt, now))
	b = appendIDs(appendIDs(b, r.isr.adding), r.isr.removing)
	if h := &r.handOver; r.handsOver() {
		b = append(b, bits(r.shuttingDown, h.attempt.draining, r.isr.handOverOffered))
		b = appendInts(b, until(h.attempt.until, now), int64(h.attempt.backoff), until(r.isr.offerAt, now))
	}
	for i := range r.followers {
		b = r.appendFollower(b, &r.followers[i], now)
	}
	return b
}

func (r *Replica) appendFollower(b []byte, f *follower, now clock.Mono) []byte {
	b = appendInts(b, int64(f.broker), f.epoch, f.leo, f.durable, f.logStart)
	b = append(b, bits(f.durable >= 0 && r.heardRecently(Times{Mono: now}, f)))
	if f.durable >= r.leo {
		return b // its lag timer starts when LEO advances
	}
	age := func(t clock.Mono) int64 { return int64(min(now.Sub(t), r.cfg.LagMax+r.cfg.NeededLag+1)) }
	b = appendInts(b, age(f.caughtUp))
	if f.target == math.MaxInt64 {
		return append(b, 0)
	}
	return appendInts(append(b, 1), f.target, age(f.targetAt))
}

// Attempt returns the number of the latest proposal and whether its response is outstanding.
func (r *Replica) Attempt() (attempt uint64, waiting bool) { return r.isr.attempt, r.isr.inFlight }

func (role *Role) appendState(b []byte) []byte {
	b = appendInts(b, int64(role.Leader), int64(role.LeaderEpoch), int64(role.PartitionEpoch), int64(role.MinISR), role.BrokerEpoch)
	for _, ids := range [][]int32{role.ISR, role.ELR, role.Replicas, role.Doubted, role.PlannedLeader} {
		b = appendIDs(b, ids)
	}
	b = appendInts(b, role.DeletedBelow, int64(role.DeletedEpoch), int64(len(role.BrokerEpochs)))
	b = appendInts(b, role.BrokerEpochs...)
	return append(append(b, byte(len(role.Addable))), bits(role.Addable...))
}

// bits packs flags into a byte. Flags beyond the eighth are folded in, which can merge states but
// cannot produce a false violation.
func bits(flags ...bool) (b byte) {
	for i, f := range flags {
		if f {
			b ^= 1 << (i % 8)
		}
	}
	return b
}

// until returns the time from now to t, or 0 if t has passed.
func until(t, now clock.Mono) int64 { return int64(max(t.Sub(now), 0)) }

func appendIDs(b []byte, ids []int32) []byte {
	b = append(b, byte(len(ids)))
	for _, id := range ids {
		b = binary.AppendVarint(b, int64(id))
	}
	return b
}

func appendInts(b []byte, ns ...int64) []byte {
	for _, n := range ns {
		b = binary.AppendVarint(b, n)
	}
	return b
}
