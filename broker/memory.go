package broker

import (
	"math"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/request/server"
	"github.com/moldau/moldau/internal/base/budget"
)

// memoryPlan divides the memory budget of the process among the parts of a broker. All sizes are in bytes.
// The parts have fixed sizes, so that no part waits for the memory of another.
type memoryPlan struct {
	requests  int64
	records   int64 // that responses hold in memory
	tierCache int64
	// The following parts also have limits of their own.
	sessions    int64
	uploads     int64
	cleanerKeys int64
	followers   int64 // the responses of all leaders
	// Few nodes use the following parts, and rarely at the same time. They extend into the half of the limit that
	// is outside the budget.
	bundles int64 // of the store path
	backups int64
	schemas int64 // parsed, for the validation of payloads
	batch   int64 // the decompressed records of one produced batch
}

// planMemory returns the sizes for the process's limit. A limit only lowers defaults, and never changes a
// property that is set.
func (c *Config) planMemory() memoryPlan {
	buffers, caches, storage := c.poolBytes(budget.Buffers), c.poolBytes(budget.Caches), c.poolBytes(budget.Storage)
	set := c.Settings
	plan := memoryPlan{
		requests:    set.RequestMemoryBytes,
		records:     min(server.RecordBytesDefault, buffers/3),
		tierCache:   config.ResolveTier(set.Layers()).CacheBytes,
		sessions:    caches / 4,
		uploads:     storage / 2,
		cleanerKeys: storage / 2,
		followers:   buffers / 3, // the part of the budget that services use for steps
		bundles:     storage / 2,
		backups:     storage / 2,
		schemas:     caches / 2,
		batch:       2 * min(storage, math.MaxInt64/2),
	}
	if !set.RequestMemorySet {
		plan.requests = min(plan.requests, buffers/3*2)
	}
	if set.Static["moldau.tier.cache.bytes"] == "" {
		plan.tierCache = min(plan.tierCache, caches/4*3)
	}
	return plan
}

// plannedLimitMin is the smallest limit for which a plan is made. With less, the parts could not work.
const plannedLimitMin = 32 << 20

// poolBytes returns the size of a pool of the process's budget. Without a limit, the pools have none either.
func (c *Config) poolBytes(pool budget.Pool) int64 {
	if c.MemoryLimit == 0 || c.MemoryLimit == budget.NoLimit {
		return math.MaxInt64
	}
	return int64(budget.WithLimit(max(c.MemoryLimit, plannedLimitMin)).Size(pool))
}

// tailShares limits the default memory for tails to a fraction of the process's limit. The tails are not
// on Go's heap, so they must fit into the margin that its soft limit leaves.
const tailShares = 16

// tailBytes returns the memory for the tails of busy partitions.
func (c *Config) tailBytes() int64 {
	if c.MemoryLimit == 0 || c.Settings.Static["moldau.disk.tail.bytes"] != "" {
		return c.Settings.DiskTailBytes
	}
	return min(c.Settings.DiskTailBytes, c.MemoryLimit/tailShares)
}
