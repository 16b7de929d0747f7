package resolver

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// compiledBytesMax is the size of the schema texts at which the cache starts again.
const compiledBytesMax = 32 << 20

// compiledCache shares compiled schemas between topics and repeated lookups. Its key is the content,
// because a restore can give an ID another schema.
type compiledCache struct {
	clock clock.Clock

	mu       sync.Mutex
	byDigest map[[sha256.Size]byte]*compiled
	bytes    int
}

// compiled is a schema that is parsed and compiled on first use. Checking IDs usually needs neither.
type compiled struct {
	parsed    func() (schema.Schema, error)
	validator func() (func(payload []byte, work *int) error, error)
}

func (cache *compiledCache) get(s *serde.Stored) *compiled {
	content := fmt.Appendf(nil, "%q %q %q", s.Type, s.Text, s.Sources)
	digest := sha256.Sum256(content)
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if c := cache.byDigest[digest]; c != nil {
		return c
	}
	if cache.byDigest == nil || cache.bytes > compiledBytesMax {
		cache.byDigest, cache.bytes = map[[sha256.Size]byte]*compiled{}, 0
	}
	c := &compiled{parsed: sync.OnceValues(func() (schema.Schema, error) { return schema.ParseStored(s.Type, s.Text, s.Sources...) })}
	c.validator = sync.OnceValues(func() (func([]byte, *int) error, error) {
		parsed, err := c.parsed()
		if err != nil {
			return nil, err
		}
		return serde.NewValidator(parsed, cache.clock)
	})
	cache.byDigest[digest] = c
	cache.bytes += len(content)
	return c
}

func (c *compiled) payloadCheck(id serde.ID) func([]byte, *int) error {
	return func(payload []byte, work *int) error {
		validate, err := c.validator()
		if err != nil {
			return fmt.Errorf("schema ID %s cannot be compiled: %w", id, err)
		}
		if err := validate(payload, work); err != nil {
			return fmt.Errorf("the payload is not valid for schema ID %s: %w", id, err)
		}
		return nil
	}
}
