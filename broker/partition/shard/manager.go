package shard

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// Manager opens, moves and closes this broker's replicas according to the metadata image. Only one
// goroutine may call Apply. The other methods may be called concurrently.
type Manager struct {
	cfg    Config
	shards []*Shard
	loads  []int // number of replicas per shard; owned by Apply
	loader *loader

	image   atomic.Pointer[metaimage.Image]
	mu      sync.RWMutex
	handles map[kafka.TopicPartition]*Handle
	leaving map[kafka.TopicPartition]bool // removed by an image that is not published yet

	next   atomic.Pointer[metaimage.Image] // the image that is being applied, or was applied last
	placed atomic.Int64                    // see PlacedTo

	// Only Apply's goroutine uses these.
	recovered map[kafka.TopicPartition][]recovered // logs that are not adopted yet, one per log directory that has a copy
	byName    map[seglog.PartitionName][]recovered // the same logs by partition directory name
	topics    map[string]TopicConfig               // configurations, as resolved in next
	settings  map[string]*Settings                 // by topic; all of a topic's replicas share them
	rewinds   parsedRewinds
	nextKey   uint64
	placing   placings                            // replicas that are waiting to be created
	uncreated map[kafka.TopicPartition]bool       // replicas that could not be created yet
	removals  []*removal                          // not done yet
	late      map[*logdir.Dir]*diskJob            // the unfinished job of each stalled directory
	lifted    map[*logdir.Dir][]*logdir.Partition // logs that the image being applied restores to intact

	moves       dirMoves
	removeOnEnd func()
}

// NewManager starts the shards. No replica is open until the first Apply.
func NewManager(cfg Config, clusterID string) *Manager {
	m := &Manager{
		cfg: cfg, loads: make([]int, cfg.Shards), loader: newLoader(cfg.Clock),
		handles: make(map[kafka.TopicPartition]*Handle), leaving: make(map[kafka.TopicPartition]bool),
		recovered: make(map[kafka.TopicPartition][]recovered), byName: make(map[seglog.PartitionName][]recovered),
		topics: make(map[string]TopicConfig), settings: make(map[string]*Settings), uncreated: make(map[kafka.TopicPartition]bool),
		late: make(map[*logdir.Dir]*diskJob), lifted: make(map[*logdir.Dir][]*logdir.Partition),
	}
	m.placed.Store(math.MaxInt64)
	for i := range cfg.Shards {
		s := newShard(i, &m.cfg)
		m.shards = append(m.shards, s)
		go s.run()
	}
	m.listRecovered()
	m.initMoves()
	m.image.Store(metaimage.New(clusterID))
	m.removeOnEnd = cfg.Life.OnEnd(m.abandon)
	return m
}

// Image returns the latest applied image, from which clients are served. Its replicas are open,
// except those beyond PlacedTo.
func (m *Manager) Image() *metaimage.Image {
	yield.Point()
	return m.image.Load()
}

// NextImage returns the image that is being applied, or else the latest applied image. Replicas take
// their roles from it before Image returns it.
func (m *Manager) NextImage() *metaimage.Image { return cmp.Or(m.next.Load(), m.image.Load()) }

// Shards returns the number of shards.
func (m *Manager) Shards() int { return len(m.shards) }

// Slowest returns the shard whose last round began longest ago, and when that was. An idle shard
// begins a round every tickEvery.
func (m *Manager) Slowest() (index int, at clock.Mono) {
	for i, s := range m.shards {
		if round := clock.Mono(s.round.Load()); i == 0 || round < at {
			index, at = i, round
		}
	}
	return index, at
}

// Find returns the replica of a partition that this broker hosts, or nil.
func (m *Manager) Find(id kafka.TopicPartition) *Handle {
	m.mu.RLock()
	h := m.handles[id]
	m.mu.RUnlock()
	return h
}

// Leaves reports whether this broker no longer hosts a partition, according to the latest image or
// to the image that is being applied, which clients do not see yet.
func (m *Manager) Leaves(id kafka.TopicPartition) bool {
	m.mu.RLock()
	leaving := m.leaving[id]
	m.mu.RUnlock()
	if leaving {
		return true
	}
	p := m.Image().Partition(id)
	return p == nil || !p.HasReplica(m.cfg.NodeID)
}

// Handles returns all open replicas, in no particular order.
func (m *Manager) Handles() []*Handle {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make([]*Handle, 0, len(m.handles))
	for _, h := range m.handles { //det:ok the caller sorts
		all = append(all, h)
	}
	return all
}

// InOrder returns the open replicas in the order in which they were opened.
func (m *Manager) InOrder() []*Handle { return byOpening(m.Handles()) }

func byOpening(handles []*Handle) []*Handle {
	slices.SortFunc(handles, func(a, b *Handle) int { return int(int64(a.key) - int64(b.key)) })
	return handles
}

// ErrStopped is returned by a Manager whose shards have stopped.
var ErrStopped = errors.New("the broker is stopping")

// Close stops the shards and completes or fails their waiting requests. The replicas stay open in
// their log directories, which the caller closes next.
func (m *Manager) Close() {
	m.stopMoves()
	m.loader.close()
	for _, s := range m.shards {
		for _, h := range m.Handles() {
			if h.shard == s {
				s.in.Put(&closeReplica{h: h})
			}
		}
		s.in.Close()
	}
	for _, s := range m.shards {
		<-s.ended
	}
	m.removeOnEnd()
}

// abandon stops the shards and wakes all goroutines that wait for them.
func (m *Manager) abandon() {
	m.loader.end()
	for _, s := range m.shards {
		s.in.Close()
	}
}
