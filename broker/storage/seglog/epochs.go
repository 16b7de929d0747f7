package seglog

import (
	"slices"
	"sort"
)

// EpochCache maps leader epochs to their start offsets. It is immutable: every change returns a new
// value, so an undo only has to keep the old value. The zero EpochCache is empty. Invariant: epochs
// and offsets are both strictly ascending.
type EpochCache struct {
	entries []EpochStart
}

// NewEpochCache returns a cache that takes ownership of entries, which must be ascending in both
// fields.
func NewEpochCache(entries []EpochStart) EpochCache { return EpochCache{entries: entries} }

// Entries returns the entries, oldest first. The caller must not modify them.
func (c EpochCache) Entries() []EpochStart { return c.entries }

// Latest returns the newest epoch and its start offset, or -1, -1 if there is none.
func (c EpochCache) Latest() EpochStart {
	if len(c.entries) == 0 {
		return EpochStart{Epoch: -1, Offset: -1}
	}
	return c.entries[len(c.entries)-1]
}

// Assign starts epoch at offset. It does not assign the latest epoch a second time. It removes the
// entries that are not below the new entry in both fields, because those epochs wrote nothing.
func (c EpochCache) Assign(epoch int32, offset int64) EpochCache {
	if l := c.Latest(); l.Epoch == epoch && l.Offset <= offset {
		return c
	}
	n := len(c.entries)
	for n > 0 && (c.entries[n-1].Epoch >= epoch || c.entries[n-1].Offset >= offset) {
		n--
	}
	entries := make([]EpochStart, n, n+1)
	copy(entries, c.entries[:n])
	return EpochCache{entries: append(entries, EpochStart{Epoch: epoch, Offset: offset})}
}

// TruncateEnd drops the epochs that start at or above end.
func (c EpochCache) TruncateEnd(end int64) EpochCache {
	n := sort.Search(len(c.entries), func(i int) bool { return c.entries[i].Offset >= end })
	return EpochCache{entries: slices.Clip(c.entries[:n])}
}

// TruncateStart drops the epochs that end at or below start. The epoch that contains start then
// starts at that offset.
func (c EpochCache) TruncateStart(start int64) EpochCache {
	n := sort.Search(len(c.entries), func(i int) bool { return c.entries[i].Offset > start })
	if n == 0 || n == 1 && c.entries[0].Offset == start {
		return c
	}
	entries := slices.Clone(c.entries[n-1:])
	entries[0].Offset = start
	return EpochCache{entries: entries}
}

// EndOffset implements OffsetForLeaderEpoch for a log that ends at end. It returns the largest
// known epoch that is at most epoch, and that epoch's end offset. An epoch below all known epochs
// ends where the first known epoch starts. It returns -1, -1 (undefined) if epoch is -1 or above
// all known epochs.
func (c EpochCache) EndOffset(epoch int32, end int64) (int32, int64) {
	n := len(c.entries)
	if epoch < 0 || n == 0 || epoch > c.entries[n-1].Epoch {
		return -1, -1
	}
	if epoch == c.entries[n-1].Epoch {
		return epoch, end
	}
	higher := sort.Search(n, func(i int) bool { return c.entries[i].Epoch > epoch })
	if higher == 0 {
		return epoch, c.entries[0].Offset
	}
	return c.entries[higher-1].Epoch, c.entries[higher].Offset
}

// Has reports whether epoch is among the entries.
func (c EpochCache) Has(epoch int32) bool {
	return slices.ContainsFunc(c.entries, func(e EpochStart) bool { return e.Epoch == epoch })
}

// EpochOf returns the epoch that contains offset, or -1 if it is unknown.
func (c EpochCache) EpochOf(offset int64) int32 {
	n := sort.Search(len(c.entries), func(i int) bool { return c.entries[i].Offset > offset })
	if n == 0 {
		return -1
	}
	return c.entries[n-1].Epoch
}
