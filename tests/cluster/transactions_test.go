package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const (
	copiedRecords = 6000
	copiedKeys    = 10
	copyingTime   = 4 * time.Minute
	copyFaults    = 5 // faults per round of copied records
)

// In TestCopiedExactlyOnce, group members copy records in transactions while the nodes and the
// members are killed in turn. Each record must appear once in the output.
func TestCopiedExactlyOnce(t *testing.T) {
	copies(t, node.StartCluster(t), func(seeds string) []*copier {
		franz := func(i int) *copier {
			return &copier{topic: "franz", command: func() *exec.Cmd {
				cmd := exec.Command(os.Args[0])
				cmd.Env = append(os.Environ(), copierSeeds+"="+seeds, copierID+"="+fmt.Sprint("franz-", i))
				return cmd
			}}
		}
		return []*copier{franz(0), franz(1)}
	})
}

// TestCopiedExactlyOnceByOthers runs the same test with other clients: Kafka's Java copier, a
// librdkafka copier, and a Kafka Streams application that joins with a table and counts. It takes
// minutes. Run it with `make chaos ONLY=CopiedExactlyOnceByOthers`.
func TestCopiedExactlyOnceByOthers(t *testing.T) {
	if testDuration(t, 0) == 0 {
		t.Skip("takes minutes: make chaos ONLY=CopiedExactlyOnceByOthers")
	}
	tools, streams, python := kafkajvm.Tools(t), kafkajvm.Streams(t), confluent.Python(t)
	copies(t, node.StartCluster(t), func(seeds string) []*copier {
		state := t.TempDir()
		return []*copier{
			{topic: "java", command: func() *exec.Cmd {
				return tools.Command("org.apache.kafka.tools.TransactionalMessageCopier", "--broker-list", seeds, "--input-topic", "in", "--input-partition", "0",
					"--output-topic", "java", "--consumer-group", "java", "--transactional-id", "java", "--transaction-size", "100", "--transaction-timeout", "10000",
					"--group-mode", "--use-group-metadata", "--enable-random-aborts")
			}},
			{topic: "librdkafka", command: func() *exec.Cmd {
				return exec.Command(python, filepath.Join("testdata", "copy.py"), seeds, "librdkafka")
			}},
			{topic: "out", counts: true, command: func() *exec.Cmd {
				return streams.Command(filepath.Join("..", "clients", "testdata", "Count.java"), seeds, state)
			}},
		}
	})
}

// A copier is a program that copies the topic "in" to its own topic. If it exits, it is restarted
// as long as records are missing from that topic.
type copier struct {
	topic   string
	counts  bool // writes counts by key instead of the record values
	command func() *exec.Cmd

	log         *os.File
	kill, again chan struct{}
}

// run keeps the program running until ctx is done.
func (c *copier) run(ctx context.Context) error {
	for ctx.Err() == nil {
		cmd := c.command()
		cmd.Stdout, cmd.Stderr = c.log, c.log
		if err := cmd.Start(); err != nil {
			return fmt.Errorf("start the copier for %s: %w", c.topic, err)
		}
		over := make(chan struct{})
		go func() {
			defer close(over)
			_ = cmd.Wait() // it was killed or fenced
		}()
		select {
		case <-over:
			select {
			case <-c.again:
			case <-ctx.Done():
			}
			continue
		case <-c.kill:
		case <-ctx.Done():
		}
		_ = cmd.Process.Kill()
		<-over
	}
	return nil
}

