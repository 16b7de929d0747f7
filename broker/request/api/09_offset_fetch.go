package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
)

// groupFetch is the part of an OffsetFetch request for the groups of one coordinator.
type groupFetch struct {
	body        *kmsg.OffsetFetchRequest
	indexes     []int         // the position of each group in the whole request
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
	resp.Groups = make([]kmsg.OffsetFetchResponseGroup, len(r.Groups))
	for _, p := range parts {
		for i, index := range p.indexes {
			resp.Groups[index] = p.resp.Groups[i]
		}
	}
	return resp
}

// splitOffsetFetch returns one part for each coordinator, so that one record confirms all of its groups.
func (h *Handler) splitOffsetFetch(r *kmsg.OffsetFetchRequest) (parts []*groupFetch) {
	if r.Version < 8 {
		return []*groupFetch{{body: r, coordinator: h.coordinatorOf(r.Group)}}
	}
	byCoordinator := map[*shard.Handle]*groupFetch{}
	for i, g := range r.Groups {
		coordinator := h.coordinatorOf(g.Group)
		p := byCoordinator[coordinator]
		if p == nil {
			body := *r
			body.Groups = nil
			p = &groupFetch{body: &body, coordinator: coordinator}
			byCoordinator[coordinator] = p
			parts = append(parts, p)
		}
		p.body.Groups = append(p.body.Groups, g)
		p.indexes = append(p.indexes, i)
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
