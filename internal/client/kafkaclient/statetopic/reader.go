package statetopic

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/replication"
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
	// Configs holds the properties of a new topic, in addition to cleanup.policy=compact.
	Configs map[string]string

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
	// Health, if set, is unready while the topic does not exist.
	Health Health
	// Reloading is set if the service runs again after [ErrReplaced]. Prepare then never creates the
	// topic. It waits until the topic exists and is not a read-only mirror topic.
	Reloading bool
	// ReadsMirror makes Prepare accept a read-only mirror topic although Reloading is set.
	ReadsMirror bool
	// Rest is how long the reader pauses at the end of the topic, so that frequent writes share a fetch. The state
	// can lag by twice that time. Await, Barrier and CatchUp end the pause.
	Rest time.Duration
}

// Reader follows a state topic. Except for Prepare and Run, its methods may be called concurrently.
type Reader struct {
	cfg        Config
	client     *kgo.Client
	partitions int32           // set by Prepare
	id         [16]byte        // set by Prepare; zero if the cluster has no topic IDs
	passes     map[int32]*pass // used only by Run, and only with a Rebuilder
	rejections streak          // of the topic ID; used only by Run
	undeclared error           // set by Prepare; the reason why the cluster does not know that the topic holds state

	valid context.Context // canceled by fail, with a cause that wraps ErrReplaced
	fail  context.CancelCauseFunc

	mu        sync.Mutex
	positions map[int32]*position
	waiters   int                // the callers that wait for records
	endRest   context.CancelFunc // ends the latest rest; nil before the first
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
	// Control records are kept because a transaction marker is often the last offset of a partition. With a
	// reset offset, the client reports each loss of records that it has read as an ErrDataLoss.
	client, err := cfg.NewClient(consume, kgo.ConsumeStartOffset(start), kgo.ConsumeResetOffset(start),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.KeepRetryableFetchErrors(),
		fetchlimit.Essential())
	if err != nil {
		return nil, err
	}
	r := &Reader{cfg: cfg, client: client, passes: map[int32]*pass{}, positions: map[int32]*position{}}
	r.valid, r.fail = context.WithCancelCause(context.Background())
	return r, nil
}

// Run reads the topic until ctx is canceled, and then returns nil. It retries errors,
// and waits for a deleted topic to return. It fails only with [ErrReplaced].
func (r *Reader) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var declaring sync.WaitGroup
	defer declaring.Wait()
	defer cancel()
	defer context.AfterFunc(r.valid, cancel)()
	declaring.Go(func() { r.declareLater(ctx) })
	if r.cfg.Replicas == 0 {
		defer replication.Start(ctx, replication.Config{
			Client: r.client, Clock: r.cfg.Clock, Logger: r.cfg.Logger, Topics: []string{r.cfg.Topic}, Factor: r.cfg.ReplicasMax,
		})()
	}
	for ctx.Err() == nil && r.valid.Err() == nil {
		fetches := r.client.PollFetches(ctx)
		r.handleErrors(ctx, fetches)
		fetches.EachPartition(r.read)
		r.rest(ctx, fetches)
	}
	return context.Cause(r.valid)
}

// read applies one batch of records.
func (r *Reader) read(batch kgo.FetchTopicPartition) {
	if len(batch.Records) == 0 || r.valid.Err() != nil {
		return
	}
	r.rejections = streak{}
	next, _ := r.Position(batch.Partition)
	if r.cfg.Rebuilder == nil && next > 0 && next < batch.LogStartOffset {
		r.invalidate(fmt.Errorf("the offsets %d to %d were deleted before they were read", next, batch.LogStartOffset-1))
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
