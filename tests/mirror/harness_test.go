package mirror

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const waitTimeout = 5 * time.Minute

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same[T any](got, want T) error {
	if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
		return fmt.Errorf("got %s, want %s", g, w)
	}
	return nil
}

func contains(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			t.Fatalf("%q is missing from:\n%s", part, text)
		}
	}
}

// cluster is a cluster with a client.
type cluster struct {
	t       *testing.T
	node    *node.Node // nil for Apache Kafka
	address string
	opts    []kgo.Opt
	client  *kgo.Client
	*kadm.Client
}

// start starts a node with properties. It keeps its address across restarts.
func start(t *testing.T, properties ...string) *cluster {
	t.Helper()
	n := node.Start(t, options(t, "", "", properties))
	c := connect(t, n.Kafka)
	c.node = n
	return c
}

func options(t *testing.T, data, address string, properties []string) node.Options {
	t.Helper()
	if address == "" {
		address = ports.Address(t)
	}
	o := node.Options{Data: data, Listens: true, Flags: []string{"--listen", address, "--controller-listen", ports.Address(t)}}
	for _, p := range append([]string{"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "log.cleaner.backoff.ms=20"}, properties...) {
		if strings.HasPrefix(p, "--") {
			o.Flags = append(o.Flags, p)
		} else {
			o.Flags = append(o.Flags, "--set", p)
		}
	}
	return o
}

func connect(t *testing.T, address string, opts ...kgo.Opt) *cluster {
	t.Helper()
	c := &cluster{t: t, address: address, opts: opts}
	c.client = c.newClient()
	c.Client = kadm.NewClient(c.client)
	return c
}

func (c *cluster) newClient(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	client, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(c.address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10 * time.Millisecond), kgo.ProducerLinger(0),
		kgo.UnknownTopicRetries(1000), kgo.RequestTimeoutOverhead(time.Minute),
	}, c.opts, opts)...)
	must(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

func (c *cluster) create(topic string, partitions int32, properties ...string) {
	c.t.Helper()
	configs := map[string]*string{}
	for _, p := range properties {
		name, value, _ := strings.Cut(p, "=")
		configs[name] = &value
	}
	_, err := c.CreateTopic(c.t.Context(), partitions, -1, configs, topic)
	must(c.t, err)
}

// write writes one batch. A value such as "k=v" has a key, and "k=" is a tombstone.
func write(t *testing.T, client *kgo.Client, topic string, partition int32, values ...string) {
	t.Helper()
	must(t, tryWrite(t.Context(), client, topic, partition, values...))
}

func tryWrite(ctx context.Context, client *kgo.Client, topic string, partition int32, values ...string) error {
	var records []*kgo.Record
	for _, v := range values {
		r := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(v)}
		if key, value, ok := strings.Cut(v, "="); ok {
			if r.Key, r.Value = []byte(key), nil; value != "" {
				r.Value = []byte(value)
			}
		}
		records = append(records, r)
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

func (c *cluster) write(topic string, partition int32, values ...string) {
	c.t.Helper()
	write(c.t, c.client, topic, partition, values...)
}

// begin returns a client with an open transaction.
func (c *cluster) begin(id string) *kgo.Client {
	c.t.Helper()
	client := c.newClient(kgo.TransactionalID(id), kgo.TransactionTimeout(10*time.Minute))
	must(c.t, client.BeginTransaction())
	return client
}

// end ends a transaction and waits for its markers, which are written after the response.
func (c *cluster) end(client *kgo.Client, how kgo.TransactionEndTry) {
	c.t.Helper()
	must(c.t, client.EndTransaction(c.t.Context(), how))
	wait.For(c.t, waitTimeout, func() error {
		ending, err := c.ListTransactions(c.t.Context(), nil, []string{"PrepareCommit", "PrepareAbort"})
		return errors.Join(err, same(len(ending), 0))
	})
}

func (c *cluster) offsets(list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string) (offsets []int64) {
	listed, _ := list(c.t.Context(), topic) // a failure gives a result that callers do not expect
	for p := range int32(len(listed[topic])) {
		offsets = append(offsets, listed[topic][p].Offset)
	}
	return offsets
}

func (c *cluster) ends(topic string) []int64   { return c.offsets(c.ListEndOffsets, topic) }
func (c *cluster) starts(topic string) []int64 { return c.offsets(c.ListStartOffsets, topic) }

// read returns the committed records of a partition as offset:value.
func (c *cluster) read(topic string, partition int32) string {
	c.t.Helper()
	out := moldau(c.t, "consume", topic, "-b", c.address, "--partition", fmt.Sprint(partition), "--exit-at-end", "--read-committed", "--format", "json")
	var list []string
	for line := range strings.Lines(out) {
		var r struct {
			Offset int64
			Value  string
		}
		must(c.t, json.Unmarshal([]byte(line), &r))
		list = append(list, fmt.Sprintf("%d:%s", r.Offset, r.Value))
	}
	return strings.Join(list, " ")
}

func (c *cluster) commit(group, topic string, partition int32, at int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, Partition: partition, At: at, LeaderEpoch: -1, Metadata: "note"})
	must(c.t, c.CommitAllOffsets(c.t.Context(), group, offsets))
}

