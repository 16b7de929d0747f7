package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
)

// describeTransactions handles DescribeTransactions (key 65). It queries the coordinator of each
// transactional ID.
func (h *Handler) describeTransactions(req *server.Request, r *kmsg.DescribeTransactionsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeTransactionsResponse()
	for _, id := range dedupe(r.TransactionalIDs, func(id *string) string { return *id }) {
		one := *r
		one.TransactionalIDs = []string{id}
		part, _ := h.callTransaction(req, &one, id, false).(*kmsg.DescribeTransactionsResponse)
		if part == nil {
			return nil
		}
		resp.TransactionStates = append(resp.TransactionStates, part.TransactionStates...)
	}
	return resp
}

// listTransactions handles ListTransactions (key 66). It queries every coordinator on this broker.
func (h *Handler) listTransactions(req *server.Request, r *kmsg.ListTransactionsRequest) kmsg.Response {
	resp := kmsg.NewPtrListTransactionsResponse()
	k := h.transactions()
	topic := h.cfg.Manager.Image().TopicByName(k.Topic)
	if topic == nil {
		return resp
	}
	for index := range topic.Partitions() {
		hd := h.cfg.Manager.Find(kafka.TopicPartition{Topic: topic.ID, Partition: index})
		if hd == nil {
			continue
		}
		part, _ := h.awaitCall(req, &shard.Call{Handle: hd, Body: r, ProducerID: -1}, k).(*kmsg.ListTransactionsResponse)
		if part == nil {
			return nil
		}
		switch kafka.ErrorCode(part.ErrorCode) {
		case kafka.ErrNone, kafka.ErrNotCoordinator:
		default:
			resp.ErrorCode = part.ErrorCode
		}
		if len(part.UnknownStateFilters) > 0 {
			resp.UnknownStateFilters = part.UnknownStateFilters
		}
		resp.TransactionStates = append(resp.TransactionStates, part.TransactionStates...)
	}
	return resp
}
