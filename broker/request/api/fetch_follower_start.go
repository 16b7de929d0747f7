package api

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/server"
)

// confirmFollowerStarts checks with the controller before a follower reports that an offset was deleted.
// A follower adopts its leader's local start, possibly before its metadata shows that the earlier records
// are in the object store. A consumer would skip those records after OFFSET_OUT_OF_RANGE, so it must retry.
func (c *fetchCall) confirmFollowerStarts(req *server.Request) {
	var current *metaimage.Image
	asked := false
	for i := range c.parts {
		p := &c.parts[i]
		if p.code != kafka.ErrOffsetOutOfRange || p.offset < 0 || p.offset >= p.result.LogStart { // only a follower returns its start
			continue
		}
		if !asked {
			current = c.h.currentImage(req)
			asked = true
		}
		if current == nil || tieredFrom(current.Partition(p.handle.ID), p.offset) {
			p.code = kafka.ErrOffsetNotAvailable
		}
	}
}

// tieredFrom reports whether a partition is tiered, and starts at or below an offset.
func tieredFrom(p *metaimage.Partition, offset int64) bool {
	return p != nil && p.Root != nil && p.Root.Tiered && p.Root.Start <= offset
}
