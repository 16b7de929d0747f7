package differential

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// The special timestamps of ListOffsets. The one for the largest timestamp is not compared, because
// Kafka ignores the store for it (KAFKA-17552).
const (
	latest        = -1
	earliest      = -2
	earliestLocal = -4
	latestTiered  = -5
	pendingUpload = -6
)

// TestTiersAsKafka runs the same scenarios on Moldau and on Apache Kafka with LocalTieredStorage, and
// compares the responses.
func TestTiersAsKafka(t *testing.T) {
	theirs := framework.StartKafka(t, framework.Config{
		Properties: slices.Concat(kafkajvm.TieredStorage(t), frequentChecks, []string{"log.initial.task.delay.ms=100"}),
	})
	ours := framework.StartMoldau(t, framework.Config{
		Properties: []string{frequentChecks[1], "moldau.store.url=file://" + t.TempDir()},
	})
	at := time.Now().Add(-time.Minute) // before the timestamps of the markers
	for _, scenario := range []struct {
		topic string
		run   func(*tierRunner)
	}{
		{"reads", (*tierRunner).reads},
		{"retention", (*tierRunner).retention},
		{"switches", (*tierRunner).switches},
		{"invalid", (*tierRunner).invalid},
	} {
		t.Run(scenario.topic, func(t *testing.T) {
			var seen [2][]string
			for i, addr := range []string{theirs.Address(), ours.Address()} {
				ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
				defer cancel()
				r := &tierRunner{scriptRunner: scriptRunner{t: t, ctx: ctx, addr: addr, topic: scenario.topic, at: at}, start: at}
				r.plain = r.client()
				r.admin = kadm.NewClient(r.plain)
				scenario.run(r)
				seen[i] = r.seen
			}
			for i, kafka := range seen[0] {
				if t.Log(kafka); seen[1][i] != kafka {
					t.Errorf("different responses:\n Kafka %s\nMoldau %s", kafka, seen[1][i])
				}
			}
		})
	}
}

// tierRunner records what one broker responds.
type tierRunner struct {
	scriptRunner
	admin *kadm.Client
	start time.Time
	seen  []string
}

func (r *tierRunner) note(format string, args ...any) {
	r.seen = append(r.seen, fmt.Sprintf(format, args...))
}

// tiered makes a topic upload each closed segment immediately and then remove it from the disk.
const tiered = "remote.storage.enable=true local.retention.bytes=1 remote.copy.lag.bytes=0"

// reads covers transactions, lookups by time and DeleteRecords in the store.
func (r *tierRunner) reads() {
	r.create(r.topic, tiered)
	r.write(r.plain, "a=1")
	r.offsets("before the first upload")
	r.at = r.start.Add(9 * time.Second) // timestamps do not ascend
	r.write(r.plain, "b=1")
	r.at = r.start.Add(time.Second)
	r.transaction(kgo.TryAbort, "c=9", "d=9")
	r.fill()
	r.transaction(kgo.TryCommit, "e=1")
	open := r.client(kgo.TransactionalID("spans-segments"))
	r.must(open.BeginTransaction())
	r.write(open, "f=9")
	r.fill()
	r.must(open.EndTransaction(r.ctx, kgo.TryAbort))
	r.await("the marker", func() bool { return r.end(r.admin.ListCommittedOffsets) == r.end(r.admin.ListEndOffsets) })
	r.at = r.start.Add(2 * time.Second)
	r.moveToStore()
	r.offsets("uploaded")
	r.contents()
	for _, after := range []time.Duration{0, time.Millisecond, 9 * time.Second, time.Hour} {
		r.note("lookup at +%v: %s", after, r.describe(r.start.Add(after).UnixMilli()))
	}
	r.deleteRecords(3)
	r.offsets("after DeleteRecords")
	r.contents()
	r.note("lookup below the start: %s", r.describe(r.start.UnixMilli()))
	r.note("fetch below the start: %v", r.fetchError(2))
	r.note("fetch above the end: %v", r.fetchError(1000))
}

// retention expires records that are only in the store.
func (r *tierRunner) retention() {
	r.create(r.topic, tiered+" retention.ms=-1")
	r.at = r.start.Add(-48 * time.Hour)
	r.write(r.plain, "a=1")
	r.fill()
	r.at = r.start
	r.fill()
	r.write(r.plain, "b=1")
	r.moveToStore()
	r.alter("retention.ms=86400000")
	r.await("retention", func() bool { return r.list(earliest).Offset >= 3 })
	r.offsets("after retention")
	r.contents()
}

