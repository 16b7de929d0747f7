package records

import (
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/internal/base/budget"
)

// scanned holds the places of the first and the last record that a fetch has examined, whether they match or not.
type scanned struct {
	first, last place
	any         bool
}

func (s *scanned) add(r *Record) {
	if !s.any || r.Offset < s.first.offset {
		s.first = r.place()
	}
	if !s.any || r.Offset > s.last.offset {
		s.last = r.place()
	}
	s.any = true
}

// undecided is a record for which the filter cannot be evaluated.
type undecided struct {
	offset int64
	cause  string
}

// endIn returns the offset up to which a response covers a range that starts at its fetch offset.
func (f fetched) endIn(part Range) int64 {
	if f.next == part.From { // the rest of the range is compacted or uncommitted
		return part.To
	}
	return min(f.next, part.To)
}

// read scans a range, and passes each response with its matching records to pass.
func (s *search) read(ctx context.Context, part Range, pass func(fetched)) {
	account := s.Memory.Open(budget.Buffers)
	defer account.Close()
	for part.From < part.To && !s.finished() {
		got, err := s.fetchCharged(ctx, part, fetchBytes, account)
		if err != nil {
			s.giveUp(ctx, part.Partition, err)
			return
		}
		next := got.endIn(part)
		s.passOver(got, part.From, next)
		pass(got)
		got.records = nil
		account.Exceeds(0)
		part.From = next
		s.throttle(ctx, got.bytes, part.From < part.To)
	}
}

// throttle accounts for a response, and waits for the search's rate if more responses follow.
func (s *search) throttle(ctx context.Context, bytes int, more bool) {
	s.mu.Lock()
	wait := s.pace.read(bytes)
	s.mu.Unlock()
	if wait > 0 && more && !s.finished() {
		s.clock.Sleep(wait, ctx.Done())
	}
}

// giveUp ends the scan of a partition.
func (s *search) giveUp(ctx context.Context, partition int32, cause error) {
	err := s.omit(ctx, partition, cause)
	if err != nil {
		s.fail(err)
	}
}

// passOver records that the offsets [from, to) of a response are scanned.
func (s *search) passOver(got fetched, from, to int64) {
	doubts := slices.DeleteFunc(got.undecided, func(u undecided) bool { return u.offset >= to })
	if len(doubts) > 0 {
		first := fmt.Sprintf("partition %d, offset %d: %s",
			got.scanned.first.partition, doubts[0].offset, doubts[0].cause)
		if !s.Partial {
			s.fail(UndecidedError{first})
			return
		}
		s.mu.Lock()
		s.progress.Undecided += len(doubts)
		if s.progress.Doubt == "" {
			s.progress.Doubt = first
		}
		s.mu.Unlock()
	}
	s.advance(to-from, got.bytes)
}

// fetchMatching fetches from an offset and keeps the records that are in the range and match the
// filter.
func (s *search) fetchMatching(ctx context.Context, part Range, at int64, bytesMax int, room *room) (fetched, error) {
	s.working <- struct{}{}
	defer func() { <-s.working }()
	from := source{partition: part.Partition, room: room}
	var pruned scanned
	if s.q.Filter != nil {
		from.filter = func(r *Record) bool {
			if r.Offset < at || r.Offset >= part.To {
				return false
			}
			pruned.add(r)
			matches, doubt := s.q.Filter.Match(r)
			return matches || doubt != ""
		}
	}
	got, err := s.fetchUpTo(ctx, from, at, int64(bytesMax))
	if pruned.last.offset < got.next { // otherwise the parser has stopped early
		got.scanned = pruned
	}
	got.records = slices.DeleteFunc(got.records, func(r *Record) bool {
		if r.Offset >= part.To {
			return true
		}
		got.scanned.add(r)
		matches, doubt := s.q.Filter.Match(r)
		if doubt != "" {
			got.undecided = append(got.undecided, undecided{r.Offset, doubt})
		}
		return !matches
	})
	return got, err
}
