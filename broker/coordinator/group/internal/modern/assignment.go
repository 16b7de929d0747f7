package modern

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/coordinator/group/internal/codec"
	"github.com/moldau/moldau/broker/kafka"
)

// Partition identifies a partition by its topic's ID.
type Partition struct {
	Topic kafka.UUID
	Index int32
}

// Compare orders partitions by topic ID and then by index.
func (p Partition) Compare(q Partition) int {
	if p.Topic != q.Topic {
		return bytes.Compare(p.Topic[:], q.Topic[:])
	}
	return cmp.Compare(p.Index, q.Index)
}

// Assignment is a sorted set of partitions. It is not modified after it is built.
type Assignment []Partition

// NewAssignment sorts list in place and removes its duplicates.
func NewAssignment(list []Partition) Assignment {
	slices.SortFunc(list, Partition.Compare)
	return slices.Compact(list)
}

// Equal reports whether both assignments have the same partitions.
func (a Assignment) Equal(b Assignment) bool { return slices.Equal(a, b) }

// Index returns the position of p in the assignment, and whether it is present.
func (a Assignment) Index(p Partition) (int, bool) {
	return slices.BinarySearchFunc(a, p, Partition.Compare)
}

// Contains reports whether the assignment contains p.
func (a Assignment) Contains(p Partition) bool {
	_, ok := a.Index(p)
	return ok
}

// Filter returns the partitions for which keep returns true.
func (a Assignment) Filter(keep func(Partition) bool) (out Assignment) {
	for _, p := range a {
		if keep(p) {
			out = append(out, p)
		}
	}
	return out
}

// Topic is the part of an Assignment that belongs to one topic.
type Topic struct {
	ID         kafka.UUID
	Partitions []int32
}

// Topics returns the partitions grouped by topic.
func (a Assignment) Topics() (out []Topic) {
	indexes := make([]int32, len(a))
	start := 0
	for i, p := range a {
		indexes[i] = p.Index
		if i+1 == len(a) || a[i+1].Topic != p.Topic {
			out = append(out, Topic{p.Topic, indexes[start : i+1 : i+1]})
			start = i + 1
		}
	}
	return out
}

// Write encodes the assignment as an array of topic IDs with partitions.
func (a Assignment) Write(w *codec.Writer) {
	topics := a.Topics()
	w.Length(len(topics))
	for _, t := range topics {
		w.UUID(t.ID)
		w.Int32s(t.Partitions)
		w.End()
	}
}

// ReadAssignment decodes the result of Write.
func ReadAssignment(r *codec.Reader) Assignment {
	var list []Partition
	for n := r.Length(); n > 0 && !r.Bad(); n-- {
		id := r.UUID()
		for _, index := range r.Int32s() {
			list = append(list, Partition{id, index})
		}
		r.End(nil)
	}
	return NewAssignment(list)
}

// PartitionTarget returns the format of a target assignment that consists of partitions.
func PartitionTarget(metadataType, memberType int16) TargetFormat[Assignment] {
	return TargetFormat[Assignment]{
		MetadataType: metadataType, MemberType: memberType, Equal: Assignment.Equal,
		Write: func(a Assignment, w *codec.Writer) {
			a.Write(w)
			w.End()
		},
		Read: func(r *codec.Reader) Assignment {
			defer r.End(nil)
			return ReadAssignment(r)
		},
	}
}
