package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
)

// Transaction requests go to the coordinator of the transactional ID. Some come from other brokers,
// and some come from this broker without a connection (see Inside).

// transactions returns the transaction coordinator kind.
func (h *Handler) transactions() *coord.Kind {
	return h.cfg.Coordinators.ByKeyType(kafka.CoordinatorTxn)
}

// Inside handles a request that this broker sends to itself, in the same way as a request from
// another broker. It may block. It returns nil if the node stops.
func (h *Handler) Inside(req kmsg.Request) kmsg.Response {
	switch r := req.(type) {
	case *kmsg.AddPartitionsToTxnRequest:
		return h.addPartitions(nil, r)
	case *kmsg.WriteTxnMarkersRequest:
		return h.writeMarkers(nil, r)
	case *kmsg.ListOffsetsRequest:
		return h.listOffsets(nil, r)
	case *kmsg.DescribeClusterRequest:
		if resp := h.schemas(nil, r); resp != nil {
			return resp
		}
		return h.operation(nil, r)
	}
	return h.insideForShares(req)
}

// callTransaction sends a request to the coordinator of a transactional ID. If fresh is true, it
// also passes an unused producer ID, which the coordinator may need. req is nil for a call from
// within the node.
func (h *Handler) callTransaction(req *server.Request, body kmsg.Request, id string, fresh bool) kmsg.Response {
	k, before := h.transactions(), h.cfg.Manager.Image()
	call := &shard.Call{Handle: h.coordinatorReplica(k, id), Body: body, ProducerID: -1}
	if call.Handle == nil {
		return k.Refuse(body, kafka.ErrNotCoordinator)
	}
	if fresh {
		next, err := h.cfg.Controllers.NextProducerID()
		if err != nil {
			return k.Refuse(body, kafka.ErrCoordinatorLoadInProgress)
		}
		call.ProducerID = next
	}
	resp := h.awaitCall(req, call, k)
	if fatalToProducer(resp) && !h.stillLeads(req, call.Handle.ID, before) {
		return k.Refuse(body, kafka.ErrNotCoordinator)
	}
	return resp
}

// fatalToProducer reports whether a coordinator's response rejects a producer's ID, epoch or
// transaction. The producer does not retry after such an error.
func fatalToProducer(resp kmsg.Response) bool {
	var code int16
	switch r := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		code = r.ErrorCode
	case *kmsg.AddOffsetsToTxnResponse:
		code = r.ErrorCode
	case *kmsg.EndTxnResponse:
		code = r.ErrorCode
	case *kmsg.AddPartitionsToTxnResponse: // all partitions get the same error, and a leader verifies one partition at a time
		if len(r.Topics) > 0 && len(r.Topics[0].Partitions) > 0 {
			code = r.Topics[0].Partitions[0].ErrorCode
		}
		if t := r.Transactions; len(t) > 0 && len(t[0].Topics) > 0 && len(t[0].Topics[0].Partitions) > 0 {
			code = t[0].Topics[0].Partitions[0].ErrorCode
		}
	}
	switch kafka.ErrorCode(code) {
	case kafka.ErrProducerFenced, kafka.ErrInvalidProducerEpoch, kafka.ErrInvalidProducerIDMapping, kafka.ErrInvalidTxnState:
		return true
	case kafka.ErrTransactionAbortable: // older clients receive it as INVALID_TXN_STATE
		return true
	}
	return false
}

// awaitCall waits for a coordinator's response. It returns nil if the connection closes or the node
// stops.
func (h *Handler) awaitCall(req *server.Request, call *shard.Call, k *coord.Kind) kmsg.Response {
	var gone <-chan struct{}
	if req != nil {
		gone = req.Conn.Closed()
		defer req.Waited(req.Now())
	}
	select {
	case resp := <-call.Start():
		if resp == nil {
			return k.Refuse(call.Body, kafka.ErrNotCoordinator)
		}
		return resp
	case <-gone:
	case <-h.cfg.Life.Over():
	}
	return nil
}
