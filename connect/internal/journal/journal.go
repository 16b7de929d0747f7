// Package journal reads and writes one of Connect's compacted topics, which store configurations,
// offsets and statuses. It passes each record to a function in partition order, and callers can
// wait until all earlier records have been read.
//
// This package does not keep the state; its caller does. Package internal/client/kafkaclient/statetopic implements the
// reading.
package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/longlock"
	"github.com/moldau/moldau/internal/client/kafkaclient/statetopic"
)

// ErrFenced reports that a write had no effect because another process has claimed the topic. It
// also occurs when the cluster has expired the transactional ID, which happens after a week without
// writes.
var ErrFenced = errors.New("this process has been fenced and can no longer write to the topic")

const (
	// claimTimeout is how long Claim retries while the transactional ID is not available.
	claimTimeout = 15 * time.Second
	// transactionTimeout is the time after which the cluster aborts the transaction of a failed
	// writer. Until then, the transaction delays every Barrier.
	transactionTimeout = 10 * time.Second
	// deliveryTimeout is how long a write may take.
	deliveryTimeout = 30 * time.Second
)

// Config configures a Journal. All fields except Replicas, CloseClient, Health, Reloading, Replaced and Rest are
// required.
type Config struct {
	Topic      string
	Partitions int32
	Replicas   int16 // 0 means one replica per broker up to three, including brokers that join later
	Client     func(opts ...kgo.Opt) (*kgo.Client, error)
	// CloseClient closes a client that Client created. Only Claim needs it.
	CloseClient func(*kgo.Client)
	Clock       clock.Clock
	Logger      *slog.Logger
	// Health is unready while the topic does not exist.
	Health statetopic.Health
	// Reloading makes Open wait until the topic exists and is writable, instead of creating it.
	Reloading bool
	// Replaced, if set, is called when Run stops because the topic was recreated or truncated. The state
	// that Take has built is then wrong, and the caller must discard it and the Journal.
	Replaced func(error)
	// Rest is statetopic.Config.Rest.
	Rest time.Duration
	// Take receives each record and its offset, one record at a time. A nil value is a tombstone.
	Take func(key, value []byte, at int64)
}

// Journal reads and writes a compacted topic.
type Journal struct {
	Config
	reader *statetopic.Reader
	client *kgo.Client // the reader's client; it also writes without transactions

	writing    longlock.Lock
	claimed    *kgo.Client // the transactional client; nil if writes cannot be fenced
	unclaimed  bool        // the last Claim failed, so this process must not write
	committing bool        // a commit of the last transaction was attempted
}

// OffsetsRest is the Rest of the offsets topic. A capture writes to that topic before each batch, and a task that needs
// the latest offsets calls Barrier.
const OffsetsRest = 500 * time.Millisecond

// segmentBytes limits the uncompacted records that a starting worker reads from each partition.
const segmentBytes = "67108864"

// Open creates the topic if it does not exist, and sets its cleanup policy to compact.
func Open(ctx context.Context, c Config) (*Journal, error) {
	j := &Journal{Config: c}
	keys := &keyTracker{take: c.Take, partitions: map[int32]*partitionKeys{}}
	var err error
	j.reader, err = statetopic.New(statetopic.Config{
		Topic: c.Topic, Partitions: c.Partitions, Replicas: c.Replicas, Clock: c.Clock, Logger: c.Logger, Health: c.Health, Reloading: c.Reloading,
		NewClient: func(opts ...kgo.Opt) (_ *kgo.Client, err error) {
			j.client, err = c.Client(append(producerOpts(), opts...)...)
			return j.client, err
		},
		Apply: keys.apply, Rebuilder: keys, Rest: c.Rest, Configs: map[string]string{"segment.bytes": segmentBytes},
	})
	if err != nil {
		return nil, err
	}
	info, err := j.reader.Prepare(ctx)
	if errors.Is(err, statetopic.ErrCleanupPolicy) {
		c.Logger.Warn("retention may delete the stored state; make sure that the topic has cleanup.policy=compact", "topic", c.Topic, "error", err)
	} else if err != nil {
		return j, err
	}
	j.Partitions = info.Partitions
	return j, nil
}

func producerOpts() []kgo.Opt {
	return []kgo.Opt{kgo.ProducerLinger(0), kgo.RecordPartitioner(partitioner{}), kgo.RecordDeliveryTimeout(deliveryTimeout)}
}

