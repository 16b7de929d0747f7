package state

import (
	"cmp"
	"slices"
)

// Delivery is the delivery state of a record. The values are Kafka's.
type Delivery int8

const (
	// Available records can be acquired.
	Available Delivery = iota
	// Acquired records are locked by a consumer. This state is never stored.
	Acquired
	// Acknowledged records were accepted by a consumer.
	Acknowledged
	// Archiving records wait to be written to the dead-letter topic.
	Archiving
	// Archived records were rejected, reached the delivery limit or do not exist.
	Archived
)

// Complete reports whether d is a final state.
func (d Delivery) Complete() bool { return d == Acknowledged || d == Archived }

// Batch is the delivery state of the offsets from First to Last.
type Batch struct {
	First, Last int64
	State       Delivery
	Count       int16 // delivery count
	// DueMs is the wall time before which an available record is not delivered again, or 0.
	DueMs int64
}

// valid reports whether b has a known state and a range of offsets that a log can contain.
func (b Batch) valid() bool {
	return 0 <= b.First && b.First <= b.Last && b.Last < 1<<62 && Available <= b.State && b.State <= Archived
}

// progress orders the states that one record can have over time.
func progress(a, b Batch) int {
	rank := [...]int{Available: 0, Acquired: 0, Archiving: 1, Archived: 2, Acknowledged: 3}
	return cmp.Or(cmp.Compare(rank[a.State], rank[b.State]), cmp.Compare(a.Count, b.Count), cmp.Compare(a.DueMs, b.DueMs))
}

// merge returns the union of two sorted lists without the offsets below start. Where the lists
// overlap, the more advanced state wins.
func merge(a, b []Batch, start int64) []Batch {
	out := make([]Batch, 0, max(len(a), len(b)))
	for at := start; ; {
		for len(a) > 0 && a[0].Last < at {
			a = a[1:]
		}
		for len(b) > 0 && b[0].Last < at {
			b = b[1:]
		}
		if len(a) == 0 || len(b) > 0 && max(b[0].First, at) < max(a[0].First, at) {
			a, b = b, a
		}
		if len(a) == 0 {
			return out
		}
		next := a[0]
		next.First = max(next.First, at)
		switch {
		case len(b) == 0:
		case b[0].First > next.First:
			next.Last = min(next.Last, b[0].First-1)
		default:
			next.Last = min(next.Last, b[0].Last)
			if progress(b[0], next) > 0 {
				next.State, next.Count, next.DueMs = b[0].State, b[0].Count, b[0].DueMs
			}
		}
		out, at = Append(out, next), next.Last+1
	}
}

// Append adds b to the end of a sorted list. It extends the last batch if b continues it.
func Append(list []Batch, b Batch) []Batch {
	if n := len(list); n > 0 {
		if last := &list[n-1]; last.Last+1 == b.First && progress(*last, b) == 0 {
			last.Last = b.Last
			return list
		}
	}
	return append(list, b)
}

// normalize returns valid batches as a sorted list without overlaps.
func normalize(list []Batch) []Batch {
	for i := 1; i < len(list); i++ {
		if list[i].First <= list[i-1].Last {
			half := len(list) / 2
			return merge(normalize(list[:half]), normalize(list[half:]), 0)
		}
	}
	return list
}

func allValid(list []Batch) bool {
	return !slices.ContainsFunc(list, func(b Batch) bool { return !b.valid() })
}
