package server

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/moldau/moldau/clock"
)

var (
	errStalled = errors.New("request evicted: the client stopped sending it while other requests waited for memory")
	errSlow    = errors.New("request evicted: the client sent it too slowly while other requests waited for memory")
	errUnread  = errors.New("response evicted: the client stopped reading it while other requests waited for memory")
)

// eviction is a frame whose connection must close, with the reason.
type eviction struct {
	frame *arrival
	why   error
}

// sweep evicts up to evictionsMax frames while others wait for memory. The janitor calls it.
// It evicts abandoned frames. It evicts stalled and slow frames only if they hold so much memory
// that they block the waiting frames. A frame that waits for memory is never evicted.
func (b *Budget) sweep() {
	for _, e := range b.victims(b.clock.Mono()) {
		e.frame.conn.evict(e.why)
	}
}

// victims chooses the frames that sweep evicts.
func (b *Budget) victims(now clock.Mono) []eviction {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiters) == 0 {
		return nil
	}
	smallWaiters, largeWaiters := b.waiting()
	largeMax := b.max / largeShare / 2
	if len(largeWaiters) > 0 {
		largeMax = min(largeMax, max(0, b.max/largeShare-largeWaiters[0].n))
	}
	small := b.choose(now, false, b.smallMax()/2)
	large := b.choose(now, true, largeMax)
	// Evicting large frames frees nothing in the share of small ones. A steady supply of large frames
	// must therefore not protect the senders that fill this share.
	victims := slices.Concat(large, small)
	if len(smallWaiters) > 0 {
		victims = slices.Concat(small, large)
	}
	victims = victims[:min(len(victims), evictionsMax)]
	for _, e := range victims {
		e.frame.evicting = true
	}
	b.evicted += uint64(len(victims))
	return victims
}

// lateFrame is a frame that is stalled or slow.
type lateFrame struct {
	*arrival
	silent time.Duration // since its last bytes arrived
}

// choose returns the abandoned frames of one kind, and the late frames whose whole buffers exceed
// lateBytesMax together. The frames that have been silent longest are first.
func (b *Budget) choose(now clock.Mono, large bool, lateBytesMax int64) (victims []eviction) {
	var late []lateFrame
	for a := range b.incomplete { //det:ok sorted below
		if a.large() == large && !a.evicting && !a.waiting && now.Sub(clock.Mono(a.paced.Load())) >= stalledAfter {
			late = append(late, lateFrame{a, now.Sub(clock.Mono(a.progress.Load()))})
		}
	}
	slices.SortFunc(late, func(a, c lateFrame) int {
		return cmp.Or(cmp.Compare(a.silent, c.silent), cmp.Compare(c.conn.id, a.conn.id))
	})
	lateBytes := int64(0)
	for _, a := range late {
		whole := a.held - a.chunked
		lateBytes += whole
		blocks := whole > 0 && lateBytes > lateBytesMax
		switch {
		case a.silent >= abandonedAfter, blocks && a.silent >= stalledAfter:
			victims = append(victims, eviction{a.arrival, errStalled})
		case blocks:
			victims = append(victims, eviction{a.arrival, errSlow})
		}
	}
	slices.Reverse(victims)
	return victims
}

// evict closes the connection because other connections are waiting for its memory.
func (c *Conn) evict(why error) {
	c.mu.Lock()
	c.evicted = why
	c.mu.Unlock()
	c.Close()
}
