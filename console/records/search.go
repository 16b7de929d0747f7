package records

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/budget"
)

const (
	// readersMax is the number of partitions read concurrently. Each reader holds one response in
	// memory.
	readersMax = 2
	// windowMin is the number of offsets per partition that a newest-first search scans first. Each
	// further window is twice as large, up to windowMax.
	windowMin  = 1000
	windowMax  = 250_000
	progressMs = 250
)

// Range is a range of offsets in a partition.
type Range struct {
	Partition int32
	From, To  int64 // To is exclusive
}

// Query describes a search.
type Query struct {
	// Ranges are the offset ranges to scan.
	Ranges []Range
	Filter Filter // nil matches all records
	// Newest starts the search at the end of the ranges instead of their start.
	Newest bool
	Limit  int // maximum number of results
	// Live follows the ends of the partitions until ctx is done.
	Live bool
	// NewPartitions makes a live search also read partitions that are not in Ranges, from their
	// start.
	NewPartitions bool
	// Withheld is the result of Reader.Stable. The search only reports it.
	Withheld int64
}

// Progress reports the progress of a search.
type Progress struct {
	Found  int     `json:"found"`
	Looked int64   `json:"looked"` // offsets scanned
	Total  int64   `json:"total"`
	Bytes  int64   `json:"bytes"` // size on the wire
	Ms     int64   `json:"ms"`
	Share  float64 `json:"share"` // fraction of the ranges scanned, 0 to 1
	// Withheld is the number of offsets that an open transaction keeps out of the search.
	Withheld int64 `json:"withheld,omitempty"`
}

// search is a running search.
type search struct {
	*Reader
	q      Query
	clock  clock.Clock
	began  clock.Mono
	report func(found []*Record, p Progress) error
	// working has one slot for each reader, which the reader holds while it fetches and filters. A
	// probe takes all slots to pause the readers.
	working chan struct{}

	mu         sync.Mutex
	pace       *pace
	last       piece
	progress   Progress
	reportedAt clock.Mono
	done       bool // the limit was reached, or the search failed
	err        error
}

// Search scans for records and calls report with new results and progress several times per second.
// It returns when all ranges are read, the limit is reached, ctx is done, or report fails.
func (r *Reader) Search(ctx context.Context, on clock.Clock, q Query, report func(found []*Record, p Progress) error) (Progress, error) {
	r.defaultPause(ctx, on)
	if r.Memory == nil {
		r.Memory = budget.New()
	}
	s := &search{Reader: r, q: q, clock: on, began: on.Mono(), report: report, working: make(chan struct{}, readersMax), pace: newPace(r.RateMax, runtime.GOMAXPROCS(0))}
	s.reportedAt, s.progress.Withheld = s.began, q.Withheld
	for _, part := range q.Ranges {
		s.progress.Total += max(part.To-part.From, 0)
	}
	if err := r.open(ctx); err != nil {
		return s.progress, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	if s.progress.Total > 1 && !q.Live {
		asking.Go(func() { s.keepPace(ctx) })
	}
	switch {
	case q.Live:
		s.live(ctx)
	case q.Newest:
		s.newest(ctx)
	default:
		s.each(ctx, q.Ranges, func(part Range) { s.read(ctx, part, s.found) })
	}
	now := on.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.time(now)
	if ctx.Err() != nil && s.err == nil {
		return s.progress, ctx.Err()
	}
	return s.progress, s.err
}

// defaultPause sets Pause if it is nil.
func (r *Reader) defaultPause(ctx context.Context, on clock.Clock) {
	if r.Pause == nil {
		r.Pause = func(try int) { on.Sleep(time.Duration(try+1)*100*time.Millisecond, ctx.Done()) }
	}
}

// each calls do for every range, with limited concurrency.
func (s *search) each(ctx context.Context, ranges []Range, do func(Range)) {
	var all sync.WaitGroup
	slots := make(chan struct{}, readersMax)
	for _, part := range ranges {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			all.Wait()
			return
		}
		all.Go(func() {
			defer func() { <-slots }()
			if !s.finished() {
				do(part)
			}
		})
	}
	all.Wait()
}

func (s *search) finished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.done
}

// read scans a range and passes the matching records to pass.
func (s *search) read(ctx context.Context, part Range, pass func([]*Record)) {
	account := s.Memory.Open(budget.Buffers)
	defer account.Close()
	for at := part.From; at < part.To && !s.finished(); {
		got, err := s.fetchCharged(ctx, part, at, account)
		if err != nil {
			s.fail(err)
			return
		}
		next := min(got.next, part.To)
		if got.next == at { // the rest of the range is compacted or uncommitted
			next = part.To
		}
		s.advance(next-at, got.bytes)
		if len(got.records) > 0 {
			pass(got.records)
		}
		got.records = nil
		account.Exceeds(0)
		at = next
		s.mu.Lock()
		wait := s.pace.read(got.bytes)
		s.mu.Unlock()
		if wait > 0 && at < part.To {
			s.clock.Sleep(wait, ctx.Done())
		}
	}
}

