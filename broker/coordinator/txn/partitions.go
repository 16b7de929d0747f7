package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/coord"
)

// handleAdd handles AddPartitionsToTxn (key 24), versions 0 to 5. Up to version 3, a producer
// declares the partitions that it will write to. From version 4, a partition leader sends the
// request when the first batch of a transaction arrives (KIP-890). The leader either verifies that
// the transaction includes the partition or, for transaction.version 2 clients, adds the partition.
// The request must name one transaction. The API layer splits requests that name several.
func (m *Machine) handleAdd(req *coord.Request, r *kmsg.AddPartitionsToTxnRequest) {
	id, producer, asked := r.TransactionalID, coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}, []partition(nil)
	verify := false
	if r.Version >= 4 {
		one := &r.Transactions[0]
		id, producer, verify = one.TransactionalID, coord.Producer{ID: one.ProducerID, Epoch: one.ProducerEpoch}, one.VerifyOnly
		for i := range one.Topics {
			for _, p := range one.Topics[i].Partitions {
				asked = append(asked, partition{one.Topics[i].Topic, p})
			}
		}
	} else {
		for i := range r.Topics {
			for _, p := range r.Topics[i].Partitions {
				asked = append(asked, partition{r.Topics[i].Topic, p})
			}
		}
	}
	slices.SortFunc(asked, comparePartitions)
	asked = slices.Compact(asked)
	if !verify {
		for _, p := range asked {
			if p.index < 0 || int(p.index) >= m.topics.Partitions(p.topic) {
				m.reply(req, m.unknownPartitions(r))
				return
			}
		}
	}
	x, code := m.find(id, producer)
	switch {
	case code != kafka.ErrNone:
		m.reply(req, Refuse(r, code))
	case x.state.ending() && r.Version >= 4: // do not hold it: other requests wait for the requesting broker's connection
		m.reply(req, Refuse(r, kafka.ErrConcurrentTransactions))
	case x.state.ending():
		m.hold(x, req)
	case verify:
		m.replyCommitted(req, addResponse(r, func(p partition) kafka.ErrorCode {
			if x.state == Ongoing && x.has([]partition{p}) {
				return kafka.ErrNone
			}
			return kafka.ErrTransactionAbortable
		}))
	default:
		if code := m.add(x, asked); code != kafka.ErrNone {
			m.reply(req, Refuse(r, code))
			return
		}
		m.replyCommitted(req, Refuse(r, kafka.ErrNone))
	}
}

// handleAddOffsets handles AddOffsetsToTxn (key 25), versions 0 to 4. It adds the partition that
// stores a group's offsets to the transaction.
func (m *Machine) handleAddOffsets(req *coord.Request, r *kmsg.AddOffsetsToTxnRequest) {
	x, code := m.find(r.TransactionalID, coord.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch})
	n := m.topics.Partitions(kafka.OffsetsTopicName)
	switch {
	case code != kafka.ErrNone:
	case x.state.ending():
		m.hold(x, req)
		return
	case n == 0:
		code = kafka.ErrCoordinatorNotAvailable
	default:
		code = m.add(x, []partition{{kafka.OffsetsTopicName, m.topics.Keeps(kafka.OffsetsTopicName, r.Group)}})
	}
	if code != kafka.ErrNone {
		m.reply(req, Refuse(r, code))
		return
	}
	m.replyCommitted(req, kmsg.NewPtrAddOffsetsToTxnResponse())
}

// find returns the transaction of a producer, or the error with which the producer is rejected.
func (m *Machine) find(id string, p coord.Producer) (*transaction, kafka.ErrorCode) {
	x := m.txns[id]
	switch {
	case id == "":
		return nil, kafka.ErrInvalidRequest
	case m.precedesRestore(p.ID):
		return nil, kafka.ErrProducerFenced
	case x != nil && x.isNextProducer(p.ID, p.Epoch):
		return x, kafka.ErrNone
	case x == nil || x.producerID != p.ID:
		return nil, kafka.ErrInvalidProducerIDMapping
	case x.epoch != p.Epoch:
		return nil, kafka.ErrProducerFenced
	}
	return x, kafka.ErrNone
}

// add adds partitions to the transaction. The first partition starts the transaction.
func (m *Machine) add(x *transaction, list []partition) kafka.ErrorCode {
	if x.state == Ongoing && x.has(list) {
		return kafka.ErrNone
	}
	all := slices.Concat(x.partitions, list)
	slices.SortFunc(all, comparePartitions)
	all = slices.Compact(all)
	before := x.partitions
	x.partitions = all
	fits := len(all) <= partitionsMax && coord.Fits(append(slices.Clip(m.out.Records), recordOf(x)), max(m.maxMessageBytes, coord.BatchBytesMin), m.cfg.Compression)
	if !fits {
		x.partitions = before
		return kafka.ErrMessageTooLarge
	}
	if x.state != Ongoing {
		x.lastEpoch = none // a producer that uses the epoch has evidently received it
		x.startMs = m.now.Wall
		x.timeoutAt = m.now.Mono.Add(millis(int64(x.timeout)))
	}
	m.become(x, Ongoing)
	m.schedule(x)
	return kafka.ErrNone
}

// addResponse builds a response with an error code for each partition.
func addResponse(r *kmsg.AddPartitionsToTxnRequest, codeOf func(partition) kafka.ErrorCode) *kmsg.AddPartitionsToTxnResponse {
	resp := kmsg.NewPtrAddPartitionsToTxnResponse()
	resp.Version = r.Version
	for i := range r.Transactions {
		t := &r.Transactions[i]
		out := kmsg.NewAddPartitionsToTxnResponseTransaction()
		out.TransactionalID = t.TransactionalID
		for j := range t.Topics {
			topic := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
			topic.Topic = t.Topics[j].Topic
			for _, p := range t.Topics[j].Partitions {
				one := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
				one.Partition, one.ErrorCode = p, int16(codeOf(partition{topic.Topic, p}))
				topic.Partitions = append(topic.Partitions, one)
			}
			out.Topics = append(out.Topics, topic)
		}
		resp.Transactions = append(resp.Transactions, out)
	}
	for j := range r.Topics {
		topic := kmsg.NewAddPartitionsToTxnResponseTopic()
		topic.Topic = r.Topics[j].Topic
		for _, p := range r.Topics[j].Partitions {
			one := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
			one.Partition, one.ErrorCode = p, int16(codeOf(partition{topic.Topic, p}))
			topic.Partitions = append(topic.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// unknownPartitions builds a response that reports the unknown partitions and marks the others as
// not attempted.
func (m *Machine) unknownPartitions(r *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	return addResponse(r, func(p partition) kafka.ErrorCode {
		if p.index < 0 || int(p.index) >= m.topics.Partitions(p.topic) {
			return kafka.ErrUnknownTopicOrPartition
		}
		return kafka.ErrOperationNotAttempted
	})
}
