package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/internal/client/mirroring"
	"github.com/moldau/moldau/internal/client/mirroring/topicrestore"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// restoreSite is a cluster with encryption, an object store and backups on request.
type restoreSite struct {
	t          *testing.T
	dir, seeds string
}

func newRestoreSite(t *testing.T) (s *restoreSite, flags []string) {
	s = &restoreSite{t: t, dir: t.TempDir()}
	s.check(os.WriteFile(filepath.Join(s.dir, "key"), []byte(strings.Repeat("5a", 32)), 0o600))
	s.check(os.Mkdir(filepath.Join(s.dir, "store"), 0o700))
	return s, node.SetFlags("moldau.store.url=file://"+s.dir+"/store", "moldau.backup.enable=true", "moldau.backup.interval.ms=3600000",
		"moldau.encryption.key=file://"+s.dir+"/key", "log.retention.check.interval.ms=100", "log.cleaner.backoff.ms=100",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2")
}

func (s *restoreSite) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *restoreSite) try(input, line string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), node.Binary(s.t), append(strings.Fields(line), "-b", s.seeds)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("moldau %s: %w\n%s", line, err, out)
	}
	return strings.Join(strings.Fields(string(out)), " "), nil
}

func (s *restoreSite) run(input, line string) string {
	s.t.Helper()
	out, err := s.try(input, line)
	s.check(err)
	return out
}

func (s *restoreSite) expect(line, want string) {
	s.t.Helper()
	if got := s.run("", line); !strings.Contains(got, want) {
		s.t.Fatalf("moldau %s:\n got %.500s\nwant %.500s", line, got, want)
	}
}

func (s *restoreSite) expectFailure(line, want string) {
	s.t.Helper()
	if out, err := s.try("", line); !strings.Contains(fmt.Sprint(err), want) {
		s.t.Fatalf("moldau %s: got %q and %v, want an error with %q", line, out, err, want)
	}
}

func (s *restoreSite) client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(strings.Split(s.seeds, ",")...))...)
	s.check(err)
	s.t.Cleanup(client.Close)
	return client
}

func (s *restoreSite) deleteRecords(topic string, partition int32, before int64) {
	deleted, err := kadm.NewClient(s.client()).DeleteRecords(s.t.Context(), kadm.Offsets{topic: {partition: {Topic: topic, Partition: partition, At: before}}})
	s.check(errors.Join(err, deleted.Error()))
}

// records returns the committed records of a partition with their offsets.
func (s *restoreSite) records(topic string, partition int) string {
	s.t.Helper()
	return s.run("", fmt.Sprintf(`consume %s -p %d -e --read-committed -f %%o:%%T:%%k:%%v\n`, topic, partition))
}

// transact writes transactions to two partitions, and aborts every third. The last one stays open.
func (s *restoreSite) transact(topic string, count, valueBytes int) (abortLast func()) {
	client, ctx := s.client(kgo.TransactionalID(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression())), s.t.Context()
	for n := range count + 1 {
		s.check(client.BeginTransaction())
		for p := range int32(2) {
			s.check(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: p, Value: fmt.Appendf(nil, "%0*d", valueBytes, n)}).FirstErr())
		}
		if n < count {
			s.check(client.EndTransaction(ctx, n%3 != 1))
		}
	}
	return func() { s.check(client.EndTransaction(ctx, kgo.TryAbort)) }
}

func TestRestoreTopic(t *testing.T) {
	s, flags := newRestoreSite(t)
	n := node.Start(t, node.Options{Flags: append(flags, node.SetFlags("moldau.audit.file="+s.dir+"/audit")...)})
	s.seeds = n.Kafka
	s.run("", "tenant create shop --prefix shop. --member alice")
	s.run("", "topic create shop.orders -p 3 -c remote.storage.enable=true -c segment.bytes=1048576 -c local.retention.bytes=1")
	s.run("", "topic create prices -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0")
	s.run("", "topic create secret emptied")
	s.run("a\nb\n", "produce emptied")
	s.deleteRecords("emptied", 0, 2)
	abortLast := s.transact("shop.orders", 9, 300_000)
	s.run("a\nb\nc\n", "produce shop.orders -p 2")
	s.deleteRecords("shop.orders", 2, 1)
	s.deleteRecords("shop.orders", 1, 2)
	s.run("", "group reset readers --topic shop.orders --to-offset 2")
	s.run("classified\n", "produce secret")
	wait.For(t, time.Minute, func() error {
		s.run("k:v\n", "produce prices -k :")
		_, err := os.Stat(n.Data + "/shop.orders-0/00000000000000000000.log")
		return wait.Expect(err != nil && !strings.HasPrefix(s.records("prices", 0), "0:"), "nothing is offloaded or compacted")
	})
	at := strings.Fields(s.run("", "backup now"))[5]
	abortLast()
	want := []string{s.records("shop.orders", 0), s.records("shop.orders", 1), s.records("shop.orders", 2)}
	configs, prices := s.run("", "config describe topic shop.orders"), strings.Fields(s.records("prices", 0))
	s.run("k:later\n", "produce prices -k :")
	s.run("", "topic delete shop.orders secret")
	s.run("", "backup now")

	s.expectFailure("backup restore --topic prices", "never overwrites")
	s.expectFailure("backup restore --topic absent", "has the topic absent")
	s.expectFailure("backup restore --topic shop.orders -r 2", "--replicas")
	s.expect("backup restore --topic shop.orders --dry-run", "2 1 3")
	s.expect("backup restore --topic shop.orders --groups", "restored topic shop.orders")
	for p := range want {
		if got := s.records("shop.orders", p); got != want[p] || got == "" {
			t.Errorf("partition %d has %d bytes of records, want %d", p, len(got), len(want[p]))
		}
	}
	s.expect("config describe topic shop.orders", configs)
	s.expect("group describe readers", "shop.orders 1 2 ")
	s.transact("shop.orders", 1, 1)
	if got := strings.Fields(s.records("shop.orders", 0)); len(got) != len(strings.Fields(want[0]))+1 {
		t.Errorf("after another transaction, there are %d records", len(got))
	}
	s.run("", "backup restore --topic prices --as old --at "+at)
	if got := s.records("old", 0); !strings.HasSuffix(got, prices[len(prices)-1]) {
		t.Errorf("the compacted topic has %q, want %q", got, prices)
	}
	s.run("", "backup restore --topic emptied --as empty")
	s.run("c\n", "produce empty")
	if got := s.records("empty", 0); !strings.HasPrefix(got, "3:") {
		t.Errorf("the topic without records continues with %q", got)
	}
	s.run("", "keys generate --add "+s.dir+"/key")
	s.run("", "keys shred secret")
	s.expectFailure("backup restore --topic secret --at "+at, "was shredded")
	log, err := os.ReadFile(s.dir + "/audit")
	s.check(err)
	if !strings.Contains(string(log), `"request":"RestoreTopic","resource":"TOPIC","name":"prices"`) {
		t.Errorf("the audit log has no restore:\n%s", log)
	}
}

