package resolver

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

const (
	// textBytesMax is the size of the schema texts at which the cache forgets their digests.
	textBytesMax = 32 << 20
	// parsedBytesPerByte estimates the memory of a parsed and compiled schema for each byte of its text.
	// Avro needs about 16 bytes, JSON Schema 28, and Protobuf 50.
	parsedBytesPerByte = 64
	// parsedBytesMax limits the parsed schemas, unless the broker has less memory.
	parsedBytesMax = parsedBytesPerByte * textBytesMax
	// parsedLenMin schemas stay parsed regardless of their size. The key and the value of each record would
	// otherwise displace each other.
	parsedLenMin = 4
)

// compiledCache shares compiled schemas between topics and repeated lookups. Its key is the content,
// because a restore can give an ID another schema.
type compiledCache struct {
	broker schemaapi.Broker
	loads  atomic.Uint64 // the number of forms so far, which serves as a clock

	mu          sync.Mutex
	byDigest    map[[sha256.Size]byte]*compiled
	textBytes   int64
	loaded      []*compiled // the schemas that have a form
	parsedBytes int64       // of loaded
}

// compiled is a schema that is parsed and compiled when necessary. Checking IDs usually needs neither.
// The results of lookups must not keep its form, because the cache could then not free it.
type compiled struct {
	cache     *compiledCache
	stored    *serde.Stored
	textBytes int64
	form      atomic.Pointer[form] // nil unless the schema is in cache.loaded
	used      atomic.Uint64        // cache.loads at the last use
}

// form is the large part of a compiled schema.
type form struct {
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
	if cache.byDigest == nil || cache.textBytes > textBytesMax {
		cache.byDigest, cache.textBytes = map[[sha256.Size]byte]*compiled{}, 0
	}
	c := &compiled{cache: cache, stored: s, textBytes: int64(len(content))}
	cache.byDigest[digest] = c
	cache.textBytes += c.textBytes
	return c
}

// use returns the schema's form, and creates it if necessary.
func (c *compiled) use() *form {
	if now := c.cache.loads.Load(); c.used.Load() != now { // concurrent checks should not write to shared memory
		c.used.Store(now)
	}
	if f := c.form.Load(); f != nil {
		return f
	}
	return c.cache.load(c)
}

// load gives a schema a form, and frees the least recently used forms that exceed the limit.
func (cache *compiledCache) load(c *compiled) *form {
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if f := c.form.Load(); f != nil {
		return f
	}
	cache.parsedBytes += parsedBytesPerByte * c.textBytes
	limit := min(cmp.Or(cache.broker.ParsedBytes, parsedBytesMax), parsedBytesMax)
	for cache.parsedBytes > limit && len(cache.loaded) >= parsedLenMin {
		oldest := slices.MinFunc(cache.loaded, func(a, b *compiled) int {
			return cmp.Compare(a.used.Load(), b.used.Load())
		})
		cache.loaded = slices.DeleteFunc(cache.loaded, func(other *compiled) bool { return other == oldest })
		cache.parsedBytes -= parsedBytesPerByte * oldest.textBytes
		oldest.form.Store(nil)
	}
	f := c.newForm()
	c.form.Store(f)
	c.used.Store(cache.loads.Add(1))
	cache.loaded = append(cache.loaded, c)
	return f
}

func (c *compiled) newForm() *form {
	s, f := c.stored, &form{}
	f.parsed = sync.OnceValues(func() (schema.Schema, error) {
		return schema.ParseStored(s.Type, s.Text, s.Sources...)
	})
	f.validator = sync.OnceValues(func() (func([]byte, *int) error, error) {
		parsed, err := f.parsed()
		if err != nil {
			return nil, err
		}
		return serde.NewValidator(parsed, c.cache.broker.Clock)
	})
	return f
}

func (c *compiled) payloadCheck(id serde.ID) func([]byte, *int) error {
	return func(payload []byte, work *int) error {
		validate, err := c.use().validator()
		if err != nil {
			return fmt.Errorf("schema ID %s cannot be compiled: %w", id, err)
		}
		if err := validate(payload, work); err != nil {
			return fmt.Errorf("the payload is not valid for schema ID %s: %w", id, err)
		}
		return nil
	}
}
