package drill

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/sim/internal/world"
)

// The Ledger's topics. Each has the given number of partitions.
const (
	chainTopic = "drill-chain" // three replicas
	soloTopic  = "drill-solo"  // one replica
	tableTopic = "drill-table" // one replica, compacted, with tombstones that expire
	pairsTopic = "drill-pairs" // three replicas, transactional
	partitions = 3
)

const (
	tableKeys = 12
	// requestWait is the timeout of the clients' requests.
	requestWait = 3 * time.Second
	retryPause  = 100 * time.Millisecond
)

// write is a record of the chain, or a transaction. Its value is its index.
type write struct {
	sentMs, ackedMs int64 // ackedMs is 0 until it is acknowledged, or its commit is
	topic, key      string
	tombstone       bool
	aborted         bool
}

// Ledger writes a chain of records, each after the acknowledgement of the previous one, and a
// series of transactions with one record in each partition.
type Ledger struct {
	Seeds []string
	Rand  *rand.Rand
	// Pause is an additional pause after each write of the chain and each transaction.
	Pause time.Duration
	// Tiered makes the replicated topics tiered.
	Tiered bool

	mu           sync.Mutex
	chain, pairs []write
}

// Run is a world.Program.
func (l *Ledger) Run(ctx context.Context, on world.Seams) error {
	client, err := kgo.NewClient(l.options(on)...)
	if err != nil {
		return err
	}
	defer closeWith(ctx, client)()
	for !l.createTopics(ctx, kadm.NewClient(client)) {
		if !on.Clock.Sleep(retryPause, ctx.Done()) {
			return nil
		}
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	draw := rand.New(rand.NewPCG(l.Rand.Uint64(), 0))
	wg.Go(func() {
		for on.Clock.Sleep(retryPause, ctx.Done()) {
			l.transact(ctx, on, draw)
		}
	})
	return l.writeChain(ctx, on, client)
}

// closeWith closes a client when ctx is canceled, because only that fails the records that may have
// been written. It returns a function that closes the client and waits for that.
func closeWith(ctx context.Context, client *kgo.Client) func() {
	once := sync.OnceFunc(client.Close)
	stop := context.AfterFunc(ctx, once)
	return func() { stop(); once() }
}

func (l *Ledger) options(on world.Seams) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(l.Seeds...), kgo.Dialer(on.Net.Dial), kgo.WithContext(on.Life), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequestTimeoutOverhead(requestWait), kgo.ProduceRequestTimeout(requestWait), kgo.MetadataMinAge(retryPause), kgo.UnknownTopicRetries(-1),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
	}
}

func (l *Ledger) createTopics(ctx context.Context, admin *kadm.Client) bool {
	create := func(name string, replicas int16, more ...string) bool {
		configs := map[string]*string{"moldau.durability": new("sync"), "retention.ms": new("-1")}
		for i := 0; i < len(more); i += 2 {
			configs[more[i]] = &more[i+1]
		}
		_, err := admin.CreateTopic(ctx, partitions, replicas, configs, name)
		return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
	}
	var tier []string
	if l.Tiered {
		tier = []string{"remote.storage.enable", "true", "local.retention.bytes", "0", "internal.segment.bytes", "600"}
	}
	return create(chainTopic, 3, tier...) && create(soloTopic, 1) && create(pairsTopic, 3, tier...) &&
		create(tableTopic, 1, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "delete.retention.ms", "0", "internal.segment.bytes", "600")
}

// writeChain writes until a write fails, which the idempotent producer does only when it stops.
func (l *Ledger) writeChain(ctx context.Context, on world.Seams, client *kgo.Client) error {
	for ctx.Err() == nil {
		w := write{sentMs: on.Clock.Wall(), topic: [...]string{chainTopic, soloTopic, tableTopic}[l.Rand.IntN(3)]}
		r := &kgo.Record{Topic: w.topic, Partition: l.Rand.Int32N(partitions)}
		if w.topic == tableTopic {
			w.key, w.tombstone = strconv.Itoa(l.Rand.IntN(tableKeys)), l.Rand.IntN(3) == 0
			r.Partition, r.Key = 0, []byte(w.key)
		}
		n := l.add(&l.chain, w)
		if !w.tombstone {
			r.Value = []byte(strconv.Itoa(n))
		}
		if err := client.ProduceSync(ctx, r).FirstErr(); err != nil {
			return err
		}
		l.acknowledge(&l.chain, n, on.Clock.Wall())
		l.pause(ctx, on)
		if l.Rand.IntN(10) == 0 {
			on.Clock.Sleep(retryPause, ctx.Done())
		}
	}
	return nil
}

// transact runs transactions until one fails. Only a new producer or a restore ends an open one.
func (l *Ledger) transact(ctx context.Context, on world.Seams, draw *rand.Rand) {
	client, err := kgo.NewClient(append(l.options(on), kgo.TransactionalID("drill"), kgo.TransactionTimeout(10*time.Minute))...)
	if err != nil {
		return
	}
	defer closeWith(ctx, client)()
	for client.BeginTransaction() == nil {
		w := write{sentMs: on.Clock.Wall(), aborted: draw.IntN(5) == 0}
		n := l.add(&l.pairs, w)
		for p := range int32(partitions) {
			err := client.ProduceSync(ctx, &kgo.Record{Topic: pairsTopic, Partition: p, Value: []byte(strconv.Itoa(n))}).FirstErr()
			if err != nil || !on.Clock.Sleep(time.Duration(draw.Int64N(int64(retryPause))), ctx.Done()) {
				return
			}
		}
		if client.EndTransaction(ctx, kgo.TransactionEndTry(!w.aborted)) != nil {
			return
		}
		l.acknowledge(&l.pairs, n, on.Clock.Wall())
		l.pause(ctx, on)
	}
}

func (l *Ledger) add(list *[]write, w write) (index int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	*list = append(*list, w)
	return len(*list) - 1
}

func (l *Ledger) acknowledge(list *[]write, index int, nowMs int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	(*list)[index].ackedMs = nowMs
}

func (l *Ledger) pause(ctx context.Context, on world.Seams) {
	if l.Pause > 0 {
		on.Clock.Sleep(l.Pause, ctx.Done())
	}
}
