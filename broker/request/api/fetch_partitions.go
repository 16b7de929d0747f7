package api

import (
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/internal/fetchsession"
)

// partitions appends the partitions to fetch: those of the request, or those of the session after
// applying the request's changes.
func (c *fetchCall) partitions(out []fetchPartition) []fetchPartition {
	r, img := &c.req.Request, c.img
	if c.session.ID() != 0 {
		for _, sp := range c.session.Update(r) {
			p := fetchPartition{
				name: sp.Key.Topic, id: sp.Key.ID, index: sp.Key.Index, offset: sp.Offset,
				maxBytes: sp.MaxBytes, epoch: sp.Epoch, lastEpoch: sp.LastEpoch, sp: sp,
			}
			if r.Version >= 13 {
				p.topic = img.Topic(p.id)
			} else {
				p.topic = img.TopicByName(p.name)
			}
			out = append(out, p)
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

// choose marks the partitions to include in the response.
func (c *fetchCall) choose() {
	moved := false
	for i := range c.parts {
		p := &c.parts[i]
		p.listed = c.session.Lists(p.sp, p.code, &p.result, p.extent != nil || p.redirected)
		moved = moved || p.extent != nil
	}
	if moved {
		c.session.Rotate(func(i int) (*fetchsession.Partition, bool) { return c.parts[i].sp, c.parts[i].extent != nil })
	}
}