// copies runs the copiers and injects faults into them and into the cluster. It runs at least one
// round, and continues for MOLDAU_CHAOS_DURATION.
func copies(t *testing.T, c *node.Cluster, programs func(seeds string) []*copier) {
	t.Helper()
	began, lasts := time.Now(), testDuration(t, 0)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.DefaultProduceTopic("in"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	all := programs(c.Seeds())
	topics := []string{"in", "names"}
	seen := map[string]map[string]int{}
	for _, p := range all {
		if seen[p.topic] == nil {
			seen[p.topic], topics = map[string]int{}, append(topics, p.topic)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), copyingTime)
	defer cancel()
	if _, err := kadm.NewClient(client).CreateTopics(ctx, 4, 3, nil, topics...); err != nil {
		t.Fatal(err)
	}
	for key := range copiedKeys {
		client.Produce(ctx, &kgo.Record{Topic: "names", Key: []byte(strconv.Itoa(key)), Value: []byte("name")}, nil)
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(c.Kafka()...), kgo.ConsumeTopics(topics[2:]...), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	defer runAll(t, all)()
	d := &copying{T: t, cluster: c, programs: all, client: client, reader: reader, seen: seen}
	for d.written == 0 || time.Since(began) < lasts {
		d.round()
		t.Logf("%5.1f s: %d records, %d faults", time.Since(began).Seconds(), d.written, d.faults)
	}
}

// runAll runs the copiers until stop is called.
func runAll(t *testing.T, all []*copier) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	for i, p := range all {
		var err error
		if p.log, err = os.Create(filepath.Join(t.TempDir(), fmt.Sprint(p.topic, i))); err != nil {
			t.Fatal(err)
		}
		p.kill, p.again = make(chan struct{}, 1), make(chan struct{}, 1)
		go func() { ended <- p.run(ctx) }()
	}
	return func() {
		cancel()
		for range all {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
		for _, p := range all {
			if text, err := os.ReadFile(p.log.Name()); t.Failed() {
				t.Logf("output of the copier for %s (%v):\n%s", p.topic, err, text[max(0, len(text)-stderrBytesMax):])
			}
			_ = p.log.Close()
		}
	}
}

// copying holds the state of a call to copies.
type copying struct {
	*testing.T
	cluster        *node.Cluster
	programs       []*copier
	client, reader *kgo.Client
	seen           map[string]map[string]int // occurrences of each record in each topic
	written        int                       // number of records written to "in"
	faults         int
}

// round writes some records, and waits until each topic has them.
func (d *copying) round() {
	d.Helper()
	ctx, cancel := context.WithTimeout(d.Context(), copyingTime)
	defer cancel()
	for range copiedRecords {
		d.client.Produce(ctx, &kgo.Record{Key: []byte(strconv.Itoa(d.written % copiedKeys)), Value: []byte(strconv.Itoa(d.written))}, nil)
		d.written++
	}
	if err := d.client.Flush(ctx); err != nil {
		d.Fatal(err)
	}
	for due := d.faults + copyFaults; ; {
		got, least := 0, d.written
		for _, topic := range d.seen {
			got, least = got+len(topic), min(least, len(topic))
		}
		if least == d.written {
			return
		}
		left := len(d.seen)*d.written - got
		if left*(copyFaults+1) < (due-d.faults)*len(d.seen)*copiedRecords {
			d.injectFault()
		}
		for _, p := range d.programs {
			if len(d.seen[p.topic]) < d.written {
				offer(p.again)
			}
		}
		soon, cancel := context.WithTimeout(ctx, time.Second)
		fetches := d.reader.PollFetches(soon)
		cancel()
		if ctx.Err() != nil {
			for topic, seen := range d.seen {
				d.Errorf("topic %s has %d of %d records", topic, len(seen), d.written)
			}
			d.FailNow()
		}
		fetches.EachRecord(d.take)
	}
}

func (d *copying) take(r *kgo.Record) {
	what, limit := string(r.Value), d.written
	for _, p := range d.programs {
		if p.topic == r.Topic && p.counts {
			what, limit = fmt.Sprintf("%s of key %s", r.Value, r.Key), d.written/copiedKeys+1
		}
	}
	if n, err := strconv.Atoi(string(r.Value)); err != nil || n >= limit {
		d.Errorf("topic %s has %s, which was never written", r.Topic, what)
	}
	if d.seen[r.Topic][what]++; d.seen[r.Topic][what] > 1 {
		d.Errorf("topic %s has %s %d times", r.Topic, what, d.seen[r.Topic][what])
	}
}

// injectFault kills and restarts one node and one copier.
func (d *copying) injectFault() {
	d.Helper()
	d.faults++
	offer(d.programs[d.faults%len(d.programs)].kill)
	id := d.cluster.Up()[d.faults%len(d.cluster.Up())]
	d.cluster.Kill(id)
	if err := d.cluster.Restart(id); err != nil {
		d.Fatal(err)
	}
}

// offer signals a copier without blocking.
func offer(to chan<- struct{}) {
	select {
	case to <- struct{}{}:
	default:
	}
}

// Environment variables that make the test binary act as the franz-go copier.
const (
	copierSeeds = "MOLDAU_COPIER_SEEDS"
	copierID    = "MOLDAU_COPIER_ID"
)

func TestMain(m *testing.M) {
	if seeds := os.Getenv(copierSeeds); seeds != "" {
		copyAll(strings.Split(seeds, ","), os.Getenv(copierID))
	}
	os.Exit(m.Run())
}

// copyAll copies indefinitely and starts a new session after each fatal error.
func copyAll(seeds []string, id string) {
	for {
		s, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(seeds...), kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Second),
			kgo.ConsumerGroup("franz"), kgo.ConsumeTopics("in"), kgo.DefaultProduceTopic("franz"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.SessionTimeout(6*time.Second), kgo.FetchMaxPartitionBytes(2000),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		for err == nil {
			err = copySome(context.Background(), s)
		}
		fmt.Fprintf(os.Stderr, "%s is restarting: %v\n", id, err)
		s.Close()
	}
}

// copySome runs one transaction.
func copySome(ctx context.Context, s *kgo.GroupTransactSession) error {
	fetches := s.PollFetches(ctx)
	if fetches.IsClientClosed() {
		return errors.New("the client is closed")
	}
	if fetches.NumRecords() == 0 {
		return nil
	}
	if err := s.Begin(); err != nil {
		return fmt.Errorf("begin: %w", err)
	}
	failed := kgo.AbortingFirstErrPromise(s.Client())
	fetches.EachRecord(func(r *kgo.Record) { s.Produce(ctx, &kgo.Record{Key: r.Key, Value: r.Value}, failed.Promise()) })
	if _, err := s.End(ctx, failed.Err() == nil); err != nil {
		return fmt.Errorf("end: %w", err)
	}
	return nil
}
