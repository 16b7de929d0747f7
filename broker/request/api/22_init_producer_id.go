package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/server"
)

// initProducerID handles InitProducerId (key 22). Without a transactional ID it returns a new
// producer ID with epoch 0 (KIP-98). That also satisfies a v3 request to bump the epoch (KIP-360),
// because the old sequence numbers do not apply to the new ID. With a transactional ID, the
// transaction coordinator handles the request.
func (h *Handler) initProducerID(req *server.Request, r *kmsg.InitProducerIDRequest) kmsg.Response {
	resp := kmsg.NewPtrInitProducerIDResponse()
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	if r.Version < 3 {
		r.ProducerID, r.ProducerEpoch = -1, -1
	}
	if (r.ProducerID == -1) != (r.ProducerEpoch == -1) || r.TransactionalID != nil && *r.TransactionalID == "" {
		resp.ErrorCode = int16(kafka.ErrInvalidRequest)
		return resp
	}
	if r.TransactionalID != nil {
		return h.callTransaction(req, r, *r.TransactionalID, true)
	}
	id, err := h.cfg.Controllers.NextProducerID()
	if err != nil {
		resp.ErrorCode = int16(kafka.ErrCoordinatorLoadInProgress)
		return resp
	}
	resp.ProducerID, resp.ProducerEpoch = id, 0
	return resp
}
