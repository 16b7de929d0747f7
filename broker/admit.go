package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/courier"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/coord"
	"github.com/moldau/moldau/broker/partition/shard"
)

// startCourier creates the client that sends requests to other brokers and to this broker's own
// handler.
func (b *Broker) startCourier() {
	set := b.cfg.Settings
	b.courier = courier.New(courier.Config{
		NodeID: set.NodeID, Network: b.toBrokers(), Clock: b.cfg.Clock, Listener: set.InterBroker, Timeout: set.RequestTimeout, Life: b.life,
		Image: func() *metaimage.Image { return b.manager.Load().Image() }, OnFailure: b.prober.Suspect,
		Inside: func(req kmsg.Request) kmsg.Response {
			if h := b.inside.Load(); h != nil {
				return h.Inside(req)
			}
			return nil // the node is starting; the caller retries
		},
	})
}

// admit asks the transaction coordinator to verify a partition or add it to a transaction.
func (b *Broker) admit(a shard.Admission) {
	leader := b.coordinatorOf(a.TransactionalID)
	if leader < 0 {
		a.Done(kafka.ErrCoordinatorNotAvailable)
		return
	}
	b.courier.Send(leader, admissionRequest(&a), func(resp kmsg.Response) { a.Done(admissionCode(resp)) })
}

// coordinatorOf returns the transaction coordinator for a transactional ID, or -1 if there is none.
func (b *Broker) coordinatorOf(transactionalID string) int32 {
	k := b.kinds.ByKeyType(kafka.CoordinatorTxn)
	topic := b.manager.Load().Image().TopicByName(k.Topic)
	if topic == nil {
		return metaimage.NoLeader
	}
	return topic.Partition(coord.PartitionOf(topic, transactionalID)).Leader
}

// admissionRequest builds the AddPartitionsToTxn request that a partition leader sends (KIP-890).
func admissionRequest(a *shard.Admission) *kmsg.AddPartitionsToTxnRequest {
	topic := kmsg.NewAddPartitionsToTxnRequestTransactionTopic()
	topic.Topic, topic.Partitions = a.Topic, []int32{a.Partition}
	txn := kmsg.NewAddPartitionsToTxnRequestTransaction()
	txn.TransactionalID, txn.ProducerID, txn.ProducerEpoch, txn.VerifyOnly = a.TransactionalID, a.Producer.ID, a.Producer.Epoch, !a.Adds
	txn.Topics = append(txn.Topics, topic)
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.Version = 5
	req.Transactions = append(req.Transactions, txn)
	return req
}

// admissionCode returns the coordinator's error code for the single partition in the response.
func admissionCode(resp kmsg.Response) kafka.ErrorCode {
	r, ok := resp.(*kmsg.AddPartitionsToTxnResponse)
	switch {
	case !ok:
		return kafka.ErrCoordinatorNotAvailable
	case r.ErrorCode != 0:
		return kafka.ErrorCode(r.ErrorCode)
	case len(r.Transactions) != 1 || len(r.Transactions[0].Topics) != 1 || len(r.Transactions[0].Topics[0].Partitions) != 1:
		return kafka.ErrUnknownServerError
	}
	return kafka.ErrorCode(r.Transactions[0].Topics[0].Partitions[0].ErrorCode)
}
