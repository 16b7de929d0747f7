package metaimage

import (
	"encoding/binary"
	"fmt"
	"iter"
	"strings"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/extension"
)

// The keys of the entries that belong to the object store.
const (
	// EntryStoreID holds the random id that marks the cluster's object store.
	EntryStoreID = extension.EntryStoreID
	// entryTombstones is the prefix of the entries of deleted topics that may still have objects.
	// The topic id follows it.
	entryTombstones = extension.EntryTombstonePrefix
)

// Entry returns the entry with the key, or nil.
func (m *Image) Entry(key string) *metarecord.Entry {
	e, _ := m.entries.Get(key)
	return e
}

// NextEntry returns the entry that sets a key to value, if proposed against this image.
func (m *Image) NextEntry(key string, value []byte) metarecord.Entry {
	next := metarecord.Entry{Key: key, Version: 1, Value: value}
	if e := m.Entry(key); e != nil {
		next.Version = e.Version + 1
	}
	return next
}

// Entries yields the entries whose keys start with prefix, sorted by key.
func (m *Image) Entries(prefix string) iter.Seq[*metarecord.Entry] {
	return func(yield func(*metarecord.Entry) bool) {
		for key, e := range m.entries.From(prefix) {
			if !strings.HasPrefix(key, prefix) || !yield(e) {
				return
			}
		}
	}
}

// applyExtensions applies entries and roots. A root does not change the partition epoch, which
// would void the leader's pending ISR change.
func (e *editor) applyExtensions(r *metarecord.NoOp) error {
	for _, entry := range r.Entries {
		if entry.Remove {
			e.entries.Delete(entry.Key)
		} else {
			e.entries.Set(entry.Key, &entry)
		}
	}
	for _, root := range r.Roots {
		if err := e.openTopic(root.TopicID); err != nil {
			return err
		}
		p, ok := e.partitions.Get(root.PartitionID)
		if !ok {
			return fmt.Errorf("no partition %s: %w", root.ID(), ErrInvalid)
		}
		changed := *p
		changed.Root = &root
		e.partitions.Set(p.ID, &changed)
	}
	return nil
}

// leaveTombstone records that the objects of a deleted topic must be removed.
func (e *editor) leaveTombstone(t *Topic) {
	if _, hasStore := e.entries.Get(EntryStoreID); hasStore {
		entry := Tombstone{TopicRef: TopicRef{t.ID, t.Name}, Version: 1}.Entry()
		e.entries.Set(entry.Key, &entry)
	}
}

// Tombstone is a deleted topic that may still have objects in the store.
type Tombstone struct {
	TopicRef
	Emptied int64 // when its objects were first removed, in wall ms; 0 before that
	Version int64 // of the entry
}

// Entry returns the entry that stores the tombstone.
func (t Tombstone) Entry() metarecord.Entry {
	value := append(binary.BigEndian.AppendUint64(nil, uint64(t.Emptied)), t.Name...)
	return metarecord.Entry{Key: entryTombstones + t.ID.String(), Version: t.Version, Value: value}
}

// Tombstones yields the tombstones in a fixed order.
func (m *Image) Tombstones() iter.Seq[Tombstone] {
	return func(yield func(Tombstone) bool) {
		for e := range m.Entries(entryTombstones) {
			id, err := kafka.ParseUUID(e.Key[len(entryTombstones):])
			if err != nil || len(e.Value) < 8 {
				continue
			}
			if !yield(Tombstone{TopicRef{id, string(e.Value[8:])}, int64(binary.BigEndian.Uint64(e.Value)), e.Version}) {
				return
			}
		}
	}
}

func (m *Image) yieldExtensions(yield func(metarecord.Record) bool) bool {
	for _, e := range m.entries.All() {
		if !yield(&metarecord.NoOp{Entries: []metarecord.Entry{*e}}) {
			return false
		}
	}
	for _, t := range m.topics.All() {
		for _, p := range t.partitions.All() {
			if p.Root != nil && !yield(&metarecord.NoOp{Roots: []metarecord.Root{*p.Root}}) {
				return false
			}
		}
	}
	return true
}
