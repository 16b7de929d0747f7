package broker_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/protocol/repairapi"
)

// behindNodeOne starts a cluster in which node 1 does not compact, and creates a compacted topic whose
// tombstones expire at once. It returns a function that appends a record and returns its offset.
func (c *repairCluster) behindNodeOne() (put func(key string, value []byte) int64) {
	c.begin(1, append(slices.Clone(c.properties), config.Property{Name: "log.cleaner.enable", Value: "false"})...)
	c.start(2, 3)
	c.nodes[1].awaitReady()
	c.createLedBy("t", []int32{2, 1, 3}, "cleanup.policy=compact", "delete.retention.ms=0", "min.cleanable.dirty.ratio=0", "internal.segment.bytes=1000")
	leader := c.leaderOf("t")
	return func(key string, value []byte) (offset int64) {
		raw := encoded(c.t, batch.BuilderOptions{}, batch.NewRecord{Timestamp: 1, Key: []byte(key), Value: value})
		c.await("an append", func() bool {
			resp := leader.produce("t", 0, -1, raw)
			offset = resp.BaseOffset
			return resp.ErrorCode == 0
		})
		return offset
	}
}

// has reports whether a node's log contains a text.
func (c *repairCluster) has(id int32, text string) bool {
	return slices.ContainsFunc(c.stored(id), func(b storedBatch) bool { return strings.Contains(string(b.raw), text) })
}

// If node 2 removed the tombstone while node 1 has the deleted record, then a log that starts on node 1
// and continues on node 2 would revive the key. The uploads of two leaders form such a log.
func TestTombstoneWaitsForAllCleaners(t *testing.T) {
	c := newRepairCluster(t, config.Property{Name: "log.cleaner.backoff.ms", Value: "10"})
	put := c.behindNodeOne()
	put("revenant", []byte("deleted-value"))
	put("revenant", nil)
	c.await("the expiry of the tombstone", func() bool {
		put("filler", make([]byte, 200))
		return c.nodes[2].events.has("tombstones-held-from=1") || !c.has(2, "revenant")
	})
	if !c.has(1, "deleted-value") || c.has(2, "deleted-value") || !c.has(2, "revenant") {
		t.Fatalf("the deleted value is on node 1: %t, and on node 2: %t. Node 2 has the tombstone: %t",
			c.has(1, "deleted-value"), c.has(2, "deleted-value"), c.has(2, "revenant"))
	}
	c.stop(1)
	c.start(1)
	c.await("the removal of the tombstone", func() bool {
		put("filler", make([]byte, 200))
		return !c.has(1, "revenant") && !c.has(2, "revenant") && !c.has(3, "revenant")
	})
}

// A topic that is no longer compacted may be tiered. A replica with older metadata must not learn of a
// cleaning that ends after the uploads have begun.
func TestFormerlyCompactedLogCountsAsNotCleaned(t *testing.T) {
	c := newRepairCluster(t, config.Property{Name: "log.cleaner.backoff.ms", Value: "10"})
	put := c.behindNodeOne()
	leader := c.leaderOf("t")
	req := repairapi.Request{Op: repairapi.OpCleaned, Logs: []repairapi.Log{{TopicID: leader.topicIDs()["t"]}}}
	cleaned := func() int64 { return c.request(2, req).Cleaned[0] }
	c.await("a cleaning", func() bool {
		put("filler", make([]byte, 200))
		return cleaned() > 0
	})
	leader.setTopic("t", "cleanup.policy", "delete")
	c.await("the offset 0", func() bool { return cleaned() == 0 })
}
