package robustness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

const (
	// killRounds is the default number of rounds. MOLDAU_KILL_ROUNDS overrides it.
	killRounds = 100
	// ackedPerRoundMax is the upper limit for the random number of acks in a round.
	ackedPerRoundMax = 400
	// rereadEvery is the number of rounds between full reads of the small partitions.
	rereadEvery = 25
)

// partitionID names a partition of the test's topics.
type partitionID struct {
	topic     string
	partition int32
}

// ledger records what was requested and what the node acknowledged.
type ledger struct {
	mu       sync.Mutex
	sent     map[partitionID]int           // records handed to the producer
	acked    map[partitionID]map[int]int64 // record number to offset
	ends     map[partitionID]int64         // one past the greatest acked offset
	acks     int
	topics   map[string]kadm.TopicID // acknowledged topics that will not be deleted
	deleted  map[string]bool         // acked deletions
	config   attempts
	commit   attempts
	pids     map[int64]int // producer id to round
	problems []error

	awaited int // number of acks at which reached is closed
	reached chan struct{}
}

// attempts tracks the highest acknowledged and requested values of an increasing counter.
type attempts struct{ acked, asked int64 }

func (l *ledger) problem(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.problems = append(l.problems, fmt.Errorf(format, args...))
}

// TestRepeatedKills repeatedly kills a node under load and restarts it on the same directory.
// Everything that it acknowledged must survive each restart, and no replica at `sync` may become
// doubtful or damaged.
func TestRepeatedKills(t *testing.T) {
	peer.Heavy(t)
	rounds := killRounds
	if s := os.Getenv("MOLDAU_KILL_ROUNDS"); s != "" {
		var err error
		if rounds, err = strconv.Atoi(s); err != nil {
			t.Fatal(err)
		}
	}
	k := &killer{
		t: t, px: newProxy(t), data: filepath.Join(t.TempDir(), "data"), rng: rand.New(rand.NewPCG(1, 2)),
		ledger: &ledger{
			sent: map[partitionID]int{}, acked: map[partitionID]map[int]int64{}, ends: map[partitionID]int64{},
			topics: map[string]kadm.TopicID{}, deleted: map[string]bool{}, pids: map[int64]int{},
		},
		seen: map[partitionID]*readSoFar{}, busy: make(chan struct{}),
	}
	k.start()
	k.prepare()
	ctx, stop := context.WithCancel(context.Background())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	k.produceBusy(ctx, &load)
	k.produce(ctx, &load)
	for _, worker := range []func(context.Context, *kgo.Client){k.topics, k.configs, k.commits, k.producerIDs} {
		load.Add(1)
		go func() {
			defer load.Done()
			worker(ctx, k.client())
		}()
	}
	for k.round = range rounds {
		k.killUnderLoad()
		k.start()
		k.verify(k.round == rounds-1)
		if t.Failed() {
			t.Fatalf("in round %d", k.round)
		}
	}
	stop()
	load.Wait()
	k.verifyStandings()
	if k.osDamaged == 0 {
		t.Error("no replica at `os` was damaged: the log was parsed incorrectly")
	}
	if err := k.node.Stop(); err != nil {
		t.Errorf("the node exited with %v", err)
	}
	t.Run("dump", func(t *testing.T) { dumpAll(t, k.data) }) // includes the files that recovery wrote
	k.ledger.mu.Lock()
	defer k.ledger.mu.Unlock()
	t.Logf("%d rounds, %d acked records, %d topics kept, %d deleted, %d producer ids, config %d, commits %d, %d kills with tails",
		rounds, k.ledger.acks, len(k.ledger.topics), len(k.ledger.deleted), len(k.ledger.pids), k.ledger.config.acked, k.ledger.commit.acked, k.withTails)
}

type killer struct {
	t      *testing.T
	px     *proxy
	data   string
	rng    *rand.Rand
	node   *node.Node
	ledger *ledger
	round  int

	busy      chan struct{} // each receive allows one record for busyTopic
	withTails int           // number of kills
	osDamaged int           // number of replicas

	cluster string
	seen    map[partitionID]*readSoFar
	reader  *kgo.Client
}

// readSoFar is the position up to which a partition has been verified.
type readSoFar struct {
	next   int64 // offset
	number int   // record
}

func (k *killer) start() {
	k.t.Helper()
	k.node = node.Start(k.t, node.Options{Data: k.data, Flags: []string{
		"--advertise", k.px.addr(), "--set", "log.segment.bytes=1048576", "--set", "metadata.log.max.record.bytes.between.snapshots=65536",
		"--set", "offsets.topic.num.partitions=2",
	}})
	k.px.to(k.node.Kafka)
}

