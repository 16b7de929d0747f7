package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// ErrAbortPending matches the error for an abort that did not complete in time.
	ErrAbortPending = errors.New("the transaction has not been aborted yet")
	// ErrNotHanging matches the error for an attempt to abort a transaction by
	// its offset when the transaction is not hanging.
	ErrNotHanging = errors.New("the transaction is not hanging")
)

// TransactionStates returns Kafka's names for the states of a transactional ID.
func TransactionStates() []string {
	return []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "PrepareEpochFence", "Dead"}
}

// TransactionSummary is an entry in the list of transactional IDs.
type TransactionSummary struct {
	TransactionalID string `json:"transactionalId"`
	Coordinator     int32  `json:"coordinator"`
	ProducerID      int64  `json:"producerId"`
	State           string `json:"state"`
}

// Transaction describes a transactional ID and its most recent transaction.
type Transaction struct {
	TransactionalID string             `json:"transactionalId"`
	Coordinator     int32              `json:"coordinator"`
	State           string             `json:"state"`
	ProducerID      int64              `json:"producerId"`
	ProducerEpoch   int16              `json:"producerEpoch"`
	TimeoutMs       int32              `json:"timeoutMs"`
	StartMs         *int64             `json:"startMs"` // nil before the first transaction
	Partitions      map[string][]int32 `json:"partitions"`
}

// ListTransactions returns the transactional IDs that are in one of the given
// states, or all of them if no state is given. The result is sorted.
func (c *Client) ListTransactions(ctx context.Context, states ...string) ([]TransactionSummary, error) {
	listed, err := c.adm.ListTransactions(ctx, nil, states)
	if err != nil {
		return nil, RequestError(err, "")
	}
	txns := []TransactionSummary{}
	for _, t := range listed.Sorted() {
		txns = append(txns, TransactionSummary{t.TxnID, t.Coordinator, t.ProducerID, t.State})
	}
	return txns, nil
}

// DescribeTransactions describes transactional IDs. The result is sorted. The
// error may be a *PartialError.
func (c *Client) DescribeTransactions(ctx context.Context, ids ...string) ([]Transaction, error) {
	described, err := c.adm.DescribeTransactions(ctx, ids...)
	if err != nil {
		return nil, RequestError(err, "")
	}
	var failed PartialError
	txns := []Transaction{}
	for _, t := range described.Sorted() {
		if t.Err != nil {
			failed.Add("transactional id "+t.TxnID, t.Err, "")
			continue
		}
		txn := Transaction{
			TransactionalID: t.TxnID, Coordinator: t.Coordinator, State: t.State, ProducerID: t.ProducerID,
			ProducerEpoch: t.ProducerEpoch, TimeoutMs: t.TimeoutMillis, Partitions: map[string][]int32{},
		}
		if t.StartTimestamp >= 0 {
			txn.StartMs = &t.StartTimestamp
		}
		for _, topic := range t.Topics.Sorted() {
			txn.Partitions[topic.Topic] = topic.Partitions
		}
		txns = append(txns, txn)
	}
	return txns, failed.Err()
}

// AbortTransaction fences the producer of a transactional ID by bumping its
// epoch, which aborts the open transaction. The producer may have committed just
// before it was fenced. The protocol does not reveal whether that happened.
func (c *Client) AbortTransaction(ctx context.Context, id string) error {
	described, err := c.adm.DescribeTransactions(ctx, id)
	if err == nil {
		err = described[id].Err
	}
	if err != nil {
		return RequestError(err, "")
	}
	if state := described[id].State; state != "Ongoing" && state != "PrepareAbort" {
		return fmt.Errorf("the transactional id %q has no open transaction: its state is %s", id, state)
	}
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &id, 1 // any timeout works, because no transaction is started
	req.ProducerID, req.ProducerEpoch = -1, -1
	// The coordinator returns CONCURRENT_TRANSACTIONS while it aborts the
	// transaction. The producer is not fenced until the request succeeds.
	err = Retry(ctx, func() error {
		resp, err := req.RequestWith(ctx, c.raw)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		return err
	})
	if errors.Is(err, kerr.ConcurrentTransactions) {
		return detailf(ErrAbortPending, "the transaction of %s has not completed, and its producer is not fenced yet", id)
	}
	return RequestError(err, "")
}

