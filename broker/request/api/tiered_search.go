package api

import (
	"errors"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/remote/tier/remote"
	"github.com/moldau/moldau/clock"
)

// searchAttempts is the number of attempts to search a partition whose records move to the object
// store during the search.
const searchAttempts = 3

// timeSearch is a search by timestamp in both tiers of a partition.
type timeSearch struct {
	h      *Handler
	q      *shard.Query
	local  replica.ListOffsetAnswer // the result on disk, or the final result if remote is nil
	remote *remote.Search
	missed bool // segments left the disk between the plan and the search
}

// startSearch completes a finished QueryOffset as far as the disk permits, and starts the search in
// the object store if there must be one.
func (h *Handler) startSearch(q *shard.Query) timeSearch {
	t := timeSearch{h: h, q: q, local: q.Listed}
	if t.local.Code != kafka.ErrNone || !t.local.Searches {
		return t
	}
	s := q.Listed.Search
	t.local = search(q.Handle, s)
	if s.LocalStart >= 0 {
		status, _ := q.Handle.Status()
		t.missed = status.LocalStart > max(s.From, s.LocalStart)
	}
	if s.Remote == nil || t.missed || t.local.Code != kafka.ErrNone && t.local.Code != s.NotFound {
		return t
	}
	query := remote.Query{Root: s.Remote, Timestamp: s.Timestamp, Max: s.Max, From: s.From, UpTo: min(s.UpTo, s.LocalStart)}
	if s.Max {
		query.Timestamp = max(t.local.Timestamp, 0)
	}
	t.remote = h.cfg.Tier.Reader().Search(query)
	return t
}

// finish returns the result. It repeats a search that may have missed records.
func (t timeSearch) finish(deadline clock.Mono) replica.ListOffsetAnswer {
	for range searchAttempts {
		a, valid := t.result(deadline)
		if valid {
			return a
		}
		if !t.q.Do() {
			break
		}
		t = t.h.startSearch(t.q)
	}
	if t.remote != nil {
		_, _ = t.remote.Wait(0) // abandons the search
	}
	return replica.ListOffsetAnswer{Code: kafka.ErrNotLeaderOrFollower}
}

func (t *timeSearch) result(deadline clock.Mono) (a replica.ListOffsetAnswer, valid bool) {
	if search := t.remote; search != nil {
		t.remote = nil
		found, err := search.Wait(deadline.Sub(t.h.cfg.Clock.Mono()))
		switch {
		case errors.Is(err, remote.ErrOutdated):
			return a, false
		case errors.Is(err, remote.ErrTimeout):
			return replica.ListOffsetAnswer{Code: kafka.ErrRequestTimedOut}, true
		case err != nil:
			return replica.ListOffsetAnswer{Code: kafka.ErrKafkaStorageError}, true
		case found.Offset >= 0:
			t.local = replica.ListOffsetAnswer{Offset: found.Offset, Timestamp: found.Timestamp, LeaderEpoch: found.LeaderEpoch}
		}
	}
	return t.local, !t.missed
}

// searchDeadline returns the time at which the searches of a request fail. timeout is the request's
// own, or 0 if it has none.
func (h *Handler) searchDeadline(timeout time.Duration) clock.Mono {
	if timeout <= 0 && h.cfg.Tier != nil {
		timeout = h.cfg.Tier.Settings().SearchTimeout
	}
	return h.cfg.Clock.Mono().Add(timeout)
}
