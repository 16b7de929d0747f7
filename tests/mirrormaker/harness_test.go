package mirrormaker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/coverage"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const waitTimeout = 3 * time.Minute

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// site is a cluster with a client.
type site struct {
	*testing.T
	address string
	options []kgo.Opt
	client  *kgo.Client
	admin   *kadm.Client
}

func nodeFlags(more ...string) []string {
	return node.SetFlags(append([]string{"group.initial.rebalance.delay.ms=0", "group.min.session.timeout.ms=1000", "moldau.durability=os"}, more...)...)
}

func startSite(t *testing.T, more ...string) *site {
	return connect(t, node.Start(t, node.Options{Flags: nodeFlags(more...)}).Kafka)
}

func connect(t *testing.T, address string) *site {
	s := &site{T: t, address: address, options: []kgo.Opt{
		kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10 * time.Millisecond), kgo.ProducerLinger(0),
	}}
	s.client = s.newClient()
	t.Cleanup(s.client.Close)
	s.admin = kadm.NewClient(s.client)
	return s
}

func (s *site) newClient(more ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(slices.Concat(s.options, more)...))
}

func (s *site) check(err error) {
	if s.Helper(); err != nil {
		s.Fatal(err)
	}
}

// create creates a topic with properties as name=value.
func (s *site) create(topic string, partitions int32, properties ...string) {
	configs := map[string]*string{}
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		configs[name] = &value
	}
	must(s.admin.CreateTopic(s.Context(), partitions, 1, configs, topic))
}

func numbered(topic string, partition int32, from, to int) (records []*kgo.Record) {
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{
			Topic: topic, Partition: partition, Key: fmt.Append(nil, "k", i), Value: fmt.Appendf(nil, "%s %d %0100d", topic, partition, i),
			Headers: []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, i)}},
		})
	}
	return records
}

// write writes records with a new client, which has no state of a deleted topic.
func (s *site) write(records []*kgo.Record, more ...kgo.Opt) {
	client := s.newClient(more...)
	defer client.Close()
	s.check(client.ProduceSync(s.Context(), records...).FirstErr())
}

// transact writes records in a transaction.
func (s *site) transact(records []*kgo.Record, end kgo.TransactionEndTry) {
	client := s.newClient(kgo.TransactionalID("writer"))
	defer client.Close()
	s.check(client.BeginTransaction())
	s.check(client.ProduceSync(s.Context(), records...).FirstErr())
	s.check(client.EndTransaction(s.Context(), end))
	wait.For(s.T, waitTimeout, func() error { // the markers are written after the response
		ending, err := s.admin.ListTransactions(s.Context(), nil, []string{"PrepareCommit", "PrepareAbort"})
		if _, ok := ending["writer"]; ok {
			return errors.New("the transaction is not complete")
		}
		return err
	})
}

// read returns the committed records of a partition from an offset to the last stable offset.
func (s *site) read(topic string, partition int32, from int64) (records []*kgo.Record, err error) {
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	if !must(s.admin.ListTopics(ctx)).Has(topic) {
		return nil, fmt.Errorf("topic %s does not exist", topic)
	}
	ends, err := s.admin.ListCommittedOffsets(ctx, topic)
	end, ok := ends.Lookup(topic, partition)
	if err != nil || !ok || end.Err != nil {
		return nil, errors.Join(fmt.Errorf("%s-%d has no end offset", topic, partition), err, end.Err)
	}
	client := s.newClient(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().At(from)}}))
	defer client.Close()
	for from < end.Offset {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return nil, err
		}
		for _, r := range fetches.Records() {
			if from = r.Offset + 1; !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records, nil
}

func same(a, b *kgo.Record) bool {
	return string(a.Key) == string(b.Key) && string(a.Value) == string(b.Value) && a.Timestamp.Equal(b.Timestamp) && fmt.Sprint(a.Headers) == fmt.Sprint(b.Headers)
}

