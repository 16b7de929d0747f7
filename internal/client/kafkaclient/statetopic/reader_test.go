package statetopic

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/sysclock"
)

const topic = "state"

// fastClock shortens the stall timeout until slow is set.
type fastClock struct {
	clock.Clock
	slow *atomic.Bool
}

func (c fastClock) Sleep(d time.Duration, stop <-chan struct{}) bool {
	if !c.slow.Load() {
		d = min(d, 20*time.Millisecond)
	}
	return c.Clock.Sleep(d, stop)
}

// fixture is a cluster, a reader, and a key-value state that is also a Rebuilder.
type fixture struct {
	*Reader
	t        *testing.T
	ctx      context.Context
	cluster  *kfake.Cluster
	producer *kgo.Client
	slow     atomic.Bool // a barrier was written, so the reader needs real timeouts

	stateMu         sync.Mutex
	visible, target map[string]string
	resets, aborts  int
}

func newFixture(t *testing.T, configure func(*fixture, *Config)) *fixture {
	t.Helper()
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	f := &fixture{t: t, ctx: ctx, cluster: cluster, target: map[string]string{}}
	f.visible = f.target
	f.producer, err = f.newClient(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	f.must(err)
	cfg := Config{
		Topic: topic, NewClient: f.newClient, Clock: sysclock.New(), Logger: slog.New(slog.DiscardHandler),
		Apply: func(r *kgo.Record) {
			f.locked(func() {
				if delete(f.target, string(r.Key)); r.Value != nil {
					f.target[string(r.Key)] = string(r.Value)
				}
			})
		},
		Aborted: func(int32) { f.locked(func() { f.aborts++ }) },
	}
	if configure != nil {
		configure(f, &cfg)
	}
	f.Reader, err = New(cfg)
	f.must(err)
	return f
}

func (f *fixture) Reset(int32) {
	f.locked(func() { f.target, f.resets = map[string]string{}, f.resets+1 })
}

func (f *fixture) Progress(int32) {}

func (f *fixture) Publish(int32, bool) bool {
	f.locked(func() { f.visible = f.target })
	return true
}

func (f *fixture) locked(do func()) {
	f.stateMu.Lock()
	defer f.stateMu.Unlock()
	do()
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(f.cluster.ListenAddrs()...), kgo.MetadataMinAge(10*time.Millisecond))...)
	if err == nil {
		f.t.Cleanup(client.Close)
	}
	return client, err
}

func (f *fixture) prepare() Info {
	f.t.Helper()
	info, err := f.Prepare(f.ctx)
	f.must(err)
	return info
}

// run starts the reader and returns a function that stops it.
func (f *fixture) run() (stop func()) {
	ctx, cancel := context.WithCancel(f.ctx)
	var running sync.WaitGroup
	running.Go(func() {
		if err := f.Run(ctx); err != nil {
			f.t.Error(err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	f.t.Cleanup(stop)
	return stop
}

// write writes "key=value", or a tombstone for "key", and returns the offset after it.
func (f *fixture) write(partition int32, entry string) Offsets {
	f.t.Helper()
	key, value, ok := strings.Cut(entry, "=")
	r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte(key)}
	if ok {
		r.Value = []byte(value)
	}
	f.must(f.producer.ProduceSync(f.ctx, r).FirstErr())
	return Offsets{partition: r.Offset + 1}
}

func (f *fixture) barrier(context.Context) (Offsets, error) {
	f.slow.Store(true)
	return f.write(0, "barrier"), nil
}

func (f *fixture) truncate(before Offsets) {
	f.t.Helper()
	offsets := kadm.Offsets{}
	for partition, offset := range before {
		offsets.AddOffset(topic, partition, offset, -1)
	}
	resp, err := kadm.NewClient(f.producer).DeleteRecords(f.ctx, offsets)
	f.must(errors.Join(err, resp.Error()))
}

// reportStaleEnd makes ListOffsets report an empty topic, as a deposed leader might.
func (f *fixture) reportStaleEnd() {
	f.cluster.ControlKey(int16(kmsg.ListOffsets), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f.cluster.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		t, p := kmsg.NewListOffsetsResponseTopic(), kmsg.NewListOffsetsResponseTopicPartition()
		p.Offset = 0
		t.Topic, t.Partitions = topic, append(t.Partitions, p)
		resp.Topics = append(resp.Topics, t)
		return resp, nil, true
	})
}

func (f *fixture) expectState(want map[string]string) {
	f.t.Helper()
	var got map[string]string
	f.locked(func() { got = maps.Clone(f.visible) })
	if !maps.Equal(got, want) {
		f.t.Errorf("the state is %v, want %v", got, want)
	}
}

func withFastClock(f *fixture, c *Config) { c.Clock = fastClock{c.Clock, &f.slow} }

func TestCatchUpReadsAllPartitions(t *testing.T) {
	f := newFixture(t, func(f *fixture, c *Config) { c.Partitions = 1 })
	f.must(f.cluster.CreateTopic(topic, 3, map[string]string{cleanupPolicy: "delete"}))
	if info := f.prepare(); info.Partitions != 3 || *f.cluster.TopicInfo(topic).Configs[cleanupPolicy] != compact {
		t.Errorf("got %+v, want the 3 existing partitions and a compacted topic", info)
	}
	f.write(0, "a=1")
	f.write(2, "b=2")
	f.write(0, "a")
	f.run()
	f.must(f.CatchUp(f.ctx, nil))
	f.expectState(map[string]string{"b": "2"})
}

func TestPrepareRequiresOnePartition(t *testing.T) {
	f := newFixture(t, nil)
	f.must(f.cluster.CreateTopic(topic, 2, nil))
	if _, err := f.Prepare(f.ctx); err == nil {
		t.Error("a topic with two partitions was accepted")
	}
}

func TestPrepareWithDefaultPartitions(t *testing.T) {
	f := newFixture(t, func(_ *fixture, c *Config) { c.Partitions = -1 })
	if info := f.prepare(); info.Partitions < 1 {
		t.Errorf("got %d partitions", info.Partitions)
	}
}

// The reader is not running, so it can never reach the end.
func TestCatchUpFailsBeforeTheEnd(t *testing.T) {
	f := newFixture(t, withFastClock)
	f.prepare()
	f.write(0, "a=1")
	if err := f.CatchUp(f.ctx, nil); !errors.Is(err, ErrStalled) {
		t.Errorf("got %v, want ErrStalled", err)
	}
	if err := f.Barrier(f.ctx, func(context.Context) (Offsets, error) { return f.write(0, "b=2"), nil }); !errors.Is(err, ErrStalled) {
		t.Errorf("Barrier returned %v, want ErrStalled", err)
	}
}

func TestCatchUpWhenTheLastRecordsAreGone(t *testing.T) {
	for _, name := range []string{"probe", "barrier"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, withFastClock)
			f.prepare()
			f.truncate(f.write(0, "a=1"))
			var barrier WriteFunc
			if name == "barrier" {
				barrier = f.barrier
				f.run()
			}
			f.must(f.CatchUp(f.ctx, barrier))
			if next, _ := f.Position(0); next < 1 {
				t.Errorf("the position is %d", next)
			}
		})
	}
}

