package differential

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// waitTimeout limits every wait. It is not a performance assertion.
const waitTimeout = 2 * time.Minute

// frequentChecks makes the log cleaner and retention run continuously.
var frequentChecks = []string{"log.cleaner.backoff.ms=50", "log.retention.check.interval.ms=200"}

// compacted lists the topics, the script that fills each topic, and the expected contents by offset
// after compaction.
var compacted = []struct {
	topic   string
	configs map[string]string
	script  func(*scriptRunner)
	left    []string
}{
	// Tombstones and the markers of empty transactions are retained until the delete horizon.
	{"kept", map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "86400000"}, (*scriptRunner).transactions,
		[]string{"1 b=1", "3 c=", "4 d=", "6 e=1", "7 marker", "10 marker", "12 marker", "13 g=2", "14 a=3"}},
	// They are removed after the delete horizon. The marker at offset 7 stays because its
	// transaction still has a record.
	{"gone", map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"}, (*scriptRunner).transactions,
		[]string{"1 b=1", "6 e=1", "7 marker", "13 g=2", "14 a=3"}},
	// Retention deletes old records even if they are the latest for their key.
	{"both", map[string]string{"cleanup.policy": "compact,delete", "retention.ms": "86400000"}, (*scriptRunner).ages,
		[]string{"5 d=", "6 c=2"}},
}

// TestCompactsAsKafka compacts the same topics on Moldau and on Apache Kafka. The same records and
// markers must remain, and Kafka's dump tool must accept Moldau's files.
func TestCompactsAsKafka(t *testing.T) {
	tools := kafkajvm.Tools(t)
	theirs := framework.StartKafka(t, framework.Config{Properties: append(frequentChecks, "log.initial.task.delay.ms=100")})
	ours := framework.StartMoldau(t, framework.Config{Properties: frequentChecks})
	for _, s := range []struct{ name, addr string }{{"Kafka", theirs.Address()}, {"Moldau", ours.Address()}} {
		t.Run(s.name, func(t *testing.T) { compacts(t, s.addr) })
	}
	ours.Stop(1)
	var files []string
	for _, x := range compacted {
		here, err := filepath.Glob(filepath.Join(ours.Node(1).LogDirs[0], x.topic+"-0", "0*[^d]")) // skip *.deleted
		if err != nil || len(here) == 0 {
			t.Fatalf("%s has the files %v: %v", x.topic, here, err)
		}
		files = append(files, here...)
	}
	tools.DumpCompacted(t, "--files", strings.Join(files, ","))
}

// compacts runs the scripts and waits until each topic has the expected contents.
func compacts(t *testing.T, addr string) {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	p := &scriptRunner{t: t, ctx: ctx, addr: addr}
	p.plain = p.client()
	admin := kadm.NewClient(p.plain)
	for _, x := range compacted {
		configs := map[string]*string{"segment.bytes": kadm.StringPtr("1048576"), "min.cleanable.dirty.ratio": kadm.StringPtr("0")}
		for name, value := range x.configs {
			configs[name] = &value
		}
		if _, err := admin.CreateTopic(ctx, 1, 1, configs, x.topic); err != nil {
			t.Fatal(err)
		}
		p.topic, p.at = x.topic, time.Now()
		x.script(p)
		for got := []string(nil); !slices.Equal(got, x.left); got = p.read() {
			if ctx.Err() != nil {
				t.Fatalf("%s has\n%q, want\n%q", x.topic, got, x.left)
			}
			p.fill()
		}
	}
}

// scriptRunner writes to one topic at a time.
type scriptRunner struct {
	t     *testing.T
	ctx   context.Context
	addr  string
	plain *kgo.Client
	topic string
	at    time.Time // record timestamp
	fills int
}

func (p *scriptRunner) client(o ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(o, kgo.SeedBrokers(p.addr), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(c.Close)
	return c
}

// ages writes offsets 0 to 6. The first four have timestamps from two days ago.
func (p *scriptRunner) ages() {
	now := p.at
	p.at = now.Add(-48 * time.Hour)
	p.write(p.plain, "a=1", "b=1")
	p.fill()
	p.at = now
	p.write(p.plain, "c=1", "d=", "c=2")
}

// transactions writes the offsets 0 to 14.
func (p *scriptRunner) transactions() {
	p.write(p.plain, "a=1", "b=1", "c=1", "c=", "d=")
	p.transaction(kgo.TryCommit, "a=2", "e=1")
	p.transaction(kgo.TryAbort, "b=9", "f=9")
	p.transaction(kgo.TryCommit, "g=1")
	p.write(p.plain, "g=2", "a=3")
}

// write sends each record in its own batch. "k=" is a tombstone.
func (p *scriptRunner) write(c *kgo.Client, records ...string) {
	p.t.Helper()
	for _, text := range records {
		k, v, _ := strings.Cut(text, "=")
		r := &kgo.Record{Topic: p.topic, Key: []byte(k), Timestamp: p.at}
		if v != "" {
			r.Value = []byte(v)
		}
		if err := c.ProduceSync(p.ctx, r).FirstErr(); err != nil {
			p.t.Fatalf("%s to %s: %v", text, p.topic, err)
		}
	}
}

func (p *scriptRunner) transaction(end kgo.TransactionEndTry, records ...string) {
	p.t.Helper()
	c := p.client(kgo.TransactionalID(p.topic + records[0]))
	if err := c.BeginTransaction(); err != nil {
		p.t.Fatal(err)
	}
	p.write(c, records...)
	if err := c.EndTransaction(p.ctx, end); err != nil {
		p.t.Fatal(err)
	}
	// Kafka responds before it writes the marker, so the next record could overtake the marker.
	admin := kadm.NewClient(p.plain)
	for p.end(admin.ListCommittedOffsets) < p.end(admin.ListEndOffsets) {
	}
}

// end returns the offset that list reports for the topic.
func (p *scriptRunner) end(list func(context.Context, ...string) (kadm.ListedOffsets, error)) int64 {
	p.t.Helper()
	ends, err := list(p.ctx, p.topic)
	if err != nil {
		p.t.Fatal(err)
	}
	end, _ := ends.Lookup(p.topic, 0)
	return end.Offset
}

// filler is the key prefix of the records that fill segments. The keys are unique, so segments stay
// too large to merge and old records never share a segment with new ones.
const filler = "filler"

// fill rolls the active segment, because Kafka never compacts the active segment.
func (p *scriptRunner) fill() {
	p.t.Helper()
	value := make([]byte, 600<<10)
	_, _ = rand.Read(value) // never fails
	for range 2 {
		p.fills++
		p.write(p.plain, fmt.Sprint(filler, p.fills, "=", string(value)))
	}
}

// read lists the topic's records and markers, except for the filler.
func (p *scriptRunner) read() (all []string) {
	p.t.Helper()
	end := p.end(kadm.NewClient(p.plain).ListEndOffsets)
	c := p.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{p.topic: {0: kgo.NewOffset().AtStart()}}), kgo.KeepControlRecords())
	defer c.Close()
	for next := int64(0); next < end; {
		fetches := c.PollFetches(p.ctx)
		if err := fetches.Err(); err != nil {
			p.t.Fatalf("read %s at %d of %d: %v; so far %q", p.topic, next, end, err, all)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			switch {
			case r.Attrs.IsControl():
				all = append(all, fmt.Sprintf("%d marker", r.Offset))
			case !strings.HasPrefix(string(r.Key), filler):
				all = append(all, fmt.Sprintf("%d %s=%s", r.Offset, r.Key, r.Value))
			}
		})
	}
	return all
}