// awaitRecords waits until a partition has as many records as want, and requires that they are equal.
func (s *site) awaitRecords(topic string, partition int32, want []*kgo.Record) {
	s.Helper()
	var got []*kgo.Record
	wait.For(s.T, waitTimeout, func() (err error) {
		if got, err = s.read(topic, partition, 0); err == nil && len(got) < len(want) {
			err = fmt.Errorf("%s-%d has %d of %d records", topic, partition, len(got), len(want))
		}
		return err
	})
	if !slices.EqualFunc(got, want, same) {
		s.Fatalf("the %d records of %s-%d differ from the %d expected records", len(got), topic, partition, len(want))
	}
}

func (s *site) commit(group, topic string, offset int64) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: offset, LeaderEpoch: -1, Metadata: "of " + group})
	s.check(s.admin.CommitAllOffsets(s.Context(), group, offsets))
}

// checkpoint returns the newest translation of a group's upstream offset in partition 0.
func (s *site) checkpoint(source, group, topic string, upstream int64) (downstream int64, err error) {
	records, err := s.read(source+".checkpoints.internal", 0, 0)
	for _, r := range slices.Backward(records) {
		key, value := kbin.Reader{Src: r.Key}, kbin.Reader{Src: r.Value}
		if key.String() == group && key.String() == topic && key.Int32() == 0 && value.Int16() == 0 && value.Int64() == upstream {
			return value.Int64(), nil
		}
	}
	return 0, errors.Join(fmt.Errorf("group %s has no checkpoint for offset %d", group, upstream), err)
}

// process is a running MirrorMaker of either implementation.
type process struct {
	*testing.T
	cmd  *exec.Cmd
	path string // of its output
}

func start(t *testing.T, cmd *exec.Cmd) *process {
	p := &process{t, cmd, filepath.Join(t.TempDir(), "output")}
	output := must(os.Create(p.path))
	defer output.Close()
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		coverage.Save(cmd.Process, cmd.Wait)
		p.kill()
		if t.Failed() {
			text := p.output()
			t.Logf("output of process %d:\n%s", cmd.Process.Pid, text[max(len(text)-6000, 0):])
		}
	})
	return p
}

// settings writes an mm2.properties file with short intervals for a flow from A to B.
func settings(t *testing.T, a, b string, more ...string) string {
	path := filepath.Join(t.TempDir(), "mm2.properties")
	lines := append([]string{
		"clusters=A,B", "A.bootstrap.servers=" + a, "B.bootstrap.servers=" + b, "A->B.enabled=true", "listeners=http://127.0.0.1:0", "offset.storage.partitions=3",
		"refresh.topics.interval.seconds=1", "emit.checkpoints.interval.seconds=1", "moldau.commit.interval.ms=20", "moldau.status.interval.ms=200",
		"B.session.timeout.ms=3000", "B.heartbeat.interval.ms=300",
	}, more...)
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func startMaker(t *testing.T, file string) *process {
	return start(t, exec.Command(node.Binary(t), "connect-mirror-maker", file))
}

func (p *process) output() string { return string(must(os.ReadFile(p.path))) }

// await waits until the output matches, and returns the last group of the match.
func (p *process) await(pattern string) string {
	p.Helper()
	var match []string
	wait.For(p.T, waitTimeout, func() error {
		if match = regexp.MustCompile(pattern).FindStringSubmatch(p.output()); match == nil {
			return fmt.Errorf("the output does not match %s", pattern)
		}
		return nil
	})
	return match[len(match)-1]
}

// awaitMetric waits until a line of the metrics matches.
func (p *process) awaitMetric(pattern string) {
	p.Helper()
	url := p.await(`ready mirrormaker=(\S+)\n`)
	wait.For(p.T, waitTimeout, func() error {
		resp := must(http.Get(url + "/metrics"))
		defer resp.Body.Close()
		if text := must(io.ReadAll(resp.Body)); !regexp.MustCompile(`(?m)^moldau_mirrormaker_` + pattern + `$`).Match(text) {
			return fmt.Errorf("no metric matches %s:\n%s", pattern, strings.Join(regexp.MustCompile(`(?m)^moldau_mirrormaker_.*`).FindAllString(string(text), -1), "\n"))
		}
		return nil
	})
}

func (p *process) signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) } // the process may have exited

func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	_ = p.cmd.Wait()
}

func (p *process) stop() error {
	p.signal(syscall.SIGTERM)
	return p.cmd.Wait()
}
