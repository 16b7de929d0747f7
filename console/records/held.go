package records

import (
	"context"
	"slices"
)

// heldBytesMax limits the data of the records that a newest-first search holds until it knows their order.
const heldBytesMax = 8 << 20

// hold replaces records with copies that do not keep their response in memory. If the copies and the records that
// are already held would exceed bytesMax, it keeps only their positions.
func hold(found, held []*Record, bytesMax int) {
	bytes := 0
	for _, r := range held {
		bytes += r.Size()
	}
	for i, r := range found {
		if bytes+r.Size() <= bytesMax {
			bytes += r.Size()
			found[i] = r.detached()
		} else {
			found[i] = &Record{Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, dropped: true}
		}
	}
}

// reportHeld reports records in order. It reads the dropped ones again, one at a time, and skips those that have
// been deleted in the meantime.
func (s *search) reportHeld(ctx context.Context, held []*Record) {
	next := 0 // the first record that is not reported yet
	for i, r := range held {
		if !r.dropped {
			continue
		}
		s.found(slices.Clone(held[next:i]))
		next = i + 1
		if s.finished() {
			return
		}
		whole, err := s.At(ctx, s.clock, r.Partition, r.Offset)
		if err != nil {
			s.giveUp(ctx, r.Partition, err)
		}
		if whole != nil {
			s.found([]*Record{whole})
		}
	}
	s.found(slices.Clone(held[next:]))
}
