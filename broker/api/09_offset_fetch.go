package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/server"
	"github.com/moldau/moldau/broker/shard"
)

// groupFetch is the part of an OffsetFetch request for one group.
type groupFetch struct {
	body        *kmsg.OffsetFetchRequest
	coordinator *shard.Handle // nil if it is not on this broker
	unconfirmed bool          // see coord.Request
	resp        *kmsg.OffsetFetchResponse
}

// offsetFetch handles OffsetFetch (key 9). From v8, a request can cover several groups (KIP-709).
//
// Consumers resume from stable offsets. If a replaced coordinator returned its stale offsets, a
// transactional application would process records twice. The coordinator therefore commits a record
// before it returns stable offsets. If its log rejects appends, the controller must confirm its
// leadership instead (ADR 0072).
func (h *Handler) offsetFetch(req *server.Request, r *kmsg.OffsetFetchRequest) kmsg.Response {
	dedupeOffsets(r)
	before, parts := h.cfg.Manager.Image(), h.splitOffsetFetch(r)
	for _, p := range parts {
		p.unconfirmed = r.RequireStable && p.coordinator != nil && replaceable(before, p.coordinator.ID)
	}
	if !h.fetchOffsets(req, parts) {
		return nil
	}
	if slices.ContainsFunc(parts, (*groupFetch).failedToConfirm) {
		current := h.currentImage(req)
		for _, p := range parts {
			if p.failedToConfirm() && h.ledThroughout(p.coordinator.ID, before, current) {
				p.unconfirmed, p.resp = false, nil
			}
		}
		if !h.fetchOffsets(req, parts) {
			return nil
		}
	}
	if r.Version < 8 {
		return parts[0].resp
	}
	resp := kmsg.NewPtrOffsetFetchResponse()
	for _, p := range parts {
		resp.Groups = append(resp.Groups, p.resp.Groups...)
	}
	return resp
}

// splitOffsetFetch returns one part for each group of a request.
func (h *Handler) splitOffsetFetch(r *kmsg.OffsetFetchRequest) (parts []*groupFetch) {
	if r.Version < 8 {
		return []*groupFetch{{body: r, coordinator: h.coordinatorOf(r.Group)}}
	}
	for _, g := range r.Groups {
		one := *r
		one.Groups = []kmsg.OffsetFetchRequestGroup{g}
		parts = append(parts, &groupFetch{body: &one, coordinator: h.coordinatorOf(g.Group)})
	}
	return parts
}

// fetchOffsets gets the missing responses concurrently. It returns false if the connection closes.
func (h *Handler) fetchOffsets(req *server.Request, parts []*groupFetch) bool {
	replies := make([]<-chan kmsg.Response, len(parts))
	for i, p := range parts {
		if p.resp == nil && p.coordinator != nil {
			call := h.groupCall(req, p.body, p.coordinator)
			call.Unconfirmed = p.unconfirmed
			replies[i] = call.Start()
		}
	}
	for i, p := range parts {
		if p.resp != nil {
			continue
		}
		if p.resp, _ = h.await(req, replies[i], p.body).(*kmsg.OffsetFetchResponse); p.resp == nil {
			return false
		}
	}
	return true
}

// failedToConfirm reports whether the coordinator had to commit a record and could not.
func (p *groupFetch) failedToConfirm() bool {
	code := p.resp.ErrorCode
	if len(p.resp.Groups) > 0 {
		code = p.resp.Groups[0].ErrorCode
	}
	return p.unconfirmed && kafka.ErrorCode(code) == kafka.ErrCoordinatorLoadInProgress
}
