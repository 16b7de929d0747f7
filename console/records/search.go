package records

import (
	"context"
	"runtime"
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
	// Merged orders the results of a forward search by time. Otherwise the partitions follow each other.
	Merged bool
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
	// Unread names the partitions that the search of a partial Reader has omitted, wholly or in part.
	Unread []Unread `json:"unread,omitempty"`
	// Undecided counts the records that such a search has omitted because the filter cannot be evaluated for them.
	// Doubt has the position of the first one, and the cause.
	Undecided int    `json:"undecided,omitempty"`
	Doubt     string `json:"doubt,omitempty"`
	// Deleted counts the offsets that were deleted before a live tail could read them.
	Deleted int64 `json:"deleted,omitempty"`
	// Position is set when a live tail has advanced. Reader.Resume continues there.
	Position string `json:"position,omitempty"`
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
	case q.Merged && len(q.Ranges) > 1:
		s.merge(ctx, q.Ranges)
	default:
		each(ctx, s, q.Ranges, func(part Range) { s.read(ctx, part, s.foundIn) })
	}
	now := on.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.update(now)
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

func (s *search) finished() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.done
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

func (s *search) foundIn(got fetched) { s.found(got.records) }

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

// update brings the derived fields of the progress up to date.
func (s *search) update(now clock.Mono) {
	s.progress.Unread = s.unreadPartitions()
	s.progress.Ms = now.Sub(s.began).Milliseconds()
	if s.progress.Total > 0 {
		s.progress.Share = min(float64(s.progress.Looked)/float64(s.progress.Total), 1)
	}
}

func (s *search) pass(records []*Record, now clock.Mono) {
	s.update(now)
	s.reportedAt = now
	if err := s.report(records, s.progress); err != nil {
		s.done = true
		if s.err == nil {
			s.err = err
		}
	}
}