// Claim makes this process the only writer. It fences all processes that claimed the topic earlier
// with the same transactional ID. If the cluster denies the ID or does not support transactions, the
// Journal logs a warning and writes without fencing. After any other error, Write returns ErrFenced
// until a Claim succeeds.
func (j *Journal) Claim(ctx context.Context, id string) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.release()
	j.unclaimed = true
	client, err := j.Client(append(producerOpts(), kgo.TransactionalID(id), kgo.TransactionTimeout(transactionTimeout), kgo.RetryTimeout(claimTimeout))...)
	if err != nil {
		return err
	}
	fenced, err := statetopic.Fence(ctx, client, j.Clock, claimTimeout)
	if fenced {
		j.claimed, j.unclaimed = client, false
		return nil
	}
	j.CloseClient(client)
	if err != nil {
		return fmt.Errorf("initialize the transactional ID %s, which fences the previous leader: %w", id, err)
	}
	j.unclaimed = false
	j.Logger.Warn("the transactional ID is not available; writes of a previous leader are not fenced", "topic", j.Topic, "id", id)
	return nil
}

// IsClaimed reports whether the last Claim has fenced the other writers.
func (j *Journal) IsClaimed() bool {
	j.writing.Lock()
	defer j.writing.Unlock()
	return j.claimed != nil
}

// release closes the transactional client. The caller holds writing.
func (j *Journal) release() {
	if j.claimed != nil {
		j.CloseClient(j.claimed)
		j.claimed, j.committing = nil, false
	}
}

// Run reads the topic until ctx is canceled or the topic is replaced.
func (j *Journal) Run(ctx context.Context) {
	err := j.reader.Run(ctx)
	if err != nil && j.Replaced != nil {
		j.Replaced(err)
	}
}

// CatchUp returns nil when Take has received all records that the topic currently holds,
// including all writes of this Journal. It does not wait for records that follow the start
// of an open transaction; see Settle. It fails if it makes no progress for 20 seconds.
//
// CatchUp trusts the end offsets of the partition leaders. Use Barrier before a decision that
// depends on the writes of other processes.
func (j *Journal) CatchUp(ctx context.Context) error { return j.reader.CatchUp(ctx, j.writeBarrier) }

// Settle returns when all transactions that are currently open have ended. An open transaction
// hides all later records of its partition, including records that other producers have committed.
func (j *Journal) Settle(ctx context.Context) error { return j.reader.AwaitTransactions(ctx) }

// Entry is a record to write. A nil value is a tombstone.
type Entry struct {
	Key   string
	Value []byte
}

// Write writes entries in order and returns when the cluster has acknowledged them.
func (j *Journal) Write(ctx context.Context, entries ...Entry) error {
	records := make([]*kgo.Record, len(entries))
	for i, e := range entries {
		records[i] = &kgo.Record{Topic: j.Topic, Key: []byte(e.Key), Value: e.Value}
	}
	j.writing.Lock()
	defer j.writing.Unlock()
	err := j.produce(ctx, records)
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) || errors.Is(err, kerr.InvalidProducerIDMapping) || errors.Is(err, kerr.InvalidTxnState) {
		err = ErrFenced
	}
	if err != nil {
		return fmt.Errorf("write to %s: %w", j.Topic, err)
	}
	written := statetopic.Offsets{}
	for _, r := range records {
		written[r.Partition] = max(written[r.Partition], r.Offset+1)
	}
	j.reader.Expect(written)
	return nil
}

// produce writes records. If the topic is claimed, it writes them atomically.
func (j *Journal) produce(ctx context.Context, records []*kgo.Record) error {
	if j.unclaimed {
		return ErrFenced
	}
	if j.claimed == nil {
		return j.client.ProduceSync(ctx, records...).FirstErr()
	}
	if err := j.endLast(ctx); err != nil {
		return err
	}
	if err := j.claimed.BeginTransaction(); err != nil {
		return err
	}
	if err := j.claimed.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return errors.Join(err, j.claimed.EndTransaction(ctx, kgo.TryAbort))
	}
	j.committing = true
	return j.claimed.EndTransaction(ctx, kgo.TryCommit)
}

// endLast ends the previous transaction, which is still open if its context was canceled during the
// commit or abort. A commit that may have reached the cluster can only be retried. If the cluster
// rejects the commit, the transaction is aborted.
func (j *Journal) endLast(ctx context.Context) error {
	var commitErr error
	if j.committing {
		commitErr = j.claimed.EndTransaction(ctx, kgo.TryCommit)
	}
	if err := j.claimed.EndTransaction(ctx, kgo.TryAbort); err != nil {
		return errors.Join(commitErr, err)
	}
	j.committing = false
	return nil
}