// afterWrites calls a function when a client has sent a number of requests.
type afterWrites struct {
	left atomic.Int64
	call func()
}

func (a *afterWrites) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	if a.left.Add(-1) == 0 {
		a.call()
	}
}

// TestRestoreTopicIsInterrupted stops the command after each of its requests, and sometimes a broker.
func TestRestoreTopicIsInterrupted(t *testing.T) {
	peer.Heavy(t)
	s, flags := newRestoreSite(t)
	c := node.StartCluster(t, flags...)
	s.seeds = c.Seeds()
	s.run("", "topic create t -p 2 -r 3")
	abortLast := s.transact("t", 5, 1)
	s.deleteRecords("t", 1, 4)
	s.run("", "group reset readers --topic t --to-offset 6")
	s.run("", "backup now")
	abortLast()
	want := s.records("t", 0) + s.records("t", 1)
	observer := &mirroring.Cluster{Client: s.client(), Clock: sysclock.New(), Timeout: time.Minute}
	for requests, interrupted := int64(1), true; interrupted; requests++ {
		name := fmt.Sprint("t", requests)
		ctx, cancel := context.WithCancel(t.Context())
		hook := &afterWrites{call: cancel}
		hook.left.Store(requests)
		client := s.client(kgo.WithHooks(hook))
		cluster := &mirroring.Cluster{Client: client, Clock: sysclock.New(), Timeout: time.Minute}
		r, err := topicrestore.Prepare(ctx, cluster, sysclock.Entropy{}, topicrestore.Options{Topic: "t", As: name, Groups: true})
		if err == nil {
			err = r.Run(ctx, func(int) {})
		}
		interrupted = ctx.Err() != nil
		if !interrupted {
			s.check(err)
		}
		cancel()
		client.Close()
		s.requireUnavailable(observer, name)
		if requests%10 == 0 {
			victim := int32(requests%3 + 1)
			c.Kill(victim)
			s.check(c.Restart(victim))
		}
		wait.For(t, 2*time.Minute, func() error { // the interrupted request may still take effect
			_, err := s.try("", "backup restore --topic t --groups --as "+name)
			if strings.Contains(fmt.Sprint(err), "never overwrites") {
				return nil
			}
			return err
		})
		if got := s.records(name, 0) + s.records(name, 1); got != want {
			t.Fatalf("after %d requests: got %q, want %q", requests, got, want)
		}
		s.expect("group describe readers", name+" 1 6 ")
		topic, err := observer.Lookup(t.Context(), name)
		if err != nil || topic.Replicas != 3 {
			t.Fatalf("topic %+v: %v", topic, err)
		}
		s.run("", "topic delete "+name)
	}
}

// requireUnavailable checks that nothing treats a topic as complete while it is being copied.
func (s *restoreSite) requireUnavailable(c *mirroring.Cluster, name string) {
	topic, err := c.Lookup(s.t.Context(), name)
	if err != nil || topic == nil || topic.State() != "following" {
		return
	}
	calls := topic.Calls(0)
	wait.For(s.t, time.Minute, func() error {
		c.Fetch(s.t.Context(), calls[:1], false)
		c.List(s.t.Context(), calls[1:], mirroring.HighWatermark())
		return wait.Expect(errors.Is(calls[0].Err, kerr.OffsetNotAvailable) && errors.Is(calls[1].Err, kerr.OffsetNotAvailable), "%v, %v", calls[0].Err, calls[1].Err)
	})
	s.expectFailure("mirror failover", "no mirror topic")
	s.expect("backup status", "the restore of topic "+name+" is not finished")
	if _, err := s.try("x\n", "produce "+name); !strings.Contains(fmt.Sprint(err), "POLICY_VIOLATION") {
		s.t.Fatalf("a producer got %v", err)
	}
}
