package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/protocol/encryption"
)

// Rejection is the reason why a change is not possible.
type Rejection struct {
	Code kafka.ErrorCode
	Text string
}

func (r Rejection) Error() string { return r.Text }

// Unwrap returns the error code.
func (r Rejection) Unwrap() error { return r.Code }

func reject(code kafka.ErrorCode, format string, args ...any) error {
	return Rejection{code, fmt.Sprintf(format, args...)}
}

// ErrOff rejects an operation on a cluster that does not encrypt new records.
var ErrOff error = Rejection{kafka.ErrInvalidRequest, "encryption is not on: set moldau.encryption.key on all nodes, and see 'moldau keys status'"}

// Change proposes the ring for an operation of package encryption, and returns when the proposal is
// committed. The ring is used once the brokers have opened it.
func (k *Keeper) Change(ctx context.Context, operation, topic string, validateOnly bool) error {
	k.work.Lock()
	defer k.work.Unlock()
	img, current, next := k.rings()
	switch {
	case current == nil:
		return ErrOff
	case current.keys == nil:
		return reject(kafka.ErrKafkaStorageError, "this broker cannot open the key ring: see 'moldau keys status'")
	case next != nil && (operation != encryption.RotateRing || next.KeyVersion == current.KeyVersion):
		return reject(kafka.ErrInvalidUpdateVersion, "key ring %d is still waiting for some brokers: see 'moldau keys status'", next.Version)
	}
	r := current.successor()
	if next != nil { // it is replaced, but remains in the metadata log
		r.Version = next.Version + 1
		r.noteMasters(next.Masters...)
	}
	if err := k.edit(ctx, img, r, operation, topic); err != nil || validateOnly {
		return err
	}
	r.finish(k.cfg.Entropy)
	err := k.propose(ctx, img, r)
	if errors.Is(err, errConflict) {
		return reject(errConflict, "the key ring was changed concurrently: run the command again")
	}
	return err
}

func (k *Keeper) edit(ctx context.Context, img *metaimage.Image, r *ring, operation, topic string) error {
	switch operation {
	case encryption.RotateRing:
		if err := r.rekey(ctx, k.cfg.Master, k.cfg.Entropy, k.cfg.Clock.Wall()); err != nil {
			return reject(kafka.ErrKafkaStorageError, "%v", err)
		}
	case encryption.RotateTopics:
		r.keys.RotateAll(k.cfg.Entropy)
	case encryption.RotateTopic:
		t := img.TopicByName(topic)
		if t == nil {
			return reject(kafka.ErrUnknownTopicOrPartition, "topic %q does not exist", topic)
		}
		r.keys.Rotate(t.ID, k.cfg.Entropy)
	case encryption.Shred:
		return k.beginShredding(r, img, topic)
	default:
		return reject(kafka.ErrInvalidConfig, "unknown operation %q", operation)
	}
	return nil
}

// beginShredding is the first of two steps. The secrets from which a deleted topic's keys derive
// must go, but a topic that is created at this moment may still use them. This step therefore adds
// a secret for future topics. dropShredded removes the old secrets once that ring is current.
func (k *Keeper) beginShredding(r *ring, img *metaimage.Image, topic string) error {
	// The name may have been used again since a shredding that the operator must repeat.
	repeated := slices.ContainsFunc(r.Shredded, func(x keystate.Shredded) bool { return x.Name == topic && r.Recoverable(x) })
	if img.TopicByName(topic) != nil && !repeated && !slices.ContainsFunc(unshredded(r, img), func(t metaimage.TopicRef) bool { return t.Name == topic }) {
		return reject(kafka.ErrInvalidRequest, "topic %q still exists: delete it first", topic)
	}
	before := len(r.Shredded)
	for _, t := range unshredded(r, img) {
		if t.Name == topic {
			r.Shredded = append(r.Shredded, keystate.Shredded{ID: t.ID.String(), Name: t.Name})
		}
	}
	if len(r.Shredded) == before && !slices.ContainsFunc(r.Shredded, func(x keystate.Shredded) bool { return x.Name == topic }) {
		return reject(kafka.ErrUnknownTopicOrPartition, "no topic %q was deleted since encryption started", topic)
	}
	if len(r.Shredded) > before { // otherwise the operation is repeated
		for _, id := range needed(r, img) {
			r.keys.Pin(id)
		}
		r.keys.AddSecret(k.cfg.Entropy)
	}
	r.Shredded = r.Shredded[max(0, len(r.Shredded)-keystate.DeletedMax):]
	return nil
}

// dropShredded is the second step of shredding. Every topic that can have used an old secret
// existed when the first step became current, so the newest image lists it.
func (k *Keeper) dropShredded(ctx context.Context) error {
	img, current, next := k.rings()
	if current == nil || current.keys == nil || next != nil || !slices.ContainsFunc(current.Shredded, func(x keystate.Shredded) bool { return x.Masters == 0 }) {
		return nil
	}
	r := current.successor()
	r.keys.Retain(needed(r, img))
	for i := range r.Shredded {
		if r.Shredded[i].Masters == 0 {
			r.Shredded[i].Masters = len(r.Masters)
		}
	}
	r.finish(k.cfg.Entropy)
	return k.propose(ctx, img, r)
}

// unshredded returns the deleted topics that r does not list as shredded.
func unshredded(r *ring, img *metaimage.Image) []metaimage.TopicRef {
	shredded := make(map[kafka.UUID]bool, len(r.Shredded))
	for _, id := range r.shreddedIDs() {
		shredded[id] = true
	}
	return slices.DeleteFunc(keystate.Deleted(img), func(t metaimage.TopicRef) bool { return shredded[t.ID] })
}

// needed returns the topics whose keys must stay: the metadata in backups, the existing topics, and
// the deleted topics that are not shredded.
func needed(r *ring, img *metaimage.Image) []kafka.UUID {
	ids := []kafka.UUID{kafka.MetadataTopicUUID}
	for _, t := range img.Topics() {
		ids = append(ids, t.ID)
	}
	for _, t := range unshredded(r, img) {
		ids = append(ids, t.ID)
	}
	return ids
}