func (k *killer) client(opts ...kgo.Opt) *kgo.Client {
	k.t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(k.px.addr()), kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }),
		kgo.MetadataMinAge(10 * time.Millisecond), kgo.UnknownTopicRetries(-1), kgo.RequestRetries(1_000_000),
	}, opts...)...)
	if err != nil {
		k.t.Fatal(err)
	}
	k.t.Cleanup(c.Close)
	return c
}

var killTopics = map[string]struct {
	partitions int32
	durability string
}{"few": {2, "sync"}, "many": {24, "sync"}, "cached": {2, "os"}, busyTopic: {2, "sync"}}

func (k *killer) prepare() {
	k.t.Helper()
	admin := kadm.NewClient(k.client())
	for name, kind := range killTopics {
		configs := map[string]*string{"moldau.durability": &kind.durability}
		if name == busyTopic {
			configs["segment.bytes"] = kadm.StringPtr(busySegmentBytes)
		}
		resp, err := admin.CreateTopic(k.waitContext(), kind.partitions, -1, configs, name)
		if err == nil {
			err = resp.Err
		}
		if err != nil {
			k.t.Fatalf("create %s: %v", name, err)
		}
		k.ledger.topics[name] = resp.ID
		for p := range kind.partitions {
			id := partitionID{name, p}
			k.ledger.acked[id] = map[int]int64{}
			k.seen[id] = &readSoFar{}
		}
	}
}

func (k *killer) waitContext() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	k.t.Cleanup(cancel)
	return ctx
}

// killUnderLoad kills the node after a random number of acks. In every second round, it has tails by then.
func (k *killer) killUnderLoad() {
	k.t.Helper()
	if k.round%2 == 0 {
		defer k.allowBusy()()
		k.awaitTails()
	}
	k.awaitAcks(1 + k.rng.IntN(ackedPerRoundMax))
	k.node.Kill()
	k.px.to("")
	k.verifyStandings()
}

// standingLine matches the election of a replica that is not intact.
var standingLine = regexp.MustCompile(`msg=leader-epoch-started topic=(\S+) .* standing=(?:doubtful|damaged)`)

// verifyStandings checks what the node's recovery concluded from the previous kill.
func (k *killer) verifyStandings() {
	k.t.Helper()
	for _, m := range standingLine.FindAllStringSubmatch(k.node.Log(), -1) {
		if killTopics[m[1]].durability == "os" {
			k.osDamaged++
			continue
		}
		k.t.Errorf("after a kill: %s", m[0])
	}
}

// awaitAcks waits until n more records are acked.
func (k *killer) awaitAcks(n int) {
	k.t.Helper()
	reached := make(chan struct{})
	k.ledger.mu.Lock()
	k.ledger.awaited, k.ledger.reached = k.ledger.acks+n, reached
	k.ledger.mu.Unlock()
	select {
	case <-reached:
	case <-k.waitContext().Done():
		k.t.Fatalf("round %d: no more acks, %v\n%s", k.round, k.ledger.problems, k.node.Log())
	}
}

// produce writes to the partitions of all topics but busyTopic.
func (k *killer) produce(ctx context.Context, wg *sync.WaitGroup) {
	c := k.producer()
	for id := range k.ledger.acked {
		if id.topic != busyTopic {
			wg.Go(func() { k.produceTo(ctx, c, id, func() {}) })
		}
	}
}

// producer returns an idempotent producer that lasts through all rounds.
func (k *killer) producer(opts ...kgo.Opt) *kgo.Client {
	return k.client(append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.StopProducerOnDataLossDetected(),
		kgo.ProducerLinger(0), kgo.MaxBufferedRecords(400))...)
}

// produceTo writes numbered records to a partition. It calls pace before each.
func (k *killer) produceTo(ctx context.Context, c *kgo.Client, id partitionID, pace func()) {
	for n := 0; ctx.Err() == nil; n++ {
		pace()
		k.ledger.mu.Lock()
		k.ledger.sent[id] = n + 1
		k.ledger.mu.Unlock()
		window := make(chan struct{})
		c.Produce(ctx, &kgo.Record{Topic: id.topic, Partition: id.partition, Value: valueOf(id, n)},
			func(r *kgo.Record, err error) { k.produced(id, n, r, err); close(window) })
		if n%4 == 0 { // several batches, some of several records
			<-window
		}
	}
}

// valueOf returns the value of a record: its number, and bytes that differ from those of its neighbors.
func valueOf(id partitionID, n int) []byte {
	size := 200
	if id.topic == busyTopic {
		size = busyValueBytes(id.partition, n)
	}
	value := fmt.Appendf(nil, "%d ", n)
	word := fmt.Appendf(nil, "%s-%d-%d,", id.topic, id.partition, n)
	return append(value, bytes.Repeat(word, size/len(word))...)
}

