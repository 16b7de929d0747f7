package api

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
)

// partitions appends the partitions to fetch: those of the request, or the active ones of the session
// after applying the request's changes.
func (c *fetchCall) partitions(out []fetchPartition) []fetchPartition {
	r, img := &c.req.Request, c.img
	if c.session.ID() != 0 {
		for _, sp := range c.session.Update(r, c.view) {
			out = append(out, c.sessionPartition(sp))
		}
		return out
	}
	last, topic, name := int32(-1), (*metaimage.Topic)(nil), ""
	for i := range r.Partitions {
		a := &r.Partitions[i]
		t := &r.Topics[a.Topic]
		if a.Topic != last {
			if last, name = a.Topic, ""; r.Version >= 13 {
				topic = img.Topic(t.ID)
			} else if topic = img.TopicByName(string(t.Name)); topic == nil {
				name = string(t.Name)
			}
		}
		out = append(out, fetchPartition{
			name: name, id: t.ID, index: a.Index, topic: topic, offset: a.Offset,
			maxBytes: a.MaxBytes, epoch: a.Epoch, lastEpoch: a.LastEpoch,
		})
	}
	return out
}

func (c *fetchCall) sessionPartition(sp *fetchsession.Partition) fetchPartition {
	p := fetchPartition{
		name: sp.Key.Topic, id: sp.Key.ID, index: sp.Key.Index, offset: sp.Offset,
		maxBytes: sp.MaxBytes, epoch: sp.Epoch, lastEpoch: sp.LastEpoch, sp: sp,
	}
	if c.req.Version >= 13 {
		p.topic = c.img.Topic(p.id)
	} else {
		p.topic = c.img.TopicByName(p.name)
	}
	return p
}

// updateView records the inputs of the fetch that apply to all partitions.
func (c *fetchCall) updateView() {
	rack := c.view.Rack
	if rack != string(c.req.rack) {
		rack = string(c.req.rack)
	}
	c.view = fetchsession.View{
		ACLs: uint64(c.may.Edition()), Listener: c.listener, Rack: rack,
		Version: c.req.Version, Committed: c.req.committed,
	}
}

// addChanged adds the session's idle partitions that have changed since the fetch began. They keep the
// replica that was watched, whose shard knows why it has closed.
func (c *fetchCall) addChanged() {
	for _, sp := range c.session.Changed() {
		p := c.sessionPartition(sp)
		p.handle = sp.Handle
		c.parts = append(c.parts, p)
		c.assign(len(c.parts)-1, &c.parts[len(c.parts)-1])
	}
}

// sortParts puts the partitions into the session's order. The shards' messages must not be used afterwards.
func (c *fetchCall) sortParts() {
	if c.session.ID() != 0 {
		slices.SortFunc(c.parts, func(a, b fetchPartition) int { return fetchsession.Compare(a.sp, b.sp) })
	}
}

// choose marks the partitions to include in the response, and settles the session.
func (c *fetchCall) choose() {
	for i := range c.parts {
		p := &c.parts[i]
		p.listed = c.session.Lists(p.sp, p.code, &p.result, p.extent != nil || p.redirected)
	}
	c.session.Settle(func(i int) (*fetchsession.Partition, fetchsession.Outcome) {
		return c.parts[i].sp, c.parts[i].outcome()
	})
}

func (p *fetchPartition) outcome() fetchsession.Outcome {
	switch {
	case p.extent != nil:
		return fetchsession.Served
	case p.standing && p.code == kafka.ErrNone:
		return fetchsession.Watched
	}
	return fetchsession.Pending
}
