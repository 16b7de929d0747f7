package broker_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/base/waits"
	"github.com/moldau/moldau/internal/protocol/backupapi"
	"github.com/moldau/moldau/internal/protocol/operation"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// awaitWaits waits until a node reports exactly these waits.
func (c *cluster) awaitWaits(id int32, want ...waits.Cause) {
	c.t.Helper()
	c.await(fmt.Sprintf("the waits %v on node %d", want, id), func() bool {
		var s observe.Snapshot
		c.nodes[id].broker.Snapshot(&s)
		return slices.EqualFunc(s.Waits, want, func(w waits.Wait, cause waits.Cause) bool { return w.Cause == cause })
	})
}

var (
	quickCleaner  = config.Property{Name: "log.cleaner.backoff.ms", Value: "10"}
	noCleaner     = config.Property{Name: "log.cleaner.enable", Value: "false"}
	waitsForStore = waits.Cause{Reason: waits.ObjectStore, Topic: "t"}
)

// startWithoutFirstCleaner starts three nodes, of which node 1 compacts nothing.
func (c *repairCluster) startWithoutFirstCleaner() {
	c.t.Helper()
	c.begin(1, append(slices.Clone(c.properties), noCleaner)...)
	c.start(2, 3)
	c.nodes[1].awaitReady()
}

func (c *repairCluster) put(key string, value []byte) {
	c.t.Helper()
	cl := c.leaderOf("t")
	defer cl.conn.Close()
	raw := encoded(c.t, batch.BuilderOptions{}, batch.NewRecord{Timestamp: time.Now().UnixMilli(), Key: []byte(key), Value: value})
	c.await("an append", func() bool { return cl.produce("t", 0, -1, raw).ErrorCode == 0 })
}

func TestHeldTombstonesNameTheirReplica(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts the nodes of a cluster")
	}
	c := newRepairCluster(t, quickCleaner)
	c.startWithoutFirstCleaner()
	c.createLedBy("t", []int32{2, 1}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0", "internal.segment.bytes=1000")
	c.put("filler", make([]byte, 200))
	c.put("deleted", nil)
	c.await("a held tombstone", func() bool {
		c.put("filler", make([]byte, 200))
		return c.nodes[2].events.has("tombstones-held-from=1 held-by=1 held-reason=compaction")
	})
	c.awaitWaits(2, waits.Cause{Reason: waits.Compaction, Topic: "t", Peer: "1"})
	c.stop(1)
	c.start(1)
	c.awaitWaits(2)
}

// Both replicas have a local start within their first segment, and only node 2 has compacted that segment.
func TestCopyOfAWholeLogWaitsForTheStore(t *testing.T) {
	if testing.Short() {
		t.Skip("restarts the nodes of a cluster")
	}
	w := newTierCluster(t, quickCleaner, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	c := &repairCluster{w.cluster, w.properties}
	c.startWithoutFirstCleaner()
	c.createLedBy("t", []int32{1, 2}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=1750", "min.insync.replicas=1")
	for range 25 {
		c.put("k", make([]byte, 100))
	}
	c.awaitEvent(2, "log-cleaned topic=t partition=0 end=20")
	w.client = w.nodes[1].client()
	w.alterTopic("cleanup.policy=delete", "remote.storage.enable=true")
	c.awaitUpload(20)
	c.stopAll()
	c.setLocalStart(1, 5)
	c.setLocalStart(2, 5)
	c.start(1, 2, 3)
	c.awaitCommittedOn(1, 25)

	w.bucket.fail(simstore.ErrUnavailable)
	c.corrupt(1, 100, 13)
	c.verify(1)
	c.awaitEvent(1, "offset 0 is below the local start, and the object store does not return it")
	c.awaitWaits(1, waitsForStore)
	w.bucket.inject(nil)
	c.awaitEvent(1, "method=log copied")
	c.awaitWaits(1)
}

func (c *repairCluster) awaitUpload(end int64) {
	c.t.Helper()
	c.await("the upload", func() bool {
		root := c.nodes[1].broker.Image().TopicByName("t").Partition(0).Root
		return root != nil && root.End >= end
	})
}

func TestVerificationShowsCorruptionBelowTheLocalStart(t *testing.T) {
	w := newTierWorld(t, oftenScrubbed)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750")
	w.write(0, 25)
	c := &repairCluster{cluster: w.cluster}
	c.awaitUpload(20)
	w.stop(1)
	c.setLocalStart(1, 15)
	w.restart()
	w.bucket.fail(simstore.ErrUnavailable)
	c.corrupt(1, 100, 13)
	c.awaitEvent(1, "no-good-copy")
	corrupt := c.verify(1).Corrupt.String()
	missing := c.request(1, repairapi.Request{Op: repairapi.OpStatus}).Missing.String()
	if corrupt != "13" || missing != "13" {
		t.Errorf("the corrupt offsets are %q, and the missing offsets are %q", corrupt, missing)
	}
}

// The repair of node 1 cannot end. As a follower, it still tells the controller not to elect it.
func TestCorruptFollowerRepeatsItsHandOver(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several handovers")
	}
	c := newRepairCluster(t)
	c.begin(1, append(slices.Clone(c.properties), noCleaner, config.Property{Name: "log.cleaner.io.max.bytes.per.second", Value: "1"})...)
	c.properties = append(c.properties, quickCleaner)
	c.start(2, 3)
	c.nodes[1].awaitReady()
	c.createLedBy("t", []int32{1, 2, 3}, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=1000")
	const records = 20
	for range records {
		c.put("k", make([]byte, 200))
	}
	c.await("the compaction", func() bool { return max(len(c.stored(2)), len(c.stored(3))) < records/2 })
	c.corrupt(1, atChecksum, 1)
	c.verify(1)
	c.awaitEvent(1, "leadership-handed-over")
	alterations := func() (count uint64) {
		for _, n := range c.nodes { //det:ok a sum
			var s observe.Snapshot
			n.broker.Snapshot(&s)
			for _, r := range s.Requests {
				if r.Name == "AlterPartition" {
					count += r.Count
				}
			}
		}
		return count
	}
	before := alterations()
	c.await("two more requests", func() bool { return alterations() >= before+2 })
}

// Node 1 is the backup coordinator. The others cannot fence it, because it is also the only controller.
func TestBackupRequestWithoutCoordinatorIsRetriable(t *testing.T) {
	w := newTierWorld(t, append(backedUp(), unannounced)...)
	w.begin(4, append(slices.Clone(w.properties), joinFirst)...).awaitReady()
	c := w.nodes[4].client()
	c.backUp(backupapi.Now{})
	w.stop(1)
	resp := c.roundTrip(operation.NewRequest(backupapi.OpNow, backupapi.Now{})).(*kmsg.DescribeClusterResponse)
	if code := kafka.ErrorCode(resp.ErrorCode); code != kafka.ErrCoordinatorNotAvailable {
		t.Errorf("got %s", code)
	}
}
