package world

import (
	"bytes"
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

// The calls to the object store, for traps.
const (
	OpStorePut    simcore.Op = "store.put"
	OpStoreGet    simcore.Op = "store.get"
	OpStoreList   simcore.Op = "store.list"
	OpStoreDelete simcore.Op = "store.delete"
)

// lateCallsMax is the largest number of other calls after which a failed call takes effect.
const lateCallsMax = 300

// StoreFaults describes the faults of an object store. The rates are in percent of all calls.
type StoreFaults struct {
	// Host limits the faults to one node. If it is empty, they affect all nodes.
	Host string
	// Half of the writes and deletions that fail or hang take effect anyway, sometimes much later.
	Errors, Hangs int
	// Corrupt is the rate of reads with a flipped or a missing part, and Stale is the rate of
	// listings that omit recent changes.
	Corrupt, Stale int
	// Delay is the longest duration of a call.
	Delay time.Duration
}

// Store is the object store of a world. Its Open method is a NodeConfig.Store. Set the callbacks
// before a node starts; they may be nil, and must not block.
type Store struct {
	Bucket simstore.Bucket
	// Written is called after a Put has succeeded, and Deleting before a Delete starts.
	Written  func(n *Node, name string, data []byte)
	Deleting func(n *Node, name string)
	// Listing is called before the first page of a List.
	Listing func(prefix string)
	// Writing is called before a Put starts, with the wall time of its node.
	Writing func(name string, nowMs int64)

	mu      sync.Mutex
	faults  StoreFaults
	clients int
}

// SetFaults replaces the faults of later calls.
func (s *Store) SetFaults(f StoreFaults) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = f
}

// Open returns a process's connection to the store.
func (s *Store) Open(n *Node, fence *simcore.Fence, clk clock.Clock) object.Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clients++
	draw := n.streams.Stream("store/" + strconv.Itoa(s.clients))
	faults := func(op simstore.Op, name string) (f simstore.Fault) {
		s.mu.Lock()
		defer s.mu.Unlock()
		set := s.faults
		if set.Host != "" && set.Host != n.Host {
			set = StoreFaults{}
		}
		hit := func(rate int, kind string) bool {
			if draw.IntN(100) >= rate {
				return false
			}
			n.world.Marks.Counter("store." + kind).Hit(n.Host + " " + string(op) + " " + name)
			return true
		}
		f.Delay = time.Duration(draw.Int64N(int64(set.Delay + time.Millisecond)))
		if set.Delay > 0 {
			now := n.world.Timebase().Now()
			n.world.Marks.Counter("store.slow").Lasted(n.Host, string(op), now, now.Add(f.Delay))
		}
		switch {
		case hit(set.Errors, "error"):
			f.Err = simstore.ErrUnavailable
		case hit(set.Hangs, "hang"):
			f.Hang = true
		case op == simstore.Get && hit(set.Corrupt, "corrupt"):
			f.Flip = draw.IntN(2) == 0
			f.Short = !f.Flip
		// A deleted topic is listed only twice, so two stale listings would leave its objects.
		case op == simstore.List && strings.Count(name, "/") != 2 && hit(set.Stale, "stale"):
			f.Stale = true
		}
		if f.Lands = (f.Err != nil || f.Hang) && draw.IntN(2) == 0; f.Lands && draw.IntN(2) == 0 {
			f.LandsAfterCalls = 1 + draw.IntN(lateCallsMax)
		}
		return f
	}
	return &storeClient{Client: simstore.Client{Bucket: &s.Bucket, Clock: clk, Faults: faults}, store: s, node: n, fence: fence}
}

// storeClient puts the calls of a process behind its fence.
type storeClient struct {
	simstore.Client
	store *Store
	node  *Node
	fence *simcore.Fence
}

func (c *storeClient) Put(ctx context.Context, name string, parts ...[]byte) error {
	c.fence.Enter(OpStorePut, name)
	if c.store.Writing != nil {
		c.store.Writing(name, c.Clock.Wall())
	}
	err := c.Client.Put(ctx, name, parts...)
	if err == nil && c.store.Written != nil {
		c.store.Written(c.node, name, bytes.Join(parts, nil))
	}
	c.fence.Leave(OpStorePut, name)
	return err
}

func (c *storeClient) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	c.fence.Enter(OpStoreGet, name)
	b, err := c.Client.Get(ctx, name, offset, length)
	c.fence.Leave(OpStoreGet, name)
	return b, err
}

func (c *storeClient) List(ctx context.Context, prefix, after string, limit int) ([]object.Info, error) {
	c.fence.Enter(OpStoreList, prefix)
	if c.store.Listing != nil && after == "" {
		c.store.Listing(prefix)
	}
	list, err := c.Client.List(ctx, prefix, after, limit)
	c.fence.Leave(OpStoreList, prefix)
	return list, err
}

func (c *storeClient) Delete(ctx context.Context, name string) error {
	c.fence.Enter(OpStoreDelete, name)
	if c.store.Deleting != nil {
		c.store.Deleting(c.node, name)
	}
	err := c.Client.Delete(ctx, name)
	c.fence.Leave(OpStoreDelete, name)
	return err
}
