package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	loadPartitions = 3
	roundRecords   = 20 // for each partition
	progressRounds = 10
	loadGroup      = "rounds"
)

// load writes consecutive numbers to each partition of two topics: to "tiered" with an idempotent
// producer, and to "committed" in transactions that alternate with aborted ones. After each round, it
// commits the number of rounds as a group's offset. No operation may fail.
type load struct {
	t          *testing.T
	ctx        context.Context
	seeds      []string
	plain, txn *kgo.Client
	stopping   atomic.Bool
	progress   chan struct{} // receives after a round; closed when rounds and err are final
	rounds     int
	err        error
}

func startLoad(ctx context.Context, t *testing.T, seeds []string) *load {
	l := &load{t: t, ctx: ctx, seeds: seeds, progress: make(chan struct{})}
	l.plain = l.client(kgo.DefaultProduceTopic("tiered"))
	l.txn = l.client(kgo.DefaultProduceTopic("committed"), kgo.TransactionalID("load"))
	go func() {
		defer close(l.progress)
		for l.err == nil && !l.stopping.Load() {
			l.err = l.round()
			l.rounds++
			select {
			case l.progress <- struct{}{}:
			default:
			}
		}
	}()
	l.awaitProgress()
	return l
}

func (l *load) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(l.seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100*time.Millisecond))...)
	must(l.t, err)
	l.t.Cleanup(client.Close)
	return client
}

func (l *load) round() error {
	if err := l.produce(l.plain); err != nil {
		return err
	}
	for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := l.txn.BeginTransaction(); err != nil {
			return err
		}
		if err := l.produce(l.txn); err != nil {
			return err
		}
		if err := l.txn.EndTransaction(l.ctx, commit); err != nil {
			return fmt.Errorf("end a transaction: %w", err)
		}
	}
	return wait.Until(l.ctx, func() error {
		err := l.advanceOffset()
		if err != nil && !errors.Is(err, syscall.ECONNREFUSED) { // the coordinator may just have stopped
			return wait.Abort(err)
		}
		return err
	})
}

// advanceOffset checks that the offset of the previous round is not lost, and commits the next.
func (l *load) advanceOffset() error {
	// A new client finds the coordinator again. franz-go 1.22 keeps sending OffsetFetch to a stopped one.
	// Its first request can reach a node that is stopping, which franz-go would take for a wrong configuration.
	groups, err := kadm.NewOptClient(kgo.SeedBrokers(l.seeds...), kgo.AlwaysRetryEOF())
	if err != nil {
		return err
	}
	defer groups.Close()
	if l.rounds > 0 {
		committed, err := groups.FetchOffsets(l.ctx, loadGroup)
		if err != nil {
			return err
		}
		if o, _ := committed.Lookup("tiered", 0); o.At < int64(l.rounds) {
			return fmt.Errorf("the committed offset is %+v, want %d", o, l.rounds)
		}
	}
	var offsets kadm.Offsets
	offsets.AddOffset("tiered", 0, int64(l.rounds+1), -1)
	return groups.CommitAllOffsets(l.ctx, loadGroup, offsets)
}

func (l *load) produce(client *kgo.Client) error {
	var records []*kgo.Record
	for partition := range int32(loadPartitions) {
		for i := range roundRecords {
			records = append(records, &kgo.Record{Partition: partition, Value: []byte(strconv.Itoa(l.rounds*roundRecords + i))})
		}
	}
	return client.ProduceSync(l.ctx, records...).FirstErr()
}

// awaitProgress waits for some more rounds.
func (l *load) awaitProgress() {
	l.t.Helper()
	for range progressRounds {
		if _, running := <-l.progress; !running {
			l.t.Fatalf("the load failed in round %d: %v", l.rounds, l.err)
		}
	}
}

// check stops the load, and checks that each partition has each number once and in order.
func (l *load) check() {
	l.stopping.Store(true)
	for range l.progress {
	}
	must(l.t, l.err)
	reader := l.client(kgo.ConsumeTopics("tiered", "committed"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	next, total := map[string]int{}, 2*loadPartitions*roundRecords*l.rounds
	for read := 0; read < total; {
		fetches := reader.PollFetches(l.ctx)
		if err := fetches.Err(); err != nil {
			l.t.Fatalf("after %d of %d records: %v", read, total, err)
		}
		for _, r := range fetches.Records() {
			partition := fmt.Sprint(r.Topic, "-", r.Partition)
			if string(r.Value) != strconv.Itoa(next[partition]) {
				l.t.Fatalf("%s has %s at offset %d, want %d", partition, r.Value, r.Offset, next[partition])
			}
			next[partition]++
			read++
		}
	}
	l.t.Logf("read %d records of %d rounds", total, l.rounds)
}