// switches enables tiering for an existing topic, stops uploads and disables tiering.
func (r *tierRunner) switches() {
	r.create(r.topic, "")
	r.write(r.plain, "a=1")
	r.fill()
	r.offsets("not tiered")
	r.alter(tiered)
	r.moveToStore()
	r.contents()
	r.alter("remote.storage.enable=false")
	r.alter("cleanup.policy=compact")
	r.alter("remote.log.copy.disable=true")
	r.alter("remote.log.copy.disable=true local.retention.bytes=-2")
	r.offsets("read-only")
	r.contents()
	r.alter("remote.storage.enable=false remote.log.delete.on.disable=true")
	r.await("the deletion", func() bool { return r.list(earliest).Offset > 0 })
	r.offsets("disabled")
	r.contents()
}

func (r *tierRunner) invalid() {
	for i, configs := range []string{
		"cleanup.policy=compact",
		"retention.ms=1000 local.retention.ms=2000",
		"retention.ms=1000 local.retention.ms=-1",
		"retention.bytes=1000 local.retention.bytes=2000",
		"retention.bytes=1000 local.retention.bytes=-1",
		"local.retention.ms=1000 remote.copy.lag.ms=2000",
		"local.retention.ms=1000 remote.log.copy.disable=true",
		"retention.ms=-1 local.retention.ms=-1",
	} {
		r.create(fmt.Sprint(r.topic, i), "remote.storage.enable=true "+configs)
	}
}

func (r *tierRunner) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatalf("%s: %v", r.addr, err)
	}
}

func (r *tierRunner) await(what string, done func() bool) {
	r.t.Helper()
	if err := wait.Until(r.ctx, func() error { return wait.Expect(done(), "waiting for %s", what) }); err != nil {
		r.t.Fatalf("%s: %v; responses so far: %q", r.addr, err, r.seen)
	}
}

func (r *tierRunner) create(topic, configs string) {
	all := map[string]*string{"segment.bytes": kadm.StringPtr("1048576")}
	for _, config := range strings.Fields(configs) {
		name, value, _ := strings.Cut(config, "=")
		all[name] = &value
	}
	resp, err := r.admin.CreateTopic(r.ctx, 1, 1, all, topic)
	r.note("create with %s: %v %s", configs, err, resp.ErrMessage)
}

func (r *tierRunner) alter(configs string) {
	var changes []kadm.AlterConfig
	for _, config := range strings.Fields(configs) {
		name, value, _ := strings.Cut(config, "=")
		changes = append(changes, kadm.AlterConfig{Name: name, Value: &value})
	}
	resp, err := r.admin.AlterTopicConfigs(r.ctx, changes, r.topic)
	r.must(err)
	r.note("alter %s: %v %s", configs, resp[0].Err, resp[0].ErrMessage)
}

// moveToStore waits until only one new filler record is on disk, and all other records are uploaded.
func (r *tierRunner) moveToStore() {
	r.fill()
	last := r.end(r.admin.ListEndOffsets) - 1
	r.await("the upload", func() bool { return r.list(earliestLocal).Offset == last && r.list(latestTiered).Offset == last-1 })
}

func (r *tierRunner) list(timestamp int64) kmsg.ListOffsetsResponseTopicPartition {
	req, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = timestamp
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: r.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	resp, err := req.RequestWith(r.ctx, r.plain)
	r.must(err)
	return resp.Topics[0].Partitions[0]
}

func (r *tierRunner) describe(timestamp int64) string {
	p := r.list(timestamp)
	return fmt.Sprintf("error %d, offset %d, timestamp %d, epoch %d", p.ErrorCode, p.Offset, p.Timestamp, p.LeaderEpoch)
}

func (r *tierRunner) offsets(state string) {
	for _, timestamp := range []int64{latest, earliest, earliestLocal, latestTiered, pendingUpload} {
		r.note("%s, ListOffsets %d: %s", state, timestamp, r.describe(timestamp))
	}
}

// contents records what consumers read with both isolation levels.
func (r *tierRunner) contents() {
	r.note("read_uncommitted: %q", r.read())
	c := r.client(kgo.ConsumeTopics(r.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer c.Close()
	var keys []string
	for next, end := int64(0), r.end(r.admin.ListEndOffsets); next < end; {
		fetches := c.PollFetches(r.ctx)
		r.must(fetches.Err())
		fetches.EachRecord(func(x *kgo.Record) { next, keys = x.Offset+1, append(keys, fmt.Sprintf("%d %s", x.Offset, x.Key)) })
	}
	r.note("read_committed: %q", keys)
}

func (r *tierRunner) deleteRecords(below int64) {
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: r.topic, At: below})
	resp, err := r.admin.DeleteRecords(r.ctx, offsets)
	r.must(err)
	r.note("DeleteRecords below %d: %v, low watermark %d", below, resp[r.topic][0].Err, resp[r.topic][0].LowWatermark)
}

func (r *tierRunner) fetchError(offset int64) error {
	topics, err := r.admin.ListTopics(r.ctx, r.topic)
	r.must(err)
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
	req.Topics = []kmsg.FetchRequestTopic{{Topic: r.topic, TopicID: topics[r.topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(r.ctx, r.plain.SeedBrokers()[0])
	r.must(err)
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
