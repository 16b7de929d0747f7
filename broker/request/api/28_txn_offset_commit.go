package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/request/server"
)

// txnOffsetCommit handles TxnOffsetCommit (key 28). The group coordinator commits the offsets as
// part of a producer's transaction. From version 5, the request also adds the group's partition to
// the transaction (KIP-890).
func (h *Handler) txnOffsetCommit(req *server.Request, r *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	k := h.cfg.Coordinators.ByKeyType(kafka.CoordinatorGroup)
	hd := h.coordinatorOf(r.Group)
	switch {
	case r.TransactionalID == "":
		return k.Refuse(r, kafka.ErrInvalidRequest)
	case r.Group == "":
		return k.Refuse(r, kafka.ErrInvalidGroupID)
	case hd == nil:
		return k.Refuse(r, kafka.ErrNotCoordinator)
	}
	return h.awaitCall(req, &shard.Call{
		Handle: hd, Body: r, ClientID: string(req.ClientID), ClientHost: "/" + req.Conn.Host, ProducerID: -1,
		Txn:       &coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch},
		Admission: &shard.Admission{TransactionalID: r.TransactionalID, Adds: r.Version >= 5}, KnowsAbortable: r.Version >= 4,
	}, k)
}
