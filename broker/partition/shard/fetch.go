package shard

import (
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/internal/base/reuse"
)

// Fetch is the part of a Fetch request that one shard serves. The shard fills in the results and
// counts Wait down. The connection's goroutine owns the Fetch and reads the results after Wait
// wakes it.
type Fetch struct {
	Parts []FetchPart
	Wait  *FetchWait
	// Watch requests notification of growth if fewer bytes are available than Wait's minimum.
	Watch bool
	// Watching reports that the shard registered watches. Unwatch removes them.
	Watching bool
}

// FetchPart is one partition of a Fetch.
type FetchPart struct {
	Handle *Handle
	Ask    replica.Fetch
	Answer replica.FetchAnswer
	Index  int // for the caller's use
	// Key, if not nil, requests a standing watch. Standing reports that the shard has registered it.
	Key      any
	Standing bool
}

// FetchWait collects the shards' results for one fetch and then tracks the growth of its
// partitions. A session or a connection reuses one FetchWait for successive fetches.
type FetchWait struct {
	use      atomic.Uint64 // generation number of the current fetch
	minBytes atomic.Int64
	left     atomic.Int32
	sum      atomic.Int64 // bytes available: results plus growth
	grew     atomic.Bool  // part of sum arrived after its shard's result
	woken    atomic.Bool
	wake     chan struct{}

	mu      sync.Mutex
	changed []any // the keys of the standing watches that have ended
	spare   []any // belongs to the owner
}

// NewFetchWait returns an unarmed FetchWait.
func NewFetchWait() *FetchWait { return &FetchWait{wake: make(chan struct{}, 1)} }

// Arm prepares for results from the given number of shards. Wake fires when all have arrived.
// Nothing from an earlier fetch may be outstanding except watches, which can only cause a wakeup.
func (w *FetchWait) Arm(shards int, minBytes int64) {
	w.use.Add(1)
	w.minBytes.Store(minBytes)
	w.left.Store(int32(shards))
	w.sum.Store(0)
	w.grew.Store(false)
	w.woken.Store(false)
	select {
	case <-w.wake:
	default:
	}
	if w.hasChanged() { // the sum has just lost their growth
		w.woken.Store(true)
	}
}

// Answered reports whether all shards have responded. If not, the wakeup was stale or came from
// growth on a faster shard. Growth that happened before the call wakes the owner once more, because
// one wakeup may have covered both events, and because growth that was too small at the time may be
// enough together with the last result.
func (w *FetchWait) Answered() bool {
	if w.left.Load() > 0 {
		return false
	}
	if w.woken.Load() || w.grew.Load() && w.sum.Load() >= w.minBytes.Load() {
		w.signal()
	}
	return true
}

// Grown reports whether enough data has arrived since the results.
func (w *FetchWait) Grown() bool { return w.woken.Load() }

// Wake returns a channel that receives when all shards have responded, and again when enough data
// has arrived.
func (w *FetchWait) Wake() <-chan struct{} { return w.wake }

// shardDone counts a shard's result. The last result wakes the owner, which then owns the requests
// again.
func (w *FetchWait) shardDone(available int64) {
	w.sum.Add(available)
	if w.left.Add(-1) == 0 {
		w.signal()
	}
}

// grow counts data that arrived after a shard's result. It wakes the owner if there is enough data
// or if regardless is set, and reports whether it did.
func (w *FetchWait) grow(delta int64, regardless bool) bool {
	w.grew.Store(true) // set before the sum, so that the goroutine that adds the rest sees it
	if w.sum.Add(delta) < w.minBytes.Load() && !regardless {
		return false
	}
	w.woken.Store(true)
	w.signal()
	return true
}

func (w *FetchWait) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Send sends f to its shard. All parts must have handles of that shard.
func (f *Fetch) Send() {
	if !f.Parts[0].Handle.shard.in.Put(f) {
		for i := range f.Parts {
			f.Parts[i].Answer = replica.FetchAnswer{Code: kafka.ErrNotLeaderOrFollower}
			f.Parts[i].Standing = false
		}
		f.Wait.shardDone(0)
	}
}

func (f *Fetch) on(s *Shard) {
	available := int64(0)
	urgent := false
	for i := range f.Parts {
		p := &f.Parts[i]
		if p.Handle.closed {
			p.Answer = replica.FetchAnswer{Code: kafka.ErrNotLeaderOrFollower}
			urgent = true
			continue
		}
		p.Answer = p.Handle.machine.Fetch(p.Ask)
		available += p.Answer.Available
		urgent = urgent || p.Answer.EndsWait()
	}
	f.Watching = f.Watch && !urgent && f.Wait.sum.Load()+available < f.Wait.minBytes.Load()
	for i := range f.Parts {
		p := &f.Parts[i]
		w := watcher{wait: f.Wait, use: f.Wait.use.Load(), ask: p.Ask, seen: p.Answer.Available}
		w.standing = standingFor(p)
		p.Standing = w.standing.key != nil
		if f.Watching || p.Standing {
			p.Handle.watchers.put(w)
		} else {
			p.Handle.watchers.drop(f.Wait)
		}
	}
	f.Wait.shardDone(available)
}

// grown notifies the watchers of a replica that changed.
func (h *Handle) grown() {
	for i := 0; i < len(h.watchers.list); {
		w := &h.watchers.list[i]
		if w.standing.key == nil && w.use != w.wait.use.Load() {
			h.watchers.drop(w.wait) // left by a finished fetch; the sum belongs to a later one
			continue
		}
		a := h.machine.Fetch(w.ask)
		if w.standing.key != nil && w.holds(&a) {
			i++
			continue
		}
		w.endStanding()
		delta := a.Available - w.seen
		w.seen = a.Available
		if w.wait.grow(delta, a.EndsWait() || h.closed) {
			h.watchers.drop(w.wait)
			continue
		}
		i++
	}
}

// Unwatch removes the watches of a fetch that is no longer waiting.
type Unwatch struct {
	Wait    *FetchWait
	Handles []*Handle
	pooled  bool
}

// Send sends u to the shard of its handles.
func (u *Unwatch) Send() { u.Handles[0].shard.in.Offer(u) }

func (u *Unwatch) on(s *Shard) {
	for _, h := range u.Handles {
		h.watchers.drop(u.Wait)
	}
	if u.pooled {
		*u = Unwatch{Handles: reuse.Emptied(u.Handles)}
		s.unwatches.Put(u)
	}
}

// Unwatch removes the watches of w from replicas of any shards, which handles may yield in any order. It
// does not wait for the shards.
func (w *FetchWait) Unwatch(handles iter.Seq[*Handle]) {
	var space [16]*Unwatch
	messages := space[:0]
	for h := range handles {
		i := slices.IndexFunc(messages, func(u *Unwatch) bool { return SameShard(u.Handles[0], h) })
		if i < 0 {
			u := h.shard.unwatches.Get()
			u.Wait = w
			u.pooled = true
			i = len(messages)
			messages = append(messages, u)
		}
		messages[i].Handles = append(messages[i].Handles, h)
	}
	for _, u := range messages {
		u.Send()
	}
}

// SameShard reports whether two handles belong to the same shard.
func SameShard(a, b *Handle) bool { return a.shard == b.shard }

// ShardIndex returns the index of the handle's shard, which is less than Manager.Shards.
func (h *Handle) ShardIndex() int { return h.shard.index }
