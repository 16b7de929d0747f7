package repair

import (
	"errors"
	"slices"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/protocol/repairapi"
	"github.com/moldau/moldau/internal/simhook/bound"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// patchBytesMax is the size of the largest hole that is filled in place, and thus in memory.
const patchBytesMax = 32 << 20

// attempt is one attempt to fill the holes of a replica.
type attempt struct {
	s *Service
	h *shard.Handle
	p *logdir.Partition
	v *logdir.CleanView
	c *repairCase

	missing     repairapi.Ranges // corrupt offsets of which no source returned a copy
	unreachable []int32          // brokers that have failed to respond; the attempt does not try them again
}

// location is a hole and the index of its segment.
type location struct {
	segment int
	logdir.Hole
}

func holesOf(v *logdir.CleanView) (list []location) {
	for i := range v.Segments {
		for _, hole := range v.Holes(i) {
			list = append(list, location{i, hole})
		}
	}
	return list
}

func (a *attempt) replica() Replica {
	return Replica{Dir: a.p.Dir().Path(), Topic: a.h.Topic, Partition: a.h.ID.Partition}
}

// reportNew reports the holes that are new since the last attempt, and whether there are any.
func (a *attempt) reportNew() (any bool) {
	var known []logdir.Hole
	for _, l := range holesOf(a.v) {
		if known = append(known, l.Hole); !slices.Contains(a.c.known, l.Hole) {
			any = true
			a.s.found.Add(1)
			a.s.cfg.Events.Emit(Found{Replica: a.replica(), Segment: a.v.Segments[l.segment].Base, Hole: l.Hole})
		}
	}
	a.c.known = known
	return any
}

// reportRepaired reports that a hole no longer exists.
func (a *attempt) reportRepaired(hole logdir.Hole, method string) {
	a.c.known = slices.DeleteFunc(a.c.known, func(h logdir.Hole) bool { return h == hole })
	a.s.repaired.Add(1)
	a.s.cfg.Events.Emit(Repaired{Replica: a.replica(), Hole: hole, Method: method})
}

// partition returns the partition's metadata, which is empty if the topic has been deleted.
func (a *attempt) partition() *metaimage.Partition {
	if p := a.s.cfg.Manager.Image().Partition(a.h.ID); p != nil {
		return p
	}
	return &metaimage.Partition{Leader: metaimage.NoLeader}
}

// peers returns the other replicas. Each attempt starts with another, because one replica's copy can
// fit a hole although another replica's copy does not.
func (a *attempt) peers() []int32 {
	list := slices.DeleteFunc(slices.Clone(a.partition().Replicas), func(b int32) bool { return b == a.s.cfg.NodeID })
	if len(list) == 0 {
		return nil
	}
	first := a.c.attempts % len(list)
	return slices.Concat(list[first:], list[:first])
}

// intact returns the brokers among candidates whose replicas have no known holes from their local start on.
func (a *attempt) intact(candidates []int32) []int32 {
	return slices.DeleteFunc(candidates, func(b int32) bool {
		status, ok := a.request(b, repairapi.Request{Op: repairapi.OpStatus})
		return !ok || slices.ContainsFunc(status.Corrupt, func(r repairapi.Range) bool { return r.Last >= status.Start })
	})
}

// run fills the holes that it can fill, and records the offsets without a copy in a.missing.
func (a *attempt) run() error {
	defer yield.Begin(yield.Repair, a.h.ID.Topic, a.h.ID.Partition).End()
	var rewrites, blocked []int64 // base offsets of segments
	whole := false
	for _, l := range holesOf(a.v) {
		found := a.survey(l.Hole)
		base := a.v.Segments[l.segment].Base
		if found.blocked {
			blocked = append(blocked, base)
			continue
		}
		switch err := a.v.Patch(l.segment, l.Hole, found.batches); {
		case err == nil:
			a.reportRepaired(l.Hole, "in place")
		case !errors.Is(err, logdir.ErrNotPatched):
			return err
		case found.compacted && a.c.lost == nil:
			whole = true
		default:
			rewrites = append(rewrites, base)
		}
	}
	if whole {
		return a.copyWholeLog()
	}
	for _, base := range slices.Compact(rewrites) {
		if !slices.Contains(blocked, base) { // a new segment cannot contain a hole
			if err := a.rewriteSegment(base); err != nil {
				return err
			}
		}
	}
	return nil
}

// survey is what the sources have for a hole.
type survey struct {
	batches   []byte // nil if they are too large or incomplete
	blocked   bool   // an offset has no copy, and its loss has not been accepted
	compacted bool   // a copy may differ from this log in its records
}

// survey fetches the offsets of a hole. Each batch may come from another source.
func (a *attempt) survey(hole logdir.Hole) (s survey) {
	complete := hole.Size <= bound.Of[int64]("repair.patch-bytes", patchBytesMax, 1, 2048)
	for next := hole.From; next < hole.To; {
		c := a.copyOf(next, hole.To, int(min(hole.Size, pieceBytes)))
		if c.missing && !a.lossAccepted(next, c.next) {
			a.missing, s.blocked = a.missing.Add(next, c.next-1), true
		}
		s.compacted = s.compacted || c.compacted
		if complete = complete && len(c.batches) > 0 && int64(len(s.batches)) <= hole.Size; complete {
			s.batches = append(s.batches, c.batches...)
		}
		next = c.next
	}
	if !complete {
		s.batches = nil
	}
	return s
}

// lossAccepted reports whether the offsets in [from, to) may be dropped. The operator must have
// accepted their loss, and every source must have confirmed it.
func (a *attempt) lossAccepted(from, to int64) bool {
	return len(a.unreachable) == 0 && a.c.lost.Covers(from, to-1)
}
