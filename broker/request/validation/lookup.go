package validation

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// Limits for each topic, so that invalid records in one topic do not affect another.
const (
	entriesMax = 2048
	pendingMax = 128
	workersMax = 4
	// A worker pauses after a lookup that has rejected an ID or has failed, which limits the rate.
	rejectionPause = 10 * time.Millisecond
	failurePause   = 100 * time.Millisecond
)

var errNoResolver = errors.New("the program that embeds this broker has not set Config.Schemas")

// topic is the state of a topic with a policy.
type topic struct {
	id   kafka.UUID
	name string

	entries map[schemaapi.Query]*entry
	pending []*entry // in the order of their requests
	running []*entry
	workers int
	changed chan struct{} // closed and replaced when a lookup finishes
	// took and failure describe the most recent lookup.
	took    time.Duration
	failure error
	// retried holds the first arrivals of the batches that have received a retriable error.
	retried map[fingerprint]arrival

	report schemaapi.Report
}

// entry caches the result of a query.
type entry struct {
	query  schemaapi.Query
	schema *schemaapi.Schema // nil until a lookup returns one
	// The numbers of the most recent lookups that have started, finished and succeeded.
	started, finished, succeeded uint64
	startedAt, succeededAt       clock.Mono
	requestedAt                  clock.Mono // by a batch
	pending                      bool
}

func (e *entry) admits() bool { return e.schema != nil && e.schema.Rejection == nil }

func (e *entry) idle() bool { return !e.pending && e.started == e.finished }

// request ensures that a lookup with a number above since runs, unless the topic's limits are reached.
// It returns the entry if that lookup has finished. The caller must hold mu.
func (s *Service) request(t *topic, q schemaapi.Query, since uint64, now clock.Mono) *entry {
	e := t.entries[q]
	if e == nil {
		if len(t.pending) >= pendingMax {
			return nil
		}
		t.makeRoom()
		e = &entry{query: q}
		t.entries[q] = e
	}
	e.requestedAt = now
	if e.finished > since {
		return e
	}
	if e.started <= since {
		s.enqueue(t, e)
	}
	return nil
}

// makeRoom evicts entries from a full cache. Invalid IDs do not displace registered schemas.
func (t *topic) makeRoom() {
	if len(t.entries) < entriesMax {
		return
	}
	maps.DeleteFunc(t.entries, func(_ schemaapi.Query, e *entry) bool { return e.idle() && !e.admits() })
	if len(t.entries) >= entriesMax {
		delete(t.entries, t.oldest(func(*entry) bool { return true }).query)
	}
}

// oldest returns the matching idle entry whose last lookup was the earliest, or nil.
func (t *topic) oldest(matches func(*entry) bool) (oldest *entry) {
	for _, e := range t.entries { //det:ok the lookups of idle entries have distinct numbers
		if e.idle() && matches(e) && (oldest == nil || e.started < oldest.started) {
			oldest = e
		}
	}
	return oldest
}

// enqueue schedules a lookup. If the topic has too many, the next one to finish wakes the caller.
func (s *Service) enqueue(t *topic, e *entry) {
	if e.pending || len(t.pending) >= pendingMax {
		return
	}
	e.pending = true
	t.pending = append(t.pending, e)
	if t.workers < workersMax {
		t.workers++
		s.wg.Go(func() { s.work(t) })
	}
}

// work runs the topic's pending lookups.
func (s *Service) work(t *topic) {
	for e := s.next(t); e != nil; e = s.next(t) {
		schema, err := s.resolve(e.query)
		if s.ctx.Err() != nil {
			return
		}
		if s.finish(t, e, schema, err) {
			s.emit(t, err)
		}
		if schema == nil {
			s.cfg.Clock.Sleep(failurePause, s.ctx.Done())
		} else if schema.Rejection != nil {
			s.cfg.Clock.Sleep(rejectionPause, s.ctx.Done())
		}
	}
}

// next starts the first pending lookup whose entry has none running. If it returns nil, the worker must exit.
func (s *Service) next(t *topic) *entry {
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(t.pending, func(e *entry) bool { return e.started == e.finished })
	if i < 0 {
		t.workers--
		return nil
	}
	e := t.pending[i]
	t.pending = slices.Delete(t.pending, i, i+1)
	t.running = append(t.running, e)
	e.pending, e.started, e.startedAt = false, s.started.Add(1), now
	return e
}

func (s *Service) resolve(q schemaapi.Query) (*schemaapi.Schema, error) {
	if s.cfg.Resolver == nil {
		return nil, errNoResolver
	}
	s.lookupSlots <- struct{}{}
	defer func() { <-s.lookupSlots }()
	return s.cfg.Resolver.Resolve(s.ctx, q)
}

// finish stores the result of a lookup. It reports whether lookups have started or stopped failing.
func (s *Service) finish(t *topic, e *entry, schema *schemaapi.Schema, err error) (changed bool) {
	now := s.cfg.Clock.Mono()
	s.mu.Lock()
	defer s.mu.Unlock()
	e.finished = e.started
	switch {
	case err == nil:
		e.schema, e.succeeded, e.succeededAt = schema, e.started, now
	case schema != nil && !e.admits():
		e.schema = schema
	}
	changed = (err == nil) != (t.failure == nil)
	t.took, t.failure = now.Sub(e.startedAt), err
	t.running = slices.DeleteFunc(t.running, func(other *entry) bool { return other == e })
	close(t.changed)
	t.changed = make(chan struct{})
	return changed
}

// latency returns the time that a lookup is expected to take at least.
func (t *topic) latency(now clock.Mono) time.Duration {
	if len(t.running) == 0 {
		return t.took
	}
	return max(t.took, now.Sub(t.running[0].startedAt))
}