func TestStaleEndOffset(t *testing.T) {
	f := newFixture(t, withFastClock)
	f.prepare()
	written := f.write(0, "a=1")
	f.reportStaleEnd()
	f.must(f.CatchUp(f.ctx, nil)) // cannot know about the record
	f.Expect(written)
	if err := f.CatchUp(f.ctx, nil); !errors.Is(err, ErrStalled) {
		t.Errorf("CatchUp did not wait for this process's write: %v", err)
	}
	f.write(0, "b=2")
	f.run()
	f.must(f.Barrier(f.ctx, f.barrier))
	f.expectState(map[string]string{"a": "1", "b": "2"})
}

func TestAbortedTransaction(t *testing.T) {
	f := newFixture(t, nil)
	f.prepare()
	txn, err := f.newClient(kgo.TransactionalID("txn"))
	f.must(err)
	f.must(errors.Join(txn.BeginTransaction(), txn.ProduceSync(f.ctx, &kgo.Record{Topic: topic, Key: []byte("a"), Value: []byte("1")}).FirstErr()))
	f.write(0, "b=2")
	short, cancel := context.WithTimeout(f.ctx, 300*time.Millisecond)
	defer cancel()
	if err := f.AwaitTransactions(short); err == nil {
		t.Error("AwaitTransactions returned while a transaction was open")
	}
	f.must(txn.EndTransaction(f.ctx, kgo.TryAbort))
	stop := f.run()
	f.must(errors.Join(f.AwaitTransactions(f.ctx), f.Barrier(f.ctx, f.barrier)))
	stop()
	f.expectState(map[string]string{"b": "2"})
	if f.aborts != 1 {
		t.Errorf("got %d aborts, want 1", f.aborts)
	}
}

// Compaction removes offset 1, the tombstone of a, after the reader has read offset 0.
func TestRebuildAfterMissedTombstone(t *testing.T) {
	f := newFixture(t, func(f *fixture, c *Config) { c.Rebuilder = f })
	feed := func(key string, offset, end int64) {
		record := &kgo.Record{Key: []byte(key), Value: []byte("1"), Offset: offset}
		f.read(kgo.FetchTopicPartition{FetchPartition: kgo.FetchPartition{LastStableOffset: end, Records: []*kgo.Record{record}}})
	}
	expect := func(key string, position int64) {
		t.Helper()
		f.expectState(map[string]string{key: "1"})
		if next, _ := f.Position(0); next != position {
			t.Errorf("the position is %d, want %d", next, position)
		}
	}
	feed("a", 0, 1)
	expect("a", 1)
	feed("b", 2, 4) // starts a new pass
	feed("b", 2, 4)
	f.skip(0, 1, 2)
	expect("a", 1)
	feed("b", 3, 4)
	expect("b", 4)
	if f.resets != 1 {
		t.Errorf("got %d resets, want 1", f.resets)
	}
}
