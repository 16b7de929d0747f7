package journal

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// keyTracker passes records to Take, and restores the tombstones that compaction removed before the
// reader saw them. It implements statetopic.Rebuilder.
//
// When the reader starts a partition again, Take does not receive the records that it already has.
// At the end of the pass, Take receives a tombstone for each key that the pass did not find.
type keyTracker struct {
	take       func(key, value []byte, at int64)
	partitions map[int32]*partitionKeys
}

// partitionKeys holds the keys of one partition.
type partitionKeys struct {
	next  int64           // the offset after the last record that Take received
	live  map[string]bool // the keys for which Take last received a value
	found map[string]bool // the keys with a value in the repeated pass; nil outside of such a pass
}

func (k *keyTracker) of(partition int32) *partitionKeys {
	if k.partitions[partition] == nil {
		k.partitions[partition] = &partitionKeys{live: map[string]bool{}}
	}
	return k.partitions[partition]
}

func (k *keyTracker) apply(r *kgo.Record) {
	if isBarrier(r) {
		return
	}
	p := k.of(r.Partition)
	if p.found != nil {
		track(p.found, r)
		if r.Offset < p.next {
			return
		}
	}
	track(p.live, r)
	p.next = r.Offset + 1
	k.take(r.Key, r.Value, r.Offset)
}

func track(keys map[string]bool, r *kgo.Record) {
	if r.Value == nil {
		delete(keys, string(r.Key))
	} else {
		keys[string(r.Key)] = true
	}
}

// Reset implements statetopic.Rebuilder.
func (k *keyTracker) Reset(partition int32) { k.of(partition).found = map[string]bool{} }

// Progress implements statetopic.Rebuilder.
func (k *keyTracker) Progress(int32) {}

// Publish implements statetopic.Rebuilder.
func (k *keyTracker) Publish(partition int32, _ bool) bool {
	p := k.of(partition)
	if p.found == nil {
		return true
	}
	for _, key := range slices.Sorted(maps.Keys(p.live)) {
		if !p.found[key] {
			delete(p.live, key)
			k.take([]byte(key), nil, p.next-1)
		}
	}
	p.found = nil
	return true
}
