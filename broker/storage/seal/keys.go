package seal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/responsemem"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// ErrKey means that a key is missing or wrong. The data is intact.
var ErrKey = errors.New("encryption key is not available")

// ciphersMax is the number of topic keys whose ciphers are cached.
const ciphersMax = 1 << 15

// View is a node's knowledge of the cluster's keys.
type View struct {
	// Active is set if the cluster encrypts new data.
	Active bool
	// Sealing is the ring for new data. If it is nil while Active is set, sealing fails.
	Sealing *Ring
	// Opening lists the rings for reading.
	Opening []*Ring
	// Shredded lists the topics whose keys were destroyed.
	Shredded []kafka.UUID
}

// Keys seals and opens data with the rings of the latest View. It is safe for concurrent use. A nil
// Keys has no rings.
type Keys struct {
	entropy  clock.Entropy
	view     atomic.Pointer[view]
	buffers  responsemem.Pool // of sealed and opened batches
	failures atomic.Uint64
}

// view is a View with the ciphers that were built from it.
type view struct {
	View
	mu      sync.RWMutex
	ciphers map[cipherName]topicCipher
}

// cipherName identifies a topic's key. The id newestKey selects the key for new data.
type cipherName struct {
	topic kafka.UUID
	id    uint32
}

const newestKey = 0

type topicCipher struct {
	*Cipher
	id uint32
}

// NewKeys returns a Keys without rings. entropy is the source of nonces.
func NewKeys(entropy clock.Entropy) *Keys { return &Keys{entropy: entropy} }

// Set replaces the View.
func (k *Keys) Set(v View) { k.view.Store(&view{View: v, ciphers: map[cipherName]topicCipher{}}) }

func (k *Keys) load() *view {
	if k == nil {
		return nil
	}
	return k.view.Load()
}

// Active reports whether new data must be sealed.
func (k *Keys) Active() bool {
	v := k.load()
	return v != nil && v.Active
}

// InUse reports whether logs may contain sealed batches. It becomes true before Active does.
func (k *Keys) InUse() bool {
	v := k.load()
	return v != nil && (v.Active || len(v.Opening) > 0)
}

// Shredded reports whether a topic's keys were destroyed.
func (k *Keys) Shredded(topic kafka.UUID) bool {
	v := k.load()
	return v != nil && slices.Contains(v.Shredded, topic)
}

// Failures returns the number of calls that failed with ErrKey.
func (k *Keys) Failures() uint64 { return k.failures.Load() }

func (k *Keys) fail(format string, args ...any) error {
	if k != nil {
		k.failures.Add(1)
	}
	return fmt.Errorf("%w: %s", ErrKey, fmt.Sprintf(format, args...))
}

// cipher returns the cipher of a key, and whether the view has that key.
func (v *view) cipher(name cipherName) (topicCipher, bool) {
	if v == nil {
		return topicCipher{}, false
	}
	if c, ok := v.cached(name); ok {
		return c, true
	}
	k, ok := v.find(name)
	if !ok {
		return topicCipher{}, false
	}
	c := topicCipher{NewCipher(k.bytes), k.id}
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.ciphers) >= bound.Of("keys.ciphers", ciphersMax, 1, 2) {
		clear(v.ciphers)
	}
	v.ciphers[name] = c
	return c, true
}

func (v *view) cached(name cipherName) (topicCipher, bool) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	c, ok := v.ciphers[name]
	return c, ok
}

func (v *view) find(name cipherName) (key, bool) {
	if name.id == newestKey {
		if v.Sealing == nil {
			return key{}, false
		}
		return v.Sealing.newest(name.topic), true
	}
	for _, r := range v.Opening {
		if k, ok := r.find(name.topic, name.id); ok {
			return k, true
		}
	}
	return key{}, false
}

// keyIDSize is the size of the key id that precedes a nonce.
const keyIDSize = 4

// seal appends the id of the topic's newest key and the result of Cipher.Seal to dst.
func (k *Keys) seal(dst, plain, context []byte, topic kafka.UUID) ([]byte, error) {
	c, ok := k.load().cipher(cipherName{topic, newestKey})
	if !ok {
		return nil, k.fail("this node has not opened the current key ring; run 'moldau keys status'")
	}
	return c.Seal(binary.BigEndian.AppendUint32(dst, c.id), plain, context, k.entropy), nil
}

// open is the inverse of seal. The caller has verified the length and the checksum of sealed.
func (k *Keys) open(dst, sealed, context []byte, topic kafka.UUID) ([]byte, error) {
	id := binary.BigEndian.Uint32(sealed)
	c, ok := k.load().cipher(cipherName{topic, id})
	switch {
	case !ok && k.Shredded(topic):
		return nil, k.fail("the keys of topic %s were shredded", topic)
	case !ok:
		return nil, k.fail("key %d is not in the key ring", id)
	}
	if dst, ok = c.Open(dst, sealed[keyIDSize:], context); !ok {
		return nil, k.fail("key %d of the key ring did not encrypt this data, which may belong to another cluster, node or partition", id)
	}
	return dst, nil
}