// fetchMatching fetches from an offset and keeps the records that are in the range and match the
// filter.
func (s *search) fetchMatching(ctx context.Context, part Range, at int64, bytesMax int, room *room) (fetched, error) {
	s.working <- struct{}{}
	defer func() { <-s.working }()
	got, err := s.fetchUpTo(ctx, source{partition: part.Partition, filter: s.q.Filter, room: room}, at, int64(bytesMax))
	got.records = slices.DeleteFunc(got.records, func(r *Record) bool {
		return r.Offset >= part.To || s.q.Filter != nil && !s.q.Filter(r)
	})
	return got, err
}

// newest scans all partitions backwards in windows, and reports the records of each window newest
// first. Without a filter, the result must be the newest records of the whole topic. Markers,
// aborted records and compaction can leave few records in a window, so a record then waits until no
// partition can have a newer one.
func (s *search) newest(ctx context.Context) {
	left := slices.Clone(s.q.Ranges)
	window := int64(max(windowMin, s.q.Limit))
	if s.q.Filter == nil {
		window = int64(s.q.Limit)
	}
	account := s.Memory.Open(budget.Caches)
	defer account.Close()
	var mu sync.Mutex
	var all []*Record                                    // not yet reported
	counts, oldest := map[int32]int{}, map[int32]int64{} // of the records found in each partition
	for len(left) > 0 && !s.finished() && ctx.Err() == nil {
		parts := slices.Clone(left)
		for i := range parts {
			parts[i].From = max(parts[i].To-window, parts[i].From)
			left[i].To = parts[i].From
		}
		s.each(ctx, parts, func(part Range) {
			s.read(ctx, part, func(found []*Record) {
				found = newestOf(found, s.q.Limit)
				mu.Lock()
				defer mu.Unlock()
				hold(found, all, account.Fit(heldBytesMax/budget.Headroom))
				for _, r := range found {
					if counts[r.Partition]++; counts[r.Partition] == 1 || r.Timestamp < oldest[r.Partition] {
						oldest[r.Partition] = r.Timestamp
					}
				}
				all = append(all, found...)
				if len(all) > 4*max(s.q.Limit, windowMin) { // limit memory; the oldest records cannot be in the result
					all = newestOf(all, s.q.Limit)
				}
			})
		})
		left = slices.DeleteFunc(left, func(r Range) bool { return r.To <= r.From || counts[r.Partition] >= s.q.Limit })
		all = newestOf(all, s.q.Limit)
		ready := len(all)
		if s.q.Filter == nil {
			ready = countFinal(all, left, oldest)
		}
		s.reportHeld(ctx, all[:ready])
		all = slices.Delete(all, 0, ready)
		window = min(2*window, windowMax)
	}
}

// countFinal returns how many of the sorted records are at least as new as all records in the unread
// ranges. The map holds the oldest timestamp that has been read from each partition.
func countFinal(sorted []*Record, unread []Range, oldest map[int32]int64) int {
	horizon := int64(math.MinInt64)
	for _, part := range unread {
		at, ok := oldest[part.Partition]
		if !ok {
			return 0
		}
		horizon = max(horizon, at)
	}
	if i := slices.IndexFunc(sorted, func(r *Record) bool { return r.Timestamp < horizon }); i >= 0 {
		return i
	}
	return len(sorted)
}

// newestOf sorts records newest first and returns at most limit of them.
func newestOf(all []*Record, limit int) []*Record {
	slices.SortStableFunc(all, func(a, b *Record) int {
		return cmp.Or(cmp.Compare(b.Timestamp, a.Timestamp), cmp.Compare(a.Partition, b.Partition), cmp.Compare(b.Offset, a.Offset))
	})
	return slices.Delete(all, min(limit, len(all)), len(all))
}

func (s *search) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil && !s.done {
		s.err = err
	}
	s.done = true
}

// advance records progress and reports it periodically.
func (s *search) advance(offsets int64, bytes int) {
	now := s.clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress.Looked += offsets
	s.progress.Bytes += int64(bytes)
	if now.Sub(s.reportedAt) >= progressMs*time.Millisecond {
		s.pass(nil, now)
	}
}

// found reports records, up to the limit.
func (s *search) found(records []*Record) {
	now := s.clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done {
		return
	}
	if room := s.q.Limit - s.progress.Found; s.q.Limit > 0 && len(records) >= room {
		records = records[:room]
		s.progress.Found += len(records)
		s.pass(records, now)
		s.done = !s.q.Live
		return
	}
	s.progress.Found += len(records)
	if len(records) > 0 {
		s.pass(records, now)
	}
}

func (s *search) time(now clock.Mono) {
	s.progress.Ms = now.Sub(s.began).Milliseconds()
	if s.progress.Total > 0 {
		s.progress.Share = min(float64(s.progress.Looked)/float64(s.progress.Total), 1)
	}
}

func (s *search) pass(records []*Record, now clock.Mono) {
	s.time(now)
	s.reportedAt = now
	if err := s.report(records, s.progress); err != nil {
		s.done = true
		if s.err == nil {
			s.err = err
		}
	}
}
