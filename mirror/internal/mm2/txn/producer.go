// Package txn is a transactional producer for complete record batches. Kafka clients accept only
// single records, and would decompress and compress every batch.
//
// Any error of a method ends the Producer. The caller then calls Start again, which aborts or
// completes the open transaction, and reads from the cluster what was committed. EndTxn is never
// repeated after a lost response, because a delayed copy of the request could end the next transaction.
package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/mirror/internal/mm2/link"
	"github.com/moldau/moldau/mirror/internal/mm2/state"
)

const (
	// retryTimeout limits the retries of one step.
	retryTimeout = 15 * time.Second
	backoffMin   = 5 * time.Millisecond
	backoffMax   = 500 * time.Millisecond
)

// Producer is one epoch of a transactional ID. One goroutine owns it.
type Producer struct {
	client      *link.Client
	name        string
	coordinator int32
	id          int64
	epoch       int16
	sequences   map[state.Partition]int32 // has the partitions that have accepted a batch
	added       map[state.Partition]bool  // the partitions of the open transaction
}

// Start fences the previous producer with the transactional ID and ends its transaction.
func Start(ctx context.Context, client *link.Client, name string, timeout time.Duration) (*Producer, error) {
	p := &Producer{client: client, name: name, sequences: map[state.Partition]int32{}, added: map[state.Partition]bool{}}
	err := p.retry(ctx, kerr.IsRetriable, func() error {
		found := client.Admin.FindTxnCoordinators(ctx, name)[name]
		if p.coordinator = found.NodeID; found.Err != nil {
			return found.Err
		}
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = &name, int32(timeout.Milliseconds())
		resp, err := req.RequestWith(ctx, client.Broker(int(p.coordinator)))
		if err != nil {
			return err
		}
		p.id, p.epoch = resp.ProducerID, resp.ProducerEpoch
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err != nil {
		return nil, fmt.Errorf("cannot initialize the transactional ID %s in cluster %s: %w", name, client.Alias, err)
	}
	return p, nil
}

// retry repeats a step while the coordinator is busy or the error is transient. transient may be nil.
func (p *Producer) retry(ctx context.Context, transient func(error) bool, step func() error) error {
	clock := p.client.Clock
	deadline := clock.Mono().Add(retryTimeout)
	delays := retry.Between(backoffMin, backoffMax)
	for backoff := delays.Next(0); ; backoff = delays.Next(backoff) {
		err := step()
		again := errors.Is(err, kerr.ConcurrentTransactions) || err != nil && transient != nil && transient(err)
		if !again || clock.Mono() > deadline || !clock.Sleep(backoff, ctx.Done()) {
			return err
		}
	}
}

// add adds the partitions of the writes to the transaction. It rejects the writes that the
// coordinator denies.
func (p *Producer) add(ctx context.Context, writes []*Write) error {
	err := p.retry(ctx, func(err error) bool { return errors.Is(err, kerr.OperationNotAttempted) }, func() error {
		missing := slices.DeleteFunc(slices.Clone(writes), func(w *Write) bool { return w.done() || p.added[w.Partition] })
		if len(missing) == 0 {
			return nil
		}
		slices.SortFunc(missing, func(a, b *Write) int { return a.Compare(b.Partition) })
		req := kmsg.NewPtrAddPartitionsToTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch = p.name, p.id, p.epoch
		byPartition := map[state.Partition]*Write{}
		for i, w := range missing {
			if i == 0 || missing[i-1].Topic != w.Topic {
				req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{Topic: w.Topic})
			}
			t := &req.Topics[len(req.Topics)-1]
			t.Partitions, byPartition[w.Partition] = append(t.Partitions, w.Index), w
		}
		resp, err := req.RequestWith(ctx, p.client.Broker(int(p.coordinator)))
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, one := range t.Partitions {
				at := state.Partition{Topic: t.Topic, Index: one.Partition}
				switch cause := kerr.ErrorForCode(one.ErrorCode); {
				case cause == nil:
					p.added[at] = true
				case byPartition[at] != nil && (cause == kerr.TopicAuthorizationFailed || cause == kerr.UnknownTopicOrPartition):
					byPartition[at].Rejected = cause
				default:
					err = cause
				}
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("cannot add partitions to the transaction in cluster %s: %w", p.client.Alias, err)
	}
	return nil
}

// End commits or aborts the open transaction, if there is one.
func (p *Producer) End(ctx context.Context, commit bool) error {
	if len(p.added) == 0 {
		return nil
	}
	clear(p.added)
	err := p.retry(ctx, nil, func() error {
		req := kmsg.NewPtrEndTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = p.name, p.id, p.epoch, commit
		resp, err := req.RequestWith(ctx, p.client.Broker(int(p.coordinator)))
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err != nil {
		return fmt.Errorf("cannot end the transaction in cluster %s: %w", p.client.Alias, err)
	}
	return nil
}
