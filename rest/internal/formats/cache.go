package formats

import (
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/serde"
)

const (
	// cacheTTL is how long a schema is used without a request to the registry. Permissions and latest versions
	// change, and a restored registry can assign an ID again.
	cacheTTL  = 30 * time.Second
	latestTTL = time.Second
	// cacheBytesMax limits the texts of the cached schemas. Each entry counts as at least entryBytes.
	cacheBytesMax = 8 << 20
	entryBytes    = 2 << 10
)

type cacheKey struct {
	caller   string
	selector Selector
	id       serde.ID
}

type cacheEntry struct {
	schema  *Schema
	expires clock.Mono
}

// cache holds the results of lookups.
type cache struct {
	clock clock.Clock

	mu      sync.Mutex
	entries map[cacheKey]cacheEntry
	size    int
}

// get returns a cached schema or loads it. An expired schema stays in use while one request reloads it,
// and while the registry is unavailable.
func (c *cache) get(key cacheKey, ttl time.Duration, load func() (*Schema, error)) (*Schema, error) {
	now := c.clock.Mono()
	c.mu.Lock()
	entry, known := c.entries[key]
	fresh := known && now.Sub(entry.expires) < 0
	if known && !fresh {
		c.entries[key] = cacheEntry{entry.schema, now.Add(cacheTTL)}
	}
	c.mu.Unlock()
	if fresh {
		return entry.schema, nil
	}
	loaded, err := load()
	if known && unavailable(err) {
		return entry.schema, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(key)
	if err != nil {
		return nil, err
	}
	c.size += sizeOf(key, loaded)
	for other := range c.entries { //det:ok an evicted schema is loaded again
		if c.size <= cacheBytesMax {
			break
		}
		c.remove(other)
	}
	c.entries[key] = cacheEntry{loaded, now.Add(ttl)}
	return loaded, nil
}

func (c *cache) remove(key cacheKey) {
	if entry, known := c.entries[key]; known {
		c.size -= sizeOf(key, entry.schema)
		delete(c.entries, key)
	}
}

func sizeOf(key cacheKey, s *Schema) int {
	return entryBytes + len(key.selector.Text) + len(key.selector.Subject) + s.size
}
