package fetchsession

import (
	"cmp"
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/internal/simhook/mark"
)

// This file decides which partitions of a consumer's session a fetch must examine.

// activity is the state of a partition in a consumer's session.
type activity uint8

const (
	// idle means that the client has the latest offsets and all records, and that a standing watch of the shard
	// reports the next change. Fetches skip the partition.
	idle activity = iota
	// active means that every fetch examines the partition.
	active
	// forgotten means that the partition has left the session.
	forgotten
)

// View holds everything besides a partition's replica and parameters that decides its result. If it changes, all
// partitions become active. The ACLs are the only metadata in it: other changes reach the standing watches through
// their replicas, and a preferred replica matters only when there are records.
type View struct {
	ACLs      uint64
	Listener  string
	Rack      string
	Version   int16
	Committed bool
}

// Outcome is what a fetch did with an active partition.
type Outcome uint8

const (
	// Pending means that the next fetch must examine the partition again.
	Pending Outcome = iota
	// Served means that the response has records of the partition.
	Served
	// Watched means that the response leaves nothing to send, and that a standing watch exists.
	Watched
)

// Wait returns the FetchWait of the session, which the keys of its standing watches reach. It is nil
// without a session.
func (x *Context) Wait() *shard.FetchWait {
	if x.session == nil {
		return nil
	}
	return x.session.wait
}

// HasIdle reports whether the session has partitions that the fetch skips.
func (x *Context) HasIdle() bool {
	return x.session != nil && len(x.session.active) < len(x.session.parts)
}

// Changed activates the idle partitions whose replicas have changed, and returns them. The result is valid
// until the next call of a method.
func (x *Context) Changed() []*Partition {
	fs := x.session
	if fs == nil {
		return nil
	}
	known := len(fs.active)
	fs.wait.Changed(func(key any) { fs.activate(key.(*Partition)) })
	return fs.active[known:]
}

func (fs *fetchSession) activate(sp *Partition) {
	if sp.activity == idle {
		sp.activity = active
		fs.active = append(fs.active, sp)
	}
}

// adopt activates all partitions if the view has changed.
func (fs *fetchSession) adopt(view View) {
	if view == fs.view {
		return
	}
	fs.view = view
	if len(fs.active) < len(fs.parts) {
		mark.Hit("session.view-changed")
		for _, sp := range fs.inOrder() {
			fs.activate(sp)
		}
	}
}

func (fs *fetchSession) inOrder() []*Partition {
	return slices.SortedFunc(maps.Values(fs.parts), Compare)
}

// Compare orders the partitions of a session as its responses do.
func Compare(a, b *Partition) int { return cmp.Compare(a.rank, b.rank) }

// moveToEnd puts a partition behind all others.
func (fs *fetchSession) moveToEnd(sp *Partition) {
	fs.ranks++
	sp.rank = fs.ranks
}

// Settle ends a fetch that has examined all active partitions. at returns the i-th partition of the
// response's order. Those with records move behind all others, so that a busy partition starves no other.
func (x *Context) Settle(at func(i int) (*Partition, Outcome)) {
	fs := x.session
	if fs == nil {
		return
	}
	kept := fs.active[:0]
	for i := range len(fs.active) {
		sp, outcome := at(i)
		if outcome == Watched {
			sp.activity = idle
			continue
		}
		if outcome == Served && x.incremental {
			fs.moveToEnd(sp)
		}
		kept = append(kept, sp)
	}
	clear(fs.active[len(kept):])
	fs.active = kept
}
