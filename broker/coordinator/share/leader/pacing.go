package leader

import (
	"math"
	"sync"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/coordinator/share/pace"
	"github.com/moldau/moldau/broker/coordinator/share/window"
	"github.com/moldau/moldau/broker/kafka"
)

// This file connects a session to its pace.Pacer.

// lockDoublingsMax lets the default lock of 30 seconds grow to 8 minutes. A client may spend 5 minutes on a
// poll by default (max.poll.interval.ms).
const lockDoublingsMax = 4

// lockDoublings returns window.Rules.LockDoublingsMax for a group.
func lockDoublings(c *config.ShareGroup) int {
	if !c.Pacing || c.LockIsExplicit {
		return 0
	}
	return lockDoublingsMax
}

// pacing is the Pacer of a session.
type pacing struct {
	mu sync.Mutex
	pace.Pacer
}

// limitRecords applies the member's limit to a fetch.
func (f *fetch) limitRecords() {
	f.limit = math.MaxInt64
	if !f.set.Pacing {
		return
	}
	now := f.s.cfg.Clock.Mono()
	f.ss.pacing.mu.Lock()
	defer f.ss.pacing.mu.Unlock()
	f.limit = f.ss.pacing.Limit(now)
	f.doublings = f.ss.pacing.Doublings()
	if wait, withheld := f.ss.pacing.Withheld(now); withheld {
		f.limit, f.MaxWait = 0, min(f.MaxWait, wait)
	}
	if f.limit <= f.MaxRecords {
		f.MaxRecords, f.Exact = f.limit, true
	}
}

// demand returns the member's demand for a number of records.
func (f *fetch) demand(records int64) window.Demand {
	return window.Demand{
		Member: f.ss.member.id, MaxRecords: records, BatchSize: f.BatchSize, Exact: f.Exact, Doublings: f.doublings,
	}
}

// paced returns a demand that cannot exceed the member's limit. An acquisition otherwise continues
// to the end of a batch, however large that is.
func (f *fetch) paced(d window.Demand, found *window.Found) window.Demand {
	if d.Exact || len(found.Batches) == 0 {
		return d
	}
	left := f.limit - (f.MaxRecords - d.MaxRecords)
	if found.Batches[len(found.Batches)-1].Last-found.From >= left {
		d.MaxRecords, d.Exact = left, true
	}
	return d
}

// reportDelivery tells the Pacer the records of the response.
func (f *fetch) reportDelivery() {
	if !f.set.Pacing {
		return
	}
	var list []pace.Delivery
	for i := range f.parts {
		if pt := &f.parts[i]; len(pt.Acquired) > 0 {
			list = append(list, pace.Delivery{ID: pt.ID, Records: pt.Acquired})
		}
	}
	now := f.s.cfg.Clock.Mono()
	f.ss.pacing.mu.Lock()
	defer f.ss.pacing.mu.Unlock()
	f.ss.pacing.Delivered(list, f.set.rules.Lock(f.doublings), now)
}

// reportAcks tells the Pacer the acknowledgements of a request, after they were applied.
func (s *Service) reportAcks(ss *Session, set *settings, list []Acks) {
	now := s.cfg.Clock.Mono()
	ss.pacing.mu.Lock()
	defer ss.pacing.mu.Unlock()
	for i := range list {
		if a := &list[i]; a.Code == kafka.ErrNone {
			ss.pacing.Acknowledged(a.ID, a.Acks, set.RecordLockDuration, now)
		} else {
			ss.pacing.Failed(a.ID, now)
		}
	}
}