// AbortHanging writes an abort marker for the hanging transaction that starts at
// the given offset. It first verifies that no coordinator knows the transaction.
// Otherwise the marker would break atomicity, because the transaction's other
// records could still be committed.
func (c *Client) AbortHanging(ctx context.Context, topic string, partition int32, start int64) error {
	hanging, err := c.FindHanging(ctx, time.Now(), topic)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(hanging, func(h HangingTransaction) bool { return h.Partition == partition && h.StartOffset == start }) {
		return detailf(ErrNotHanging, "no hanging transaction starts at offset %d of %s-%d", start, topic, partition)
	}
	described, err := c.adm.DescribeProducers(ctx, kadm.TopicsSet{topic: {partition: {}}})
	if err != nil {
		return RequestError(err, "")
	}
	p := described[topic].Partitions[partition]
	if p.Err != nil {
		return RequestError(p.Err, p.ErrMessage)
	}
	for _, producer := range p.ActiveProducers {
		if producer.CurrentTxnStartOffset != start {
			continue
		}
		written, err := c.adm.WriteTxnMarkers(ctx, kadm.TxnMarkers{
			ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0),
			Topics: kadm.TopicsSet{topic: {partition: {}}},
		})
		if err == nil {
			err = written[producer.ProducerID].Topics[topic].Partitions[partition].Err
		}
		return RequestError(err, "")
	}
	return fmt.Errorf("no open transaction starts at offset %d of %s-%d", start, topic, partition)
}

// HangingTransaction is a transaction that is open in a partition but unknown to
// every coordinator. It holds back the last stable offset until it is aborted.
type HangingTransaction struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	StartOffset int64  `json:"startOffset"`
	ProducerID  int64  `json:"producerId"`
	Epoch       int16  `json:"producerEpoch"`
	LastMs      int64  `json:"lastTimestampMs"`
}

// FindHanging returns the hanging transactions whose last write is no later than
// before. It searches the given topics, or all topics if none is given. It fails
// unless every transaction coordinator responds.
func (c *Client) FindHanging(ctx context.Context, before time.Time, topics ...string) ([]HangingTransaction, error) {
	found, err := c.openTransactions(ctx, before.UnixMilli(), topics)
	if err == nil && len(found) > 0 {
		found, err = c.unknownToCoordinators(ctx, found)
	}
	if err != nil {
		return nil, RequestError(err, "")
	}
	slices.SortFunc(found, func(a, b HangingTransaction) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.StartOffset, b.StartOffset))
	})
	return found, nil
}

// openTransactions returns the transactions that partition leaders report as open.
func (c *Client) openTransactions(ctx context.Context, beforeMs int64, topics []string) ([]HangingTransaction, error) {
	listed, err := c.adm.ListTopicsWithInternal(ctx, topics...)
	if err == nil {
		err = listed.Error()
	}
	if err != nil {
		return nil, err
	}
	described, err := c.adm.DescribeProducers(ctx, listed.TopicsSet())
	if err != nil {
		return nil, err
	}
	open := []HangingTransaction{}
	described.EachProducer(func(p kadm.DescribedProducer) {
		if p.CurrentTxnStartOffset >= 0 && p.LastTimestamp <= beforeMs {
			open = append(open, HangingTransaction{p.Topic, p.Partition, p.CurrentTxnStartOffset, p.ProducerID, p.ProducerEpoch, p.LastTimestamp})
		}
	})
	return open, nil
}

// unknownToCoordinators removes the transactions that a coordinator knows from open.
func (c *Client) unknownToCoordinators(ctx context.Context, open []HangingTransaction) ([]HangingTransaction, error) {
	coordinators, err := c.TransactionCoordinators(ctx)
	if err != nil {
		return nil, err
	}
	var producers []int64
	for _, h := range open {
		producers = append(producers, h.ProducerID)
	}
	listed, err := c.adm.ListTransactions(ctx, producers, nil)
	if err != nil {
		return nil, err
	}
	known := make(map[HangingTransaction]bool)
	if ids := listed.TransactionalIDs(); len(ids) > 0 {
		txns, err := c.adm.DescribeTransactions(ctx, ids...)
		for _, t := range txns {
			err = errors.Join(err, t.Err)
			t.Topics.Each(func(topic string, partition int32) {
				known[HangingTransaction{Topic: topic, Partition: partition, ProducerID: t.ProducerID}] = true
			})
		}
		if err != nil {
			return nil, err
		}
	}
	open = slices.DeleteFunc(open, func(h HangingTransaction) bool {
		return known[HangingTransaction{Topic: h.Topic, Partition: h.Partition, ProducerID: h.ProducerID}]
	})
	if len(open) == 0 {
		return open, nil
	}
	return open, c.CheckCoordinators(ctx, coordinators)
}
