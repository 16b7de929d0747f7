package broker_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
)

// Retention is checked every log.retention.check.interval.ms.
func TestRetentionCheckInterval(t *testing.T) {
	n := startNode(t, memfs.New(), config.Property{Name: "log.retention.check.interval.ms", Value: "100"})
	defer n.stop()
	c := n.client()
	c.createTopic("t", 1, "retention.ms=1", "file.delete.delay.ms=0")
	if p := c.produce("t", 0, -1, records(t, batch.CodecNone, "old")); p.ErrorCode != 0 {
		t.Fatal(kafka.ErrorCode(p.ErrorCode))
	}
	c.eventually("the deletion of the expired record", func() bool { return c.listOffset("t", 0, -2).Offset == 1 })
}

// A commit that does not become durable within offsets.commit.timeout.ms gets a response, even if
// the disk hangs for longer.
func TestCommitTimeout(t *testing.T) {
	fsys := faultfs.New(memfs.New(), sysclock.New())
	n, err := launch(t, fsys, 1, &eventLog{}, config.Property{Name: "offsets.commit.timeout.ms", Value: "50"},
		config.Property{Name: "offsets.topic.num.partitions", Value: "1"})
	if err != nil {
		t.Fatal(err)
	}
	c := n.client()
	c.createTopic("t", 1)
	awaitCoordinator(c, "g")
	commit := func(at int64) { // retried as clients do, because a busy host may exceed the timeout
		t.Helper()
		for deadline := time.Now().Add(testTimeout); ; {
			code := c.commit("g", "t", 0, at)
			if code == kafka.ErrNone {
				return
			}
			if code != kafka.ErrCoordinatorNotAvailable || time.Now().After(deadline) {
				t.Fatal(code)
			}
		}
	}
	commit(1)
	hold := make(chan struct{})
	remove := fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Pattern: "data/__consumer_offsets-0/*", Hold: hold})
	journal := fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpSync}, Pattern: "data/*", Hold: hold})
	if code := c.commit("g", "t", 0, 2); code != kafka.ErrCoordinatorNotAvailable {
		t.Errorf("a commit to a disk that hangs: %s", code)
	}
	fetch := &kmsg.OffsetFetchRequest{Version: 7, Group: "g"} // its response would include that commit
	if code := kafka.ErrorCode(c.roundTrip(fetch).(*kmsg.OffsetFetchResponse).ErrorCode); code != kafka.ErrCoordinatorLoadInProgress {
		t.Errorf("a look at commits that are not durable: %s", code)
	}
	remove()
	journal()
	close(hold)
	commit(3)
	n.stop()
}

// With flush.messages=1, the acknowledged records of a topic with `os` durability survive a power
// loss, as in Kafka. Without it, some do not.
func TestFlushMessages(t *testing.T) {
	t.Parallel()
	const count = 5
	for _, flush := range []string{"1", "9223372036854775807"} {
		lost := 0
		for seed := range uint64(6) {
			mem := memfs.New()
			n := startNode(t, mem)
			c := n.client()
			c.createTopic("t", 1, "moldau.durability=os", "flush.messages="+flush)
			for i := range int16(count) {
				if p := c.produce("t", 0, 1-2*(i%2), records(t, batch.CodecNone, "x")); p.ErrorCode != 0 {
					t.Fatal(kafka.ErrorCode(p.ErrorCode))
				}
			}
			left := mem.CrashClone(rand.New(rand.NewPCG(seed, 3)))
			n.stop()
			n = startIncarnation(t, left, 100+seed)
			if got, err := n.client().readAll("t", 0); err != nil || len(got) < count {
				lost++
			}
			n.stop()
		}
		if (lost > 0) != (flush != "1") {
			t.Errorf("flush.messages=%s: %d of 6 power losses took an acknowledged record", flush, lost)
		}
	}
}

// Coordinators load with a buffer of any size.
func TestOffsetsLoadBuffer(t *testing.T) {
	mem := memfs.New()
	small := []config.Property{{Name: "offsets.load.buffer.size", Value: "1"}, {Name: "offsets.topic.num.partitions", Value: "1"}}
	n := startNode(t, mem, small...)
	c := n.client()
	c.createTopic("t", 1)
	awaitCoordinator(c, "g")
	for at := range int64(20) {
		if code := c.commit("g", "t", 0, at); code != kafka.ErrNone {
			t.Fatal(code)
		}
	}
	n.stop()
	n = startIncarnation(t, mem, 8, small...)
	defer n.stop()
	c = n.client()
	awaitCoordinator(c, "g")
	if at, err := c.committed("g", "t", 0); err != nil || at != 19 {
		t.Errorf("committed %d, %v", at, err)
	}
}

// A page of DescribeTopicPartitions has at most max.request.partition.size.limit partitions.
func TestPartitionSizeLimit(t *testing.T) {
	n := startNode(t, memfs.New(), config.Property{Name: "max.request.partition.size.limit", Value: "2"})
	defer n.stop()
	c := n.client()
	c.createTopic("t", 5)
	resp := c.roundTrip(&kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: 2000}).(*kmsg.DescribeTopicPartitionsResponse)
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 2 || resp.NextCursor == nil || resp.NextCursor.Partition != 2 {
		t.Errorf("got %+v", resp)
	}
}

// Values with which no broker could start are also rejected at run time. They would leave no
// connection, not even one to undo the change.
func TestUnusableSettings(t *testing.T) {
	n := startNode(t, memfs.New())
	defer n.stop()
	c := n.client()
	for _, id := range []string{"", "1"} {
		if code := c.alterBroker(id, "max.connections.per.ip", "0"); code != kafka.ErrInvalidRequest {
			t.Errorf("a limit of zero connections, broker %q: %s", id, code)
		}
	}
	c.setBroker("", "max.connections.per.ip.overrides", "127.0.0.1:100")
	c.setBroker("", "max.connections.per.ip", "0")
	if code := c.alterBroker("1", "max.connections.per.ip.overrides", ""); code != kafka.ErrInvalidRequest {
		t.Errorf("none on one broker: %s", code)
	}
	n.client().createTopic("t", 1)
}
