package seal

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/invariant"
)

// Ring holds the keys of all topics. A topic's keys are derived from the ring's secrets, so a new
// topic needs no change of the ring. A pinned topic has stored keys instead, which outlive the
// secrets. A Ring must not be modified once it is shared: modify a Clone.
type Ring struct {
	lastID  uint32
	secrets []key                // oldest first, never empty
	pinned  map[kafka.UUID][]key // oldest first, never empty
}

// key is a secret or a topic's key. A derived key has the id of its secret.
type key struct {
	id    uint32
	bytes [KeySize]byte
}

// NewRing returns a ring with one secret.
func NewRing(entropy clock.Entropy) *Ring {
	r := &Ring{pinned: map[kafka.UUID][]key{}}
	r.AddSecret(entropy)
	return r
}

// Clone returns a copy that may be modified.
func (r *Ring) Clone() *Ring {
	return &Ring{lastID: r.lastID, secrets: slices.Clip(r.secrets), pinned: maps.Clone(r.pinned)}
}

func (r *Ring) newKey(entropy clock.Entropy) key {
	r.lastID++
	k := key{id: r.lastID}
	entropy.Read(k.bytes[:])
	return k
}

func derive(secret key, topic kafka.UUID) key {
	b, err := hkdf.Expand(sha256.New, secret.bytes[:], "moldau topic key "+string(topic[:]), KeySize)
	invariant.Check(err == nil, "HKDF: %v", err)
	return key{secret.id, [KeySize]byte(b)}
}

// newest returns the key that seals a topic's new batches.
func (r *Ring) newest(topic kafka.UUID) key {
	if keys := r.pinned[topic]; keys != nil {
		return keys[len(keys)-1]
	}
	return derive(r.secrets[len(r.secrets)-1], topic)
}

// find returns a topic's key with the id.
func (r *Ring) find(topic kafka.UUID, id uint32) (key, bool) {
	hasID := func(k key) bool { return k.id == id }
	if i := slices.IndexFunc(r.pinned[topic], hasID); i >= 0 {
		return r.pinned[topic][i], true
	}
	if i := slices.IndexFunc(r.secrets, hasID); i >= 0 {
		return derive(r.secrets[i], topic), true
	}
	return key{}, false
}

// AddSecret gives every topic that is not pinned a new key.
func (r *Ring) AddSecret(entropy clock.Entropy) { r.secrets = append(r.secrets, r.newKey(entropy)) }

// Pin stores a topic's derived keys. The topic no longer uses the secrets.
func (r *Ring) Pin(topic kafka.UUID) {
	if r.pinned[topic] == nil {
		for _, s := range r.secrets {
			r.pinned[topic] = append(r.pinned[topic], derive(s, topic))
		}
	}
}

// Rotate gives a topic a new key.
func (r *Ring) Rotate(topic kafka.UUID, entropy clock.Entropy) {
	r.Pin(topic)
	r.pinned[topic] = append(slices.Clip(r.pinned[topic]), r.newKey(entropy))
}

// RotateAll gives every topic a new key.
func (r *Ring) RotateAll(entropy clock.Entropy) {
	for _, topic := range r.pinnedTopics() {
		r.Rotate(topic, entropy)
	}
	r.AddSecret(entropy)
}

// Retain pins the topics, and then drops the keys of all other topics and all secrets but the
// newest. topics must include every topic that may have used an older secret and is still needed.
func (r *Ring) Retain(topics []kafka.UUID) {
	kept := make(map[kafka.UUID][]key, len(topics))
	for _, topic := range topics {
		r.Pin(topic)
		kept[topic] = r.pinned[topic]
	}
	r.pinned, r.secrets = kept, r.secrets[len(r.secrets)-1:]
}

func (r *Ring) pinnedTopics() []kafka.UUID {
	topics := slices.Collect(maps.Keys(r.pinned)) //det:ok sorted below
	slices.SortFunc(topics, func(a, b kafka.UUID) int { return bytes.Compare(a[:], b[:]) })
	return topics
}

// Encode returns the ring with its keys in plaintext, big endian:
//
//	ring  last id u32 | keys | (topic id 16 | keys) …
//	keys  count u32 | (id u32 | key 32) …
func (r *Ring) Encode() []byte {
	b := appendKeys(binary.BigEndian.AppendUint32(nil, r.lastID), r.secrets)
	for _, topic := range r.pinnedTopics() {
		b = appendKeys(append(b, topic[:]...), r.pinned[topic])
	}
	return b
}

func appendKeys(b []byte, keys []key) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(keys)))
	for _, k := range keys {
		b = append(binary.BigEndian.AppendUint32(b, k.id), k.bytes[:]...)
	}
	return b
}

// DecodeRing is the inverse of Encode.
func DecodeRing(b []byte) (*Ring, error) {
	in := kafka.NewReader(b)
	r := &Ring{lastID: uint32(in.Int32()), pinned: map[kafka.UUID][]key{}}
	r.secrets = readKeys(&in)
	for in.Len() > 0 && !in.Bad() {
		topic := in.UUID()
		r.pinned[topic] = readKeys(&in)
	}
	if in.Bad() {
		return nil, errors.New("the key ring is malformed")
	}
	return r, nil
}

func readKeys(in *kafka.Reader) []key {
	n := int(in.Int32())
	if n < 1 || n > in.Len()/(4+KeySize) {
		in.Fail(kafka.ErrShort)
		return nil
	}
	keys := make([]key, n)
	for i := range keys {
		keys[i].id = uint32(in.Int32())
		copy(keys[i].bytes[:], in.Take(KeySize))
	}
	return keys
}