func (c *cluster) committed(group, topic string, partition int32) string {
	fetched, err := c.FetchOffsets(c.t.Context(), group)
	if o, ok := fetched.Lookup(topic, partition); ok {
		return fmt.Sprint(o.At, " ", o.Metadata)
	}
	return fmt.Sprint("none ", err)
}

func (c *cluster) deleteRecords(topic string, partition int32, before int64) error {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, before, -1)
	deleted, err := c.DeleteRecords(c.t.Context(), offsets)
	if err == nil {
		err = deleted.Error()
	}
	return err
}

func (c *cluster) config(topic, name string) string {
	described, _ := c.DescribeTopicConfigs(c.t.Context(), topic) // a failure gives no value
	for _, r := range described {
		for _, entry := range r.Configs {
			if entry.Key == name {
				return entry.MaybeValue()
			}
		}
	}
	return ""
}

// status returns the status of the only mirror that writes to the cluster.
func (c *cluster) status() mirrorinfo.Status {
	all, _ := mirrorinfo.Read(c.t.Context(), c.client, time.Now().UnixMilli()) // a failure gives no status
	if len(all) != 1 {
		return mirrorinfo.Status{}
	}
	return all[0]
}

// reportedEnds returns the target's end offsets of a topic according to a status.
func reportedEnds(s mirrorinfo.Status, topic string) (ends []int64) {
	for _, t := range s.Topics {
		if t.Topic != topic {
			continue
		}
		for _, p := range t.Partitions {
			ends = append(ends, p.TargetEnd)
		}
	}
	return ends
}

// awaitReason waits until a topic's first partition has a state and a reason.
func (c *cluster) awaitReason(topic string, state mirrorinfo.State, reason string) {
	c.t.Helper()
	wait.For(c.t, waitTimeout, func() error {
		s := c.status()
		for _, t := range s.Topics {
			if p := t.Partitions[0]; t.Topic == topic && p.State == state && strings.Contains(p.Reason, reason) {
				return nil
			}
		}
		return fmt.Errorf("topic %s is not %s with %q: %+v", topic, state, reason, s)
	})
}

func runMirror(t *testing.T, from, to *cluster, settings ...string) *node.ServiceProcess {
	t.Helper()
	return node.StartService(t, "mirror", to.address, append([]string{"source.bootstrap.servers=" + from.address, "sync.interval.ms=100"}, settings...)...)
}

// stop stops an instance as SIGTERM does, and waits until it has exited.
func stop(t *testing.T, p *node.ServiceProcess) {
	t.Helper()
	must(t, p.Process.Signal(syscall.SIGTERM))
	_, err := p.Process.Wait()
	must(t, err)
}

// awaitCopies waits until topics have the same end offsets in both clusters.
func awaitCopies(t *testing.T, from, to *cluster, topics ...string) {
	t.Helper()
	for _, topic := range topics {
		wait.For(t, waitTimeout, func() error {
			if err := errors.Join(same(to.ends(topic), from.ends(topic)), same(to.config(topic, "moldau.mirror.state"), "following")); err != nil {
				return fmt.Errorf("topic %s: %w; status %+v", topic, err, to.status())
			}
			return nil
		})
	}
}

func try(t *testing.T, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, node.Binary(t), append(args, "--timeout", "1m")...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return out.String() + errs.String(), err
	}
	return out.String(), nil
}

// moldau runs a command that must succeed, and returns its output.
func moldau(t *testing.T, args ...string) string {
	t.Helper()
	out, err := try(t, args...)
	if err != nil {
		t.Fatalf("moldau %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// operate runs a subcommand of moldau mirror that must succeed.
func operate(t *testing.T, verb string, from, to *cluster, args ...string) string {
	t.Helper()
	out := moldau(t, append([]string{"mirror", verb, "--from", from.address, "--to", to.address}, args...)...)
	t.Logf("moldau mirror %s %s\n%s", verb, strings.Join(args, " "), out)
	return out
}

// rejected runs a subcommand of moldau mirror that must fail.
func rejected(t *testing.T, verb string, from, to *cluster, args ...string) string {
	t.Helper()
	out, err := try(t, append([]string{"mirror", verb, "--from", from.address, "--to", to.address}, args...)...)
	if err == nil {
		t.Fatalf("moldau mirror %s succeeded:\n%s", verb, out)
	}
	t.Logf("moldau mirror %s %s\n%s", verb, strings.Join(args, " "), out)
	return out
}

func get(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	must(t, err)
	return string(body)
}
