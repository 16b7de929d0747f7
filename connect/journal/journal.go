// Package journal follows a compacted topic: each record goes to a function, in the order of
// its partition, and who asks can wait until all that was written before is read. Connect
// keeps its configurations, offsets and statuses in three of them.
//
// What it is NOT: it keeps no state. Who opens it does.
package journal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/longlock"
)

// ErrFenced is what a write gets once another process has claimed the topic, or the cluster has forgotten
// the claim, as it does when nothing was written for a week. Nothing of the write counts.
var ErrFenced = errors.New("this process has lost its claim to the topic")

const (
	// replicasMax is how many replicas a topic gets where there are as many brokers.
	replicasMax = 3
	// stallTime is how long nothing may come before the leaders are asked whether there is more.
	stallTime = 2 * time.Second
	// stallsMax is how often in a row they may leave that open before what came was all: longer
	// than a fetch to a broker that hangs.
	stallsMax = 10
	// retryPause is the wait before a request that failed is tried again.
	retryPause = 100 * time.Millisecond
	// claimTime is how long the cluster may take for a transactional id.
	claimTime = 15 * time.Second
)

// Which records count for the end of a partition, and which end it is, in the terms of the protocol.
const (
	readUncommitted int8  = 0
	readCommitted   int8  = 1
	firstOffset     int64 = -2
	endOffset       int64 = -1
)

// Config is a topic and how to reach it. All but Replicas are required.
type Config struct {
	Topic      string
	Partitions int32
	Replicas   int16 // 0: three, or as many as there are brokers
	Client     func(opts ...kgo.Opt) (*kgo.Client, error)
	// CloseClient closes one of those; only who claims needs it.
	CloseClient func(*kgo.Client)
	Clock       clock.Clock
	Logger      *slog.Logger
	// Take is given each record, one at a time. A nil value is a deletion.
	Take func(key, value []byte, at int64)
}

// Journal is a topic that is followed.
type Journal struct {
	Config
	client *kgo.Client

	writing    longlock.Lock
	claimed    *kgo.Client // writes in transactions; nil: nobody can fence this journal
	committing bool        // the last transaction was to be committed

	mu    sync.Mutex
	next  map[int32]int64 // one past the last offset that was taken
	own   map[int32]int64 // one past the last offset that was written here
	moved chan struct{}   // closed and made anew when next moves
}

// Open makes the topic if it is not there.
func Open(ctx context.Context, c Config) (*Journal, error) {
	j := &Journal{Config: c, next: map[int32]int64{}, own: map[int32]int64{}, moved: make(chan struct{})}
	var err error
	if j.client, err = c.Client(append(writer(),
		kgo.ConsumeTopics(c.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
	)...); err != nil {
		return nil, err
	}
	return j, j.prepare(ctx)
}

func writer() []kgo.Opt {
	return []kgo.Opt{kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)), kgo.RecordDeliveryTimeout(30 * time.Second)}
}

// Claim makes this process the only one that writes: what others write that have claimed the
// topic by the same transactional id before does not count from here on. Where the user may not use
// the id, or the cluster has no transactions, it writes as if it had not asked.
func (j *Journal) Claim(ctx context.Context, id string) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	j.release()
	client, err := j.Client(append(writer(), kgo.TransactionalID(id))...)
	if err != nil {
		return err
	}
	asked, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		j.Clock.Sleep(claimTime, asked.Done())
		cancel()
	}()
	if _, _, err = client.ProducerID(asked); err == nil {
		j.claimed = client
		return nil
	}
	j.CloseClient(client)
	if ctx.Err() == nil {
		j.Logger.Warn("the cluster gives no transactional id: what an old leader writes would count", "topic", j.Topic, "id", id, "error", err)
	}
	return ctx.Err()
}

// release gives up what was claimed. The caller holds writing.
func (j *Journal) release() {
	if j.claimed != nil {
		j.CloseClient(j.claimed)
		j.claimed, j.committing = nil, false
	}
}

func (j *Journal) prepare(ctx context.Context) error {
	ask := kmsg.NewPtrMetadataRequest()
	topic := kmsg.NewMetadataRequestTopic()
	topic.Topic = kmsg.StringPtr(j.Topic)
	ask.Topics = append(ask.Topics, topic)
	meta, err := ask.RequestWith(ctx, j.client)
	if err != nil {
		return err
	}
	if len(meta.Topics) == 1 && meta.Topics[0].ErrorCode == 0 {
		j.Partitions = int32(len(meta.Topics[0].Partitions))
		return nil
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.TimeoutMillis = 10_000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = j.Topic, j.Partitions, j.Replicas
	if t.ReplicationFactor == 0 {
		t.ReplicationFactor = int16(min(len(meta.Brokers), replicasMax))
	}
	compact := kmsg.NewCreateTopicsRequestTopicConfig()
	compact.Name, compact.Value = "cleanup.policy", kmsg.StringPtr("compact")
	t.Configs = append(t.Configs, compact)
	create.Topics = append(create.Topics, t)
	resp, err := create.RequestWith(ctx, j.client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return fmt.Errorf("create topic %s: %w", j.Topic, err)
		}
	}
	j.client.ForceMetadataRefresh()
	return nil
}