func (k *killer) produced(id partitionID, n int, r *kgo.Record, err error) {
	if errors.Is(err, context.Canceled) {
		return
	}
	if err != nil {
		k.ledger.problem("produce record %d to %s-%d: %w", n, id.topic, id.partition, err)
		return
	}
	l := k.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acks++; l.acks == l.awaited {
		close(l.reached)
	}
	l.acked[id][n] = r.Offset
	l.ends[id] = max(l.ends[id], r.Offset+1)
}

// topics creates and deletes topics continuously.
func (k *killer) topics(ctx context.Context, c *kgo.Client) {
	admin := kadm.NewClient(c)
	for n := 0; ctx.Err() == nil; n++ {
		name := fmt.Sprintf("made-%d", n)
		resp, err := admin.CreateTopic(ctx, 1+int32(n%3), -1, nil, name)
		if err != nil || resp.Err != nil {
			continue // the topic may or may not exist
		}
		if n%4 == 0 {
			k.ledger.mu.Lock()
			k.ledger.topics[name] = resp.ID
			k.ledger.mu.Unlock()
			continue
		}
		if gone, err := admin.DeleteTopic(ctx, name); err == nil && gone.Err == nil {
			k.ledger.mu.Lock()
			k.ledger.deleted[name] = true
			k.ledger.mu.Unlock()
		}
	}
}

// configs sets a topic's retention to increasing values.
func (k *killer) configs(ctx context.Context, c *kgo.Client) {
	admin := kadm.NewClient(c)
	k.grow(ctx, &k.ledger.config, func(v int64) error {
		value := strconv.FormatInt(1<<40+v, 10)
		resp, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: &value}}, "few")
		if err == nil && len(resp) == 1 {
			err = resp[0].Err
		}
		return err
	})
}

// commits commits increasing offsets for a group without members.
func (k *killer) commits(ctx context.Context, c *kgo.Client) {
	admin := kadm.NewClient(c)
	k.grow(ctx, &k.ledger.commit, func(v int64) error {
		var offsets kadm.Offsets
		for p := range int32(3) {
			offsets.Add(kadm.Offset{Topic: "many", Partition: p, At: v, LeaderEpoch: -1})
		}
		return admin.CommitAllOffsets(ctx, "g", offsets)
	})
}

// grow requests the values 1, 2, 3 and so on, in order.
func (k *killer) grow(ctx context.Context, a *attempts, ask func(v int64) error) {
	for v := int64(1); ctx.Err() == nil; v++ {
		k.ledger.mu.Lock()
		a.asked = v
		k.ledger.mu.Unlock()
		if err := ask(v); err == nil {
			k.ledger.mu.Lock()
			a.acked = v
			k.ledger.mu.Unlock()
		}
	}
}

// producerIDs requests producer IDs and checks that they are unique.
func (k *killer) producerIDs(ctx context.Context, c *kgo.Client) {
	for ctx.Err() == nil {
		req := kmsg.NewPtrInitProducerIDRequest()
		resp, err := req.RequestWith(ctx, c)
		if err != nil || kerr.ErrorForCode(resp.ErrorCode) != nil {
			continue
		}
		k.ledger.mu.Lock()
		k.ledger.pids[resp.ProducerID]++
		twice := k.ledger.pids[resp.ProducerID] > 1
		k.ledger.mu.Unlock()
		if twice {
			k.ledger.problem("producer id %d was issued twice", resp.ProducerID)
		}
	}
}

// verify checks everything that was acknowledged before the kill.
func (k *killer) verify(last bool) {
	k.t.Helper()
	if k.reader == nil {
		k.reader = k.client()
	}
	admin := kadm.NewClient(k.reader)
	k.verifyMetadata(admin)
	k.verifyGrown(admin)
	for id := range k.seen {
		if last || k.round%rereadEvery == rereadEvery-1 && id.topic != busyTopic {
			k.seen[id] = &readSoFar{}
		}
	}
	k.readRecords()
	k.ledger.mu.Lock()
	defer k.ledger.mu.Unlock()
	for _, err := range k.ledger.problems {
		k.t.Error(err)
	}
}

func (k *killer) verifyMetadata(admin *kadm.Client) {
	k.t.Helper()
	k.ledger.mu.Lock()
	kept, deleted := map[string]kadm.TopicID{}, map[string]bool{}
	for name, id := range k.ledger.topics {
		kept[name] = id
	}
	for name := range k.ledger.deleted {
		deleted[name] = true
	}
	k.ledger.mu.Unlock()
	meta, err := admin.Metadata(k.waitContext())
	if err != nil {
		k.t.Fatal(err)
	}
	if k.cluster == "" {
		k.cluster = meta.Cluster
	}
	if meta.Cluster != k.cluster {
		k.t.Errorf("cluster id %s, before it was %s", meta.Cluster, k.cluster)
	}
	for name, id := range kept {
		if got, ok := meta.Topics[name]; !ok || got.ID != id {
			k.t.Errorf("topic %s: %v %s, but it was created with id %s", name, ok, got.ID, id)
		}
	}
	for name := range deleted {
		if meta.Topics.Has(name) {
			k.t.Errorf("deleted topic %s reappeared", name)
		}
	}
}

