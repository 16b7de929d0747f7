package journal

import (
	"maps"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
)

// Table holds the contents of moldau.marks in memory. It keeps each entry encoded, so unchanged
// partitions are cheap to write. It is not safe for concurrent use. The zero value is an empty
// table.
type Table struct {
	Head MarksHead
	// Changed is set by Put and Remove. Written clears it.
	Changed bool

	entries map[kafka.TopicPartition]*tableEntry
	// sorted holds the entries in the file's order. It is nil after a partition was added or removed.
	sorted []*tableEntry
}

type tableEntry struct {
	bytes []byte
	end   int64 // end of its resume point, -1 if it has none
	last  int64 // base offset of its last segment
	cuts  int64 // the partition's truncation count

	// writtenEnd and writtenCuts are the end and the count in the last written file.
	writtenEnd, writtenCuts int64
}

// Put adds or replaces a partition's entry. cuts is the partition's truncation count when the entry
// was created.
func (t *Table) Put(e *MarksEntry, cuts int64) {
	end, last := int64(-1), int64(-1)
	if e.Resume != nil {
		end, last = e.Resume.End, e.Resume.Last().Base
	}
	if t.entries == nil {
		t.entries = map[kafka.TopicPartition]*tableEntry{}
	}
	entry := t.entries[e.Id]
	if entry == nil {
		entry = &tableEntry{writtenEnd: -1}
		t.entries[e.Id] = entry
		t.sorted = nil
	}
	entry.bytes = EncodeMarksEntry(entry.bytes[:0], e)
	entry.end, entry.last, entry.cuts = end, last, cuts
	t.Changed = true
}

// Written records that the durable file equals the table.
func (t *Table) Written() {
	for _, e := range t.entries { //det:ok entries are independent
		e.writtenEnd = e.end
		e.writtenCuts = e.cuts
	}
	t.Changed = false
}

// Remove drops a partition's entry, if it has one.
func (t *Table) Remove(id kafka.TopicPartition) {
	if t.entries[id] != nil {
		delete(t.entries, id)
		t.sorted = nil
		t.Changed = true
	}
}

// Covers reports whether the log's resume point in the last written file is at or above the offset end,
// and the log has not been truncated since. cuts is the current truncation count.
func (t *Table) Covers(id kafka.TopicPartition, end, cuts int64) bool {
	e := t.entries[id]
	return e != nil && e.writtenEnd >= end && e.writtenCuts == cuts
}

// Closes reports whether the last written file lists the log's segments below the offset next as
// closed. Only then does recovery notice that the cleaner has exchanged them.
func (t *Table) Closes(id kafka.TopicPartition, next, cuts int64) bool {
	e := t.entries[id]
	return e != nil && e.last >= next && e.cuts == cuts && !t.Changed
}

// Encode returns the contents of the file. It sorts the entries, so equal tables produce equal
// files.
func (t *Table) Encode() []byte {
	if t.sorted == nil {
		for _, id := range slices.SortedFunc(maps.Keys(t.entries), CompareIDs) {
			t.sorted = append(t.sorted, t.entries[id])
		}
	}
	return EncodeMarks(t.Head, len(t.sorted), func(yield func([]byte) bool) {
		for _, entry := range t.sorted {
			yield(entry.bytes)
		}
	})
}

// CompareIDs orders partitions by topic id and number, as moldau.marks lists them.
func CompareIDs(a, b kafka.TopicPartition) int {
	if c := slices.Compare(a.Topic[:], b.Topic[:]); c != 0 {
		return c
	}
	return int(a.Partition) - int(b.Partition)
}
