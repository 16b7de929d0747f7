package records

import (
	"context"
	"math"
	"slices"
	"sync"

	"github.com/moldau/moldau/internal/base/budget"
)

// newest scans all partitions backwards in windows, and reports the records newest first. Filters, markers and
// compaction can leave few records in a window, and a window of a quiet partition covers more time than one of a
// busy partition. A record therefore waits until no partition can have a newer one.
func (s *search) newest(ctx context.Context) {
	left := slices.DeleteFunc(slices.Clone(s.q.Ranges), func(r Range) bool { return r.To <= r.From })
	window := int64(max(windowMin, s.q.Limit))
	if s.q.Filter == nil {
		window = int64(s.q.Limit)
	}
	account := s.Memory.Open(budget.Caches)
	defer account.Close()
	var mu sync.Mutex
	var all []*Record // not yet reported
	counts := map[int32]int{}
	horizons := map[int32]place{} // of the scanned record with the lowest offset
	for _, part := range left {
		horizons[part.Partition] = place{math.MaxInt64, part.To, part.Partition}
	}
	for len(left) > 0 && !s.finished() && ctx.Err() == nil {
		var parts []Range
		for i, part := range left {
			if len(all) > 0 && horizons[part.Partition].compare(all[len(all)-1].place()) < 0 {
				continue // the records that wait are newer than the rest of this partition
			}
			part.From = max(part.To-window, part.From)
			left[i].To = part.From
			parts = append(parts, part)
		}
		each(ctx, s, parts, func(part Range) {
			s.read(ctx, part, func(got fetched) {
				found := newestOf(got.records, s.q.Limit)
				mu.Lock()
				defer mu.Unlock()
				if got.scanned.any && got.scanned.first.offset < horizons[part.Partition].offset {
					horizons[part.Partition] = got.scanned.first
				}
				if len(found) == 0 {
					return
				}
				hold(found, all, account.Fit(heldBytesMax/budget.Headroom))
				counts[part.Partition] += len(found)
				all = append(all, found...)
				if len(all) > 4*max(s.q.Limit, windowMin) { // limit memory; the oldest records cannot be in the result
					all = newestOf(all, s.q.Limit)
				}
			})
		})
		left = slices.DeleteFunc(left, func(r Range) bool {
			return r.To <= r.From || counts[r.Partition] >= s.q.Limit || s.isUnread(r.Partition)
		})
		all = newestOf(all, s.q.Limit)
		ready := countFinal(all, left, horizons)
		s.reportHeld(ctx, all[:ready])
		all = slices.Delete(all, 0, ready)
		window = min(2*window, windowMax)
	}
}

// countFinal returns how many of the sorted records are newer than all records in the unread ranges.
func countFinal(sorted []*Record, unread []Range, horizons map[int32]place) int {
	for _, part := range unread {
		horizon := horizons[part.Partition]
		older := slices.IndexFunc(sorted, func(r *Record) bool { return r.place().compare(horizon) < 0 })
		if older >= 0 {
			sorted = sorted[:older]
		}
	}
	return len(sorted)
}

// newestOf sorts records newest first and returns at most limit of them.
func newestOf(all []*Record, limit int) []*Record {
	slices.SortFunc(all, func(a, b *Record) int { return b.place().compare(a.place()) })
	return slices.Delete(all, min(limit, len(all)), len(all))
}