// Run reads until ctx ends.
func (j *Journal) Run(ctx context.Context) {
	for ctx.Err() == nil {
		fetches := j.client.PollFetches(ctx)
		fetches.EachRecord(j.take)
		fetches.EachError(func(_ string, _ int32, err error) {
			if ctx.Err() == nil {
				j.Logger.Warn("cannot read the topic", "topic", j.Topic, "error", err)
				j.Clock.Sleep(retryPause, ctx.Done())
			}
		})
	}
}

func (j *Journal) take(r *kgo.Record) {
	if !r.Attrs.IsControl() {
		j.Take(r.Key, r.Value, r.Offset)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.next[r.Partition] = r.Offset + 1
	close(j.moved)
	j.moved = make(chan struct{})
}

// behind reports whether something before the ends is not taken yet, or something that was written
// here: a transaction has ended for its producer before its records can be read.
func (j *Journal) behind(ends map[int32]int64) (bool, <-chan struct{}) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for p, end := range ends { //det:ok any of them
		if j.next[p] < max(end, j.own[p]) {
			return true, j.moved
		}
	}
	return false, nil
}

// CatchUp returns when all that the topic has now was taken. What lies behind the begin of an
// open transaction does not count: see Settle.
func (j *Journal) CatchUp(ctx context.Context) error {
	ends, err := j.offsets(ctx, endOffset, readCommitted)
	for kerr.IsRetriable(err) && j.Clock.Sleep(retryPause, ctx.Done()) { // a new topic has no leader yet
		ends, err = j.offsets(ctx, endOffset, readCommitted)
	}
	for stalls := 0; err == nil; err = ctx.Err() {
		behind, moved := j.behind(ends)
		if !behind {
			return nil
		}
		if !j.Clock.Sleep(stallTime, either(ctx, moved)) {
			stalls = 0
			continue
		}
		if stalls++; stalls == stallsMax {
			return nil
		}
		if err := j.pass(ctx, ends); err != nil && ctx.Err() == nil {
			j.Logger.Info("nothing comes, and whether there is more is not known", "topic", j.Topic, "error", err)
		}
	}
	return err
}

// Settle returns when the transactions have ended that are open now. Readers see nothing behind
// the begin of an open one, not even what others have committed there since.
func (j *Journal) Settle(ctx context.Context) error {
	var all map[int32]int64
	for {
		shown, err := j.offsets(ctx, endOffset, readCommitted)
		if err == nil && all == nil {
			all, err = j.offsets(ctx, endOffset, readUncommitted)
		}
		if err != nil && !kerr.IsRetriable(err) {
			return err
		}
		open := err != nil
		for p, end := range all { //det:ok any of them
			open = open || shown[p] < end
		}
		if !open {
			return nil
		}
		if !j.Clock.Sleep(retryPause, ctx.Done()) {
			return ctx.Err()
		}
	}
}

// either is closed when one of two is.
func either(ctx context.Context, moved <-chan struct{}) <-chan struct{} {
	both, cancel := context.WithCancel(ctx)
	go func() {
		select {
		case <-moved:
		case <-both.Done():
		}
		cancel()
	}()
	return both.Done()
}

// offsets are the first of each partition, or one past the last that a reader of that isolation sees.
func (j *Journal) offsets(ctx context.Context, which int64, isolation int8) (map[int32]int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = -1, isolation
	topic := kmsg.NewListOffsetsRequestTopic()
	topic.Topic = j.Topic
	for p := range j.Partitions {
		part := kmsg.NewListOffsetsRequestTopicPartition()
		part.Partition, part.Timestamp = p, which
		topic.Partitions = append(topic.Partitions, part)
	}
	req.Topics = append(req.Topics, topic)
	ends := map[int32]int64{}
	for _, shard := range j.client.RequestSharded(ctx, req) {
		if shard.Err != nil {
			return nil, fmt.Errorf("ask for the offsets of %s: %w", j.Topic, shard.Err)
		}
		for _, t := range shard.Resp.(*kmsg.ListOffsetsResponse).Topics {
			for _, p := range t.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return nil, fmt.Errorf("ask for the offsets of %s: %w", j.Topic, err)
				}
				ends[p.Partition] = p.Offset
			}
		}
	}
	return ends, nil
}

// Entry is a record to write; a nil value deletes.
type Entry struct {
	Key   string
	Value []byte
}

// Write writes entries in their order, and returns when they are stored.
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
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range records {
		j.own[r.Partition] = max(j.own[r.Partition], r.Offset+1)
	}
	return nil
}

// produce writes all or none, where the topic is claimed.
func (j *Journal) produce(ctx context.Context, records []*kgo.Record) error {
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

// endLast ends the last transaction, which is still open if its caller left while it ended. A
// commit that may have arrived can only be repeated; one that the cluster refuses is aborted.
func (j *Journal) endLast(ctx context.Context) error {
	var refused error
	if j.committing {
		refused = j.claimed.EndTransaction(ctx, kgo.TryCommit)
	}
	if err := j.claimed.EndTransaction(ctx, kgo.TryAbort); err != nil {
		return errors.Join(refused, err)
	}
	j.committing = false
	return nil
}
