package server

import (
	"cmp"
	"math"
	"slices"

	"github.com/moldau/moldau/clock"
)

// sweep evicts up to evictionsMax frames while others wait for memory. The janitor calls it.
// Stalled frames are evicted first. Next come frames that are incomplete after stalledAfter,
// largest first and then oldest first, until the waiters with smaller frames can proceed. Thus
// neither deadlocked large frames nor many slow senders can block smaller requests. If frames of
// one size wait for each other, sweep frees half of the used memory.
func (b *Budget) sweep() {
	now := b.clock.Mono()
	for _, a := range b.victims(now) {
		a.conn.evict(errEvicted)
	}
}

// victims chooses the frames that sweep evicts.
func (b *Budget) victims(now clock.Mono) (victims []*arrival) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiters) == 0 {
		return nil
	}
	// Evicting large frames frees nothing in the share of small ones. A steady supply of large frames
	// would therefore protect the slow senders that fill this share.
	if b.smallShareFull() {
		victims = b.choose(now, pool{declaredMax: smallFrameBytesMax, used: b.used - b.large}, evictionsMax)
	}
	return append(victims, b.choose(now, pool{declaredMax: math.MaxInt64, used: b.used}, evictionsMax-len(victims))...)
}

// pool describes the frames up to a declared size, and the memory that they hold.
type pool struct{ declaredMax, used int64 }

// smallShareFull reports whether a small frame waits because small frames must leave room for a large one.
func (b *Budget) smallShareFull() bool {
	small, _ := b.waiting()
	share := b.smallMax()
	return len(small) > 0 && share < b.max && b.used-b.large+small[0].n > share
}

// choose marks up to limit frames of a pool for eviction, and returns them.
func (b *Budget) choose(now clock.Mono, from pool, limit int) (victims []*arrival) {
	var late []*arrival
	for a := range b.incomplete { //det:ok sorted below
		switch {
		case a.evicting || a.declared > from.declaredMax:
		case !a.waiting && now.Sub(clock.Mono(a.progress.Load())) >= stalledAfter:
			victims = append(victims, a)
		case now.Sub(a.began) >= stalledAfter:
			late = append(late, a)
		}
	}
	slices.SortFunc(victims, largestFirst)
	if len(victims) == 0 {
		victims = b.preempt(late, b.deadlock(now, late, from.used))
	}
	victims = victims[:min(len(victims), limit)]
	for _, a := range victims {
		a.evicting = true
	}
	b.evicted += uint64(len(victims))
	return victims
}

// largestFirst orders frames by declared size, largest first, and then by age, oldest first.
func largestFirst(a, c *arrival) int {
	return cmp.Or(cmp.Compare(c.declared, a.declared), cmp.Compare(a.began, c.began))
}

// preempt chooses late frames that hold least bytes, or more if smaller frames wait for more.
func (b *Budget) preempt(late []*arrival, least int64) (victims []*arrival) {
	slices.SortFunc(late, largestFirst)
	freed := int64(0)
	for _, a := range late {
		if freed >= max(least, b.wantedBelow(a.declared)) {
			break
		}
		if a.held > 0 {
			freed += a.held
			victims = append(victims, a)
		}
	}
	return victims
}

// deadlock returns the number of bytes to free because incomplete frames wait for each other. That
// is the case if they hold at least half of the used memory, or all memory of large frames, and one
// of them has waited too long. Memory held by requests that are being served does not cause a
// deadlock.
func (b *Budget) deadlock(now clock.Mono, late []*arrival, used int64) int64 {
	held, large, waited, largeWaited := int64(0), int64(0), false, false
	for _, a := range late {
		waits := a.waiting && now.Sub(a.began) >= starvedAfter
		held, waited = held+a.held, waited || waits
		if a.large() {
			large, largeWaited = large+a.held, largeWaited || waits
		}
	}
	switch {
	case waited && held >= used/2:
		return used / 2
	case largeWaited && large == b.large && 3*large >= b.max/largeShare: // otherwise one more fits
		return large / 2
	}
	return 0
}

// wantedBelow returns the bytes requested by waiters whose frames are smaller than declared.
func (b *Budget) wantedBelow(declared int64) (n int64) {
	for _, w := range b.waiters {
		if w.size >= declared {
			break
		}
		n += w.n
	}
	return n
}
