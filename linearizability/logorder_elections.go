package linearizability

import (
	"slices"

	"github.com/moldau/moldau/linearizability/history"
)

// mayBeLost reports whether a fault after the given time explains why the final log does not have the
// record that op reported at an offset. An unclean election explains only what a later leader did not have.
func (c *logOrder) mayBeLost(e Expectation, since int64, op *history.Op, offset int64) bool {
	if !c.excused(c.p, e, since, c.h.End) {
		return false
	}
	e.LostBy = slices.DeleteFunc(slices.Clone(e.LostBy), func(kind history.EventKind) bool { return kind == history.EventUnclean })
	return c.excused(c.p, e, since, c.h.End) || !c.keptByLeaders(op, offset)
}

// keptByLeaders reports whether all later leaders had the record that op reported at an offset.
func (c *logOrder) keptByLeaders(op *history.Op, offset int64) bool {
	leads := c.leaderships()
	epoch := int32(history.Unknown)
	for _, event := range leads {
		if event.Node == op.Node && event.At <= op.Invoke {
			epoch = max(epoch, event.Lead.Epoch)
		}
	}
	shorter := func(event *history.Event) bool { return event.Lead.Epoch > epoch && event.Lead.End <= offset }
	if epoch == history.Unknown || offset < 0 || slices.ContainsFunc(leads, shorter) {
		return false
	}
	// A leader with a longer log may have had an older epoch's record or marker at the offset.
	if other, _ := c.p.final.at(offset); other != nil {
		return other.Epoch > epoch
	}
	return offset >= c.p.final.end || !c.p.topic.Sparse
}

// leaderships returns the events in which a node became the partition's leader. They name only the
// topic, so there are none if another topic has had that name.
func (c *logOrder) leaderships() []*history.Event {
	if slices.ContainsFunc(c.h.Topics, func(t history.Topic) bool { return t.Name == c.p.topic.Name && t.ID != c.p.topic.ID }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.events), func(event *history.Event) bool {
		return event.Kind != history.EventLeads || event.Lead.Topic != c.p.topic.Name || event.Partition != c.p.key.Partition
	})
}
