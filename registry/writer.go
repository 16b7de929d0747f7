package registry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
	"github.com/moldau/moldau/registry/internal/store"
)

const (
	// transactionTimeout is the time after which the cluster aborts the transaction of a failed
	// writer.
	transactionTimeout = 10 * time.Second
	// batchBytesMax is the maximum size of one write. The topic's configuration limits the size of
	// a record.
	batchBytesMax = 64 << 20
)

// writer writes to the schemas topic. If the cluster supports transactions, the records of a change
// are written atomically.
type writer struct {
	journal       *journal
	client        *kgo.Client
	transactional bool
}

// openWriter creates a writer. With a transactional ID, it fences the previous writer. If the
// cluster does not support transactions or denies the ID, no writer is fenced, and the first of two
// conflicting records wins.
func (j *journal) openWriter(ctx context.Context, id string, timeout time.Duration) (*writer, error) {
	common := []kgo.Opt{
		kgo.RecordDeliveryTimeout(timeout), kgo.RetryTimeout(timeout), kgo.ProducerBatchMaxBytes(batchBytesMax), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerLinger(0),
	}
	if id != "" {
		client, err := j.host.Client(append(common, kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout))...)
		if err != nil {
			return nil, err
		}
		fences, err := statetopic.Fence(ctx, client, j.host.Clock, timeout)
		if fences {
			return &writer{j, client, true}, nil
		}
		j.host.CloseClient(client)
		if err != nil { // a failed change can be retried, but an unfenced write cannot be undone
			return nil, fmt.Errorf("initialize the transactional ID %s, which fences other instances: %w", id, err)
		}
		j.host.Logger.Warn("the transactional ID is not available; writes of other instances are not fenced", "id", id)
	}
	client, err := j.host.Client(append(common, kgo.AllowIdempotentProduceCancellation())...)
	return &writer{journal: j, client: client}, err
}

func (w *writer) close() { w.journal.host.CloseClient(w.client) }

// write writes records and returns the offset after the last one. After an error other than
// errTooLarge, it is unknown which records were written.
func (w *writer) write(ctx context.Context, records ...store.Record) (end int64, err error) {
	var out []*kgo.Record
	now := time.UnixMilli(w.journal.host.Clock.Wall())
	for _, r := range records {
		out = append(out, &kgo.Record{Topic: w.journal.topic, Key: r.Key, Value: r.Value, Timestamp: now})
	}
	if w.transactional {
		if err := w.client.BeginTransaction(); err != nil {
			return 0, err
		}
	}
	err = w.client.ProduceSync(ctx, out...).FirstErr()
	if w.transactional {
		err = errors.Join(err, w.client.EndTransaction(ctx, kgo.TransactionEndTry(err == nil)))
	}
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		return 0, errTooLarge
	}
	if err != nil {
		return 0, fmt.Errorf("write to %s: %w", w.journal.topic, err)
	}
	return out[len(out)-1].Offset + 1, nil
}

// errTooLarge reports that a record exceeds the topic's size limit. Nothing was written.
var errTooLarge = errors.New("the schema exceeds the topic's max.message.bytes")
