package api

import (
	"cmp"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/request/server"
)

// epochLast is the highest epoch that is assigned to a producer.
const epochLast = math.MaxInt16 - 1

// endTxn handles EndTxn (key 26).
func (h *Handler) endTxn(req *server.Request, r *kmsg.EndTxnRequest) kmsg.Response {
	return h.callTransaction(req, r, r.TransactionalID, r.ProducerEpoch >= cmp.Or(h.cfg.ProducerEpochLast, epochLast))
}
