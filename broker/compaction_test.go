package broker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/faultfs"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/tune"
)

// A group that commits continuously grows __consumer_offsets to at most a few MB, although no
// segment ever fills up. A coordinator that loads the compacted log finds all of the latest
// commits.
func TestCommittedOffsetsAreCompacted(t *testing.T) {
	fsys := memfs.New()
	soon := config.Property{Name: "log.cleaner.backoff.ms", Value: "0"}
	n := startNode(t, fsys, soon)
	c := n.client()
	c.createTopic("t", 3)
	awaitCoordinator(c, "g")
	for i := range int64(2) { // offsets that are committed only once are retained too
		if code := c.commit("g", "t", int32(i), 100+i); code != kafka.ErrNone {
			t.Fatal(code)
		}
	}
	text := strings.Repeat("x", 4000)
	last := int64(0)
	for deadline := time.Now().Add(testTimeout); !n.events.has("log-cleaned topic=__consumer_offsets"); last++ {
		req := commitRequest("g", "t", last)
		req.Topics[0].Partitions[0].Partition, req.Topics[0].Partitions[0].Metadata = 2, &text
		if code := kafka.ErrorCode(c.roundTrip(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode); code != kafka.ErrNone {
			t.Fatal(code)
		}
		if time.Now().After(deadline) {
			t.Fatalf("nothing is compacted after %d commits", last)
		}
	}
	n.stop()
	n = startIncarnation(t, fsys, 8, soon)
	defer n.stop()
	c = n.client()
	for partition, want := range []int64{100, 101, last - 1} {
		if got, err := c.committed("g", "t", int32(partition)); err != nil || got != want {
			t.Errorf("committed of partition %d is %d, want %d: %v", partition, got, want, err)
		}
	}
	if size := sizeOf(t, fsys, "data", kafka.OffsetsTopicName); size > 6<<20 {
		t.Errorf("%d commits take %d bytes", last, size)
	}
}

// Compaction that failed because the disk was full resumes without a restart once space is
// available.
func TestCompactionResumesAfterFullDisk(t *testing.T) {
	fsys := faultfs.New(memfs.New(), sysclock.New())
	heal := fsys.Add(faultfs.Rule{Ops: []faultfs.Op{faultfs.OpCreate}, Pattern: "*.cleaned", Err: vfs.ErrNoSpace})
	n := startTuned(t, fsys, 7, tune.Params{SegmentBytesMax: 1000}, config.Property{Name: "log.cleaner.backoff.ms", Value: "0"})
	defer n.stop()
	c := n.client()
	c.createTopic("t", 1, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
	for range 20 {
		if r := c.produce("t", 0, -1, records(t, batch.CodecNone, strings.Repeat("x", 300))); r.ErrorCode != 0 {
			t.Fatal(r)
		}
	}
	n.awaitEvent(c, "log-cleaning-waits topic=t")
	heal()
	n.awaitEvent(c, "log-cleaned topic=t")
	if kept, _, err := parseRun(c.fetch("t", 0, 0).RecordBatches); err != nil || len(kept) > 5 {
		t.Errorf("%d records of one key are left: %v", len(kept), err)
	}
}

// awaitEvent sends harmless requests until the node has emitted an event that contains text.
func (n *node) awaitEvent(c *client, text string) {
	n.t.Helper()
	for deadline := time.Now().Add(testTimeout); !n.events.has(text); c.hasTopic("t") {
		if time.Now().After(deadline) {
			n.t.Fatalf("no event %q", text)
		}
	}
}

// sizeOf returns the size of a topic's logs in bytes.
func sizeOf(t *testing.T, fsys *memfs.FS, dir, topic string) (size int64) {
	partitionDirs, err := fsys.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range partitionDirs {
		if !strings.HasPrefix(f.Name, topic+"-") {
			continue
		}
		files, err := fsys.List(fmt.Sprint(dir, "/", f.Name))
		if err != nil {
			t.Fatal(err)
		}
		for _, i := range files {
			if strings.HasSuffix(i.Name, ".log") {
				size += i.Size
			}
		}
	}
	return size
}
