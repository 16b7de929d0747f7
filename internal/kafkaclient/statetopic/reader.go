package statetopic

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/kafkaclient/replication"
)

// retryBackoff is the delay before a failed request is retried.
const retryBackoff = 100 * time.Millisecond

// Config configures a Reader. Topic, NewClient, Clock, Logger and Apply are required.
// [Reader.Run] makes all calls to Apply, Aborted and the Rebuilder, one at a time.
type Config struct {
	Topic string
	// Partitions is the partition count with which Prepare creates the topic, or -1
	// for the broker's default. Zero means that the state depends on the order of all
	// records: the topic is created with one partition, and Prepare rejects an existing
	// topic that has more.
	Partitions int32
	// Replicas is the replication factor with which Prepare creates the topic. Zero
	// means ReplicasMax, or the number of brokers if there are fewer; Run then raises
	// the replication factor as brokers join.
	Replicas int16
	// ReplicasMax applies if Replicas is zero. Its default is three.
	ReplicasMax int

	// NewClient creates a Kafka client with the given options. The caller closes the client.
	NewClient func(opts ...kgo.Opt) (*kgo.Client, error)
	Clock     clock.Clock
	Logger    *slog.Logger

	// Apply receives each committed record. A nil value is a tombstone.
	Apply func(*kgo.Record)
	// Aborted, if set, is called at the end of each aborted transaction.
	Aborted func(partition int32)
	// Rebuilder, if set, makes the reader start over when compaction may have overtaken it.
	Rebuilder Rebuilder
	// ResumeAfterTruncation selects what happens if the reader's position no longer
	// exists because the topic was truncated or recreated. By default Run fails,
	// because the state may be wrong. If it is true, Run continues at the first offset.
	ResumeAfterTruncation bool
}

// Reader follows a state topic. Except for Prepare and Run, its methods may be called concurrently.
type Reader struct {
	cfg        Config
	client     *kgo.Client
	partitions int32           // set by Prepare
	passes     map[int32]*pass // used only by Run, and only with a Rebuilder

	mu        sync.Mutex
	positions map[int32]*position
}

// position is the progress of a Reader in one partition.
type position struct {
	next       int64         // the visible state includes all records before this offset
	expected   int64         // the offset after the last write passed to Expect
	rebuilding bool          // a pass has started and is not published yet
	progress   chan struct{} // closed and replaced after each batch
}

// New returns a Reader. It does not wait for the cluster.
func New(cfg Config) (*Reader, error) {
	cfg.ReplicasMax = cmp.Or(cfg.ReplicasMax, replication.DefaultFactor)
	start := kgo.NewOffset().AtStart()
	consume := kgo.ConsumeTopics(cfg.Topic)
	if cfg.Partitions == 0 {
		consume = kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{cfg.Topic: {0: start}})
	}
	reset := kgo.NoResetOffset()
	if cfg.ResumeAfterTruncation {
		reset = start
	}
	// Control records are kept because a transaction marker is often the last offset of a partition.
	client, err := cfg.NewClient(consume, kgo.ConsumeStartOffset(start), kgo.ConsumeResetOffset(reset),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		return nil, err
	}
	return &Reader{cfg: cfg, client: client, passes: map[int32]*pass{}, positions: map[int32]*position{}}, nil
}

// Run reads the topic until ctx is canceled, and then returns nil. It retries
// errors, except that it fails if the topic was truncated or recreated; see
// [Config.ResumeAfterTruncation].
func (r *Reader) Run(ctx context.Context) (fatal error) {
	if r.cfg.Replicas == 0 {
		defer replication.Start(ctx, replication.Config{
			Client: r.client, Clock: r.cfg.Clock, Logger: r.cfg.Logger, Topics: []string{r.cfg.Topic}, Factor: r.cfg.ReplicasMax,
		})()
	}
	for ctx.Err() == nil && fatal == nil {
		fetches := r.client.PollFetches(ctx)
		fetches.EachPartition(r.read)
		fetches.EachError(func(_ string, _ int32, err error) {
			switch {
			case ctx.Err() != nil:
			case errors.Is(err, kerr.OffsetOutOfRange) && !r.cfg.ResumeAfterTruncation:
				fatal = fmt.Errorf("topic %s was truncated or recreated while it was being read: %w", r.cfg.Topic, err)
			default:
				r.cfg.Logger.Warn("cannot read the topic", "topic", r.cfg.Topic, "error", err)
				r.cfg.Clock.Sleep(retryBackoff, ctx.Done())
			}
		})
	}
	return fatal
}

// read applies one batch of records.
func (r *Reader) read(batch kgo.FetchTopicPartition) {
	if len(batch.Records) == 0 {
		return
	}
	visible := true
	if r.cfg.Rebuilder != nil {
		visible = r.readPass(batch)
	} else {
		for _, record := range batch.Records {
			r.apply(record)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.position(batch.Partition)
	if p.rebuilding = !visible; visible {
		p.advance(batch.Records[len(batch.Records)-1].Offset + 1)
	}
	p.notify()
}

func (r *Reader) apply(record *kgo.Record) {
	if !record.Attrs.IsControl() {
		r.cfg.Apply(record)
	} else if r.cfg.Aborted != nil && isAbort(record.Key) {
		r.cfg.Aborted(record.Partition)
	}
}

// isAbort reports whether key belongs to an abort marker. The key of a control
// record is a two-byte version and a two-byte type, and type 0 means abort.
func isAbort(key []byte) bool { return len(key) >= 4 && binary.BigEndian.Uint16(key[2:]) == 0 }

// Position returns the offset before which the visible state includes all records
// of a partition. The channel is closed when the reader has read more of that partition.
func (r *Reader) Position(partition int32) (next int64, progress <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.position(partition)
	return p.next, p.progress
}

// position returns the position in a partition. The caller holds mu.
func (r *Reader) position(partition int32) *position {
	p := r.positions[partition]
	if p == nil {
		p = &position{progress: make(chan struct{})}
		r.positions[partition] = p
	}
	return p
}

func (p *position) advance(next int64) {
	if p.next = next; next >= p.expected {
		p.expected = 0
	}
}

func (p *position) notify() {
	close(p.progress)
	p.progress = make(chan struct{})
}
