package ledger

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	transactionPause = 10 * time.Millisecond
	// transactionTimeout exceeds the timeout of a check, so that the coordinator does not hide a hanging transaction.
	transactionTimeout = 2 * timeout
	// abortOdds makes the producer abort one in this many transactions.
	abortOdds = 4
)

func transactionalTopics() []topic {
	return slices.DeleteFunc(topics(), func(t topic) bool { return t.activity != Transactions })
}

// transact runs the transactions of one producer. Its group has the same name as its transactional ID.
func (l *Ledger) transact(id string) {
	var client *kgo.Client
	number := int64(0)
	l.repeat(Transactions, transactionPause, func() {
		if client == nil {
			client = l.newTransactionalClient(id)
		}
		number++
		t := &transaction{outcome: aborted, group: id, offset: number}
		err := l.runTransaction(client, t)
		l.locked(func() { l.book.transactions = append(l.book.transactions, t) })
		if err != nil || t.outcome == committed {
			l.count(Transactions, err)
		}
		if err != nil {
			client.Close()
			client = l.newTransactionalClient(id)
		}
	})
	if client != nil {
		client.Close()
	}
}

// newTransactionalClient returns after the coordinator has ended the previous transaction, or the ledger was closed.
func (l *Ledger) newTransactionalClient(id string) (client *kgo.Client) {
	_ = wait.Until(l.ctx, func() error { // it fails only when the ledger is closed
		if client != nil {
			client.Close()
		}
		client = l.newClient(kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout))
		_, _, err := client.ProducerID(l.ctx)
		return err
	})
	return client
}

// runTransaction fills in the records and the outcome of t.
func (l *Ledger) runTransaction(client *kgo.Client, t *transaction) error {
	err := client.BeginTransaction()
	if err != nil {
		return err
	}
	err = l.produceInTransaction(client, t)
	if err != nil {
		return err
	}
	err = l.commitInTransaction(client, t)
	if err != nil {
		return err
	}
	if rand.N(abortOdds) == 0 {
		return client.EndTransaction(l.ctx, kgo.TryAbort)
	}
	t.outcome = undecided
	err = client.EndTransaction(l.ctx, kgo.TryCommit)
	if err == nil {
		t.outcome = committed
	}
	return err
}

func (l *Ledger) produceInTransaction(client *kgo.Client, t *transaction) error {
	var records []*kgo.Record
	for _, topic := range slices.Repeat(transactionalTopics(), 1+rand.N(3)) {
		id := l.nextID()
		t.records = append(t.records, id)
		records = append(records, topic.record(rand.N(topic.partitions), id))
	}
	// After its context ends, a client can hold the records until it is closed, which the caller does.
	done := make(chan kgo.ProduceResults, 1)
	go func() { done <- client.ProduceSync(l.ctx, records...) }()
	var results kgo.ProduceResults
	select {
	case results = <-done:
	case <-l.ctx.Done():
		return l.ctx.Err()
	}
	for _, result := range results {
		l.produced(result.Record, result.Err)
	}
	return results.FirstErr()
}

// commitInTransaction sends no AddOffsetsToTxn request, because version 5 of TxnOffsetCommit adds the group (KIP-890).
func (l *Ledger) commitInTransaction(client *kgo.Client, t *transaction) error {
	producerID, epoch, err := client.ProducerID(l.ctx)
	if err != nil {
		return err
	}
	partition := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	partition.Offset = t.offset
	request := kmsg.NewPtrTxnOffsetCommitRequest()
	request.TransactionalID = t.group
	request.Group = t.group
	request.ProducerID = producerID
	request.ProducerEpoch = epoch
	request.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: offsetsTopic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{partition}}}
	response, err := request.RequestWith(l.ctx, client)
	if err != nil {
		return err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return errors.New("the TxnOffsetCommit response does not have one partition")
	}
	return kerr.ErrorForCode(response.Topics[0].Partitions[0].ErrorCode)
}
