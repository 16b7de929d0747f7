package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/server"
)

// offsetFetch handles OffsetFetch (key 9). From version 8, a request may name several groups.
//
// Consumers resume from stable offsets. If a replaced coordinator returned its stale offsets, a
// transactional application would process records twice. A request for stable offsets therefore
// waits for one leadership check. If the check fails, the coordinator must commit a record before
// it responds, so consumers can still start while no controller is available.
func (h *Handler) offsetFetch(req *server.Request, r *kmsg.OffsetFetchRequest) kmsg.Response {
	dedupeOffsets(r)
	before := h.cfg.Manager.Image()
	var current *metaimage.Image
	checked := false
	start := func(body kmsg.Request, groupID string) <-chan kmsg.Response {
		hd := h.coordinatorOf(groupID)
		if hd == nil {
			return nil
		}
		call := h.groupCall(req, body, hd)
		if r.RequireStable && replaceable(before, hd.ID) {
			if !checked {
				current, checked = h.currentImage(req), true
			}
			call.Unconfirmed = !h.ledThroughout(hd.ID, before, current)
		}
		return call.Start()
	}
	if r.Version < 8 {
		return h.await(req, start(r, r.Group), r)
	}
	resp := kmsg.NewPtrOffsetFetchResponse()
	bodies := make([]*kmsg.OffsetFetchRequest, len(r.Groups))
	replies := make([]<-chan kmsg.Response, len(r.Groups))
	for i, g := range r.Groups {
		one := *r
		one.Groups = []kmsg.OffsetFetchRequestGroup{g}
		bodies[i] = &one
		replies[i] = start(&one, g.Group)
	}
	for i, a := range replies {
		part, _ := h.await(req, a, bodies[i]).(*kmsg.OffsetFetchResponse)
		if part == nil {
			return nil
		}
		resp.Groups = append(resp.Groups, part.Groups...)
	}
	return resp
}
