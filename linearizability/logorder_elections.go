package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// mayBeLost reports whether a fault explains why the final log does not have a record that was observed.
// An unclean election explains only what a later leader did not have.
func (c *logOrder) mayBeLost(e Expectation, a *appended, s observation) bool {
	if !c.excused(c.p, e, a.first.Invoke, c.h.End) {
		return false
	}
	e.LostBy = slices.DeleteFunc(slices.Clone(e.LostBy), func(kind history.EventKind) bool { return kind == history.EventUnclean })
	return c.excused(c.p, e, a.first.Invoke, c.h.End) || c.p.removed(a, s, c.h.End)
}

// removed reports whether a leader that was elected by the given time did not have a record where it was
// observed. That is assumed if the history has no batch for the record.
func (p *partition) removed(a *appended, s observation, by int64) bool {
	if p.tree == nil || a == nil {
		return true
	}
	epoch := s.epoch()
	batches := slices.DeleteFunc(p.tree.covering(s.offset, s.op.Return), func(b *batch) bool {
		return b.At < a.first.Invoke || epoch != history.Unknown && epoch != b.branch.epoch
	})
	return len(batches) == 0 || slices.ContainsFunc(batches, func(b *batch) bool { return p.tree.removed(b, by) })
}

// epoch returns the leader epoch with which a record was read, or Unknown.
func (s observation) epoch() int32 {
	if s.op.Read == nil {
		return history.Unknown
	}
	i := slices.IndexFunc(s.op.Read.Records, func(r history.Record) bool { return r.Offset == s.offset })
	return s.op.Read.Records[i].Epoch
}
