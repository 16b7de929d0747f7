package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/request/server"
)

// transactionsPerRequestMax is the maximum number of transactions in one request.
const transactionsPerRequestMax = 10_000

// addPartitions handles AddPartitionsToTxn (key 24). From version 4, brokers send it and can batch
// several transactions (KIP-890). req is nil for a call from within the node.
func (h *Handler) addPartitions(req *server.Request, r *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	if r.Version < 4 {
		return h.callTransaction(req, r, r.TransactionalID, false)
	}
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	resp.Version = r.Version
	if len(r.Transactions) > transactionsPerRequestMax {
		resp.ErrorCode = int16(kafka.ErrInvalidRequest)
		return resp
	}
	for _, t := range r.Transactions {
		one := *r
		one.Transactions = []kmsg.AddPartitionsToTxnRequestTransaction{t}
		part, _ := h.callTransaction(req, &one, t.TransactionalID, false).(*kmsg.AddPartitionsToTxnResponse)
		if part == nil {
			return nil
		}
		resp.Transactions = append(resp.Transactions, part.Transactions...)
	}
	return resp
}

// addOffsets handles AddOffsetsToTxn (key 25).
func (h *Handler) addOffsets(req *server.Request, r *kmsg.AddOffsetsToTxnRequest) kmsg.Response {
	return h.callTransaction(req, r, r.TransactionalID, false)
}