// verifyGrown checks that each increasing value is between the last acknowledged and the last
// requested value.
func (k *killer) verifyGrown(admin *kadm.Client) {
	k.t.Helper()
	check := func(what string, a *attempts, before int64, get func() int64) {
		got := get()
		k.ledger.mu.Lock()
		defer k.ledger.mu.Unlock()
		if got < before || got > a.asked {
			k.t.Errorf("%s is %d; %d was acked, %d requested", what, got, before, a.asked)
		}
	}
	k.ledger.mu.Lock()
	config, commit := k.ledger.config.acked, k.ledger.commit.acked
	k.ledger.mu.Unlock()
	check("retention.ms", &k.ledger.config, config, func() int64 {
		rc, err := admin.DescribeTopicConfigs(k.waitContext(), "few")
		if err != nil || len(rc) != 1 || rc[0].Err != nil {
			k.t.Fatalf("describe configs: %v %+v", err, rc)
		}
		for _, c := range rc[0].Configs {
			if c.Key == "retention.ms" && c.Value != nil {
				v, _ := strconv.ParseInt(*c.Value, 10, 64)
				return max(v-1<<40, 0)
			}
		}
		return -1
	})
	if commit == 0 {
		return
	}
	for p := range int32(3) {
		check(fmt.Sprintf("committed offset of partition %d", p), &k.ledger.commit, commit, func() int64 {
			offsets, err := admin.FetchOffsets(k.waitContext(), "g")
			if err != nil {
				k.t.Fatalf("fetch offsets: %v", err)
			}
			o, _ := offsets.Lookup("many", p)
			return o.At
		})
	}
}

// readRecords continues reading from the previous round's position, at least up to the last record
// acknowledged before the kill. Every record must appear once and in order, and acknowledged
// records must be at their acknowledged offsets.
func (k *killer) readRecords() {
	k.t.Helper()
	from, left := map[string]map[int32]kgo.Offset{}, map[partitionID]int64{}
	k.ledger.mu.Lock()
	for id, end := range k.ledger.ends {
		if s := k.seen[id]; s.next < end {
			if from[id.topic] == nil {
				from[id.topic] = map[int32]kgo.Offset{}
			}
			from[id.topic][id.partition] = kgo.NewOffset().At(s.next)
			left[id] = end
		}
	}
	k.ledger.mu.Unlock()
	if len(left) == 0 {
		return
	}
	c := k.client(kgo.ConsumePartitions(from), kgo.FetchMaxWait(20*time.Millisecond))
	defer c.Close()
	ctx := k.waitContext()
	for len(left) > 0 && !k.t.Failed() {
		fetches := c.PollFetches(ctx)
		if ctx.Err() != nil {
			for id, end := range left {
				k.t.Errorf("round %d: %s-%d has acked records up to offset %d, but reading stopped at %d", k.round, id.topic, id.partition, end, k.seen[id].next)
			}
			k.t.FailNow()
		}
		advanced := false
		fetches.EachError(func(topic string, p int32, err error) { k.t.Errorf("fetch %s-%d: %v", topic, p, err) })
		fetches.EachRecord(func(r *kgo.Record) {
			id := partitionID{r.Topic, r.Partition}
			k.record(id, r)
			end, awaited := left[id]
			advanced = advanced || awaited
			if awaited && k.seen[id].next >= end {
				delete(left, id)
			}
		})
		if advanced { // the last round reads gigabytes, so the timeout applies to a stall
			ctx = k.waitContext()
		}
	}
}

func (k *killer) record(id partitionID, r *kgo.Record) {
	s := k.seen[id]
	n := s.number
	if !bytes.Equal(r.Value, valueOf(id, n)) || r.Offset != s.next {
		k.t.Errorf("%s-%d: record %.40q at offset %d, want record %d at %d", id.topic, id.partition, r.Value, r.Offset, n, s.next)
		return
	}
	k.ledger.mu.Lock()
	at, acked := k.ledger.acked[id][n]
	k.ledger.mu.Unlock()
	if acked && at != r.Offset {
		k.t.Errorf("%s-%d: record %d at offset %d, acked at %d", id.topic, id.partition, n, r.Offset, at)
	}
	s.next, s.number = r.Offset+1, n+1
}
