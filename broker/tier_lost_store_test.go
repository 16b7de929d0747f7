package broker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/internal/protocol/storeapi"
)

// fillBothTiers creates "t" with 65 records on the disk, of which 60 are also in the store.
func (w *tierWorld) fillBothTiers() {
	w.t.Helper()
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750")
	w.write(0, 65)
	w.awaitOffset(replica.TimestampLatestTiered, 59)
}

// wantSegmentsKept checks that "t" has all its segments after retention has run.
func (w *tierWorld) wantSegmentsKept(witness string) {
	w.t.Helper()
	w.awaitRetention(witness)
	w.wantOffset(replica.TimestampEarliestLocal, 0)
}

// awaitRetention waits until retention has removed the segments of a new topic twice.
func (w *tierWorld) awaitRetention(witness string) {
	w.t.Helper()
	w.createTopic(witness, 1, "retention.ms=1", "file.delete.delay.ms=0")
	for offset := range int64(2) {
		w.produce(witness, 0, -1, tieredBatch(w.t, offset, w.base))
		w.eventually("retention", func() bool { return w.fetch(witness, 0, offset+1).LogStartOffset > offset })
	}
}

// The segments are the only copy until the rebuild, which may follow long after the replacement.
func TestLostStoreSuspendsLocalRetention(t *testing.T) {
	w := newTierWorld(t, config.Property{Name: "moldau.store.replacement.enable", Value: "true"})
	w.fillBothTiers()
	for _, name := range w.bucket.Bucket.Names() {
		if err := w.bucket.Delete(context.Background(), name); err != nil {
			t.Fatal(err)
		}
	}
	w.eventually("the report", func() bool { return w.nodes[1].events.has("wrong object store") })
	w.alterTopic("local.retention.bytes=0")
	w.wantSegmentsKept("lost")
	w.restart()
	w.wantSegmentsKept("restarted")
	if err := w.backupRequest(storeapi.OpReplace, storeapi.Replace{Execute: true}, new(storeapi.Replacement)); err != nil {
		t.Fatal(err)
	}
	w.restart()
	w.wantSegmentsKept("replaced")
	w.eventually("the advice", func() bool { return w.nodes[1].events.has("moldau store rebuild t:0") })
	w.wantRebuild(true, "kept 0 copied 0 uploaded 60 lost []")
	w.awaitOffset(replica.TimestampEarliestLocal, 60)
	w.wantRecords(0, 65)
}

func TestOutageSuspendsLocalRetention(t *testing.T) {
	for _, cause := range []error{simstore.ErrUnavailable, object.ErrDenied, object.ErrNoBucket} {
		t.Run(fmt.Sprint(cause), func(t *testing.T) {
			w := newTierWorld(t)
			w.fillBothTiers()
			w.bucket.fail(cause)
			w.eventually("the report", func() bool { return w.nodes[1].events.has("store-unavailable") })
			w.alterTopic("local.retention.bytes=0")
			if cause == object.ErrNoBucket {
				w.bucket.fail(simstore.ErrUnavailable) // an outage does not end the loss
			}
			w.wantSegmentsKept("witness")
			w.bucket.inject(nil)
			w.awaitOffset(replica.TimestampEarliestLocal, 60)
			w.wantUnconfirmedRemovals(0)
		})
	}
}

func (w *tierWorld) wantUnconfirmedRemovals(want int) {
	w.t.Helper()
	var metrics observe.Snapshot
	w.nodes[1].broker.Snapshot(&metrics)
	logged := w.nodes[1].events.count("tier-unconfirmed-segments-removed")
	if logged != want || metrics.Tier.UnconfirmedRemovals != uint64(want) {
		w.t.Errorf("%d removals are logged and %d counted, want %d", logged, metrics.Tier.UnconfirmedRemovals, want)
	}
}

// Records that are written during the outage stay, and only the removal without a check is reported.
func TestFullDiskRemovesCommittedUploadsDuringAnOutage(t *testing.T) {
	w := newTierWorld(t)
	w.fillBothTiers()
	w.bucket.fail(simstore.ErrUnavailable)
	w.eventually("the report", func() bool { return w.nodes[1].events.has("store-unavailable") })
	w.write(65, 95)
	w.awaitRemovalOfEarlierSegments(true)
	w.wantOffset(replica.TimestampEarliestLocal, 60)
	w.wantUnconfirmedRemovals(1)
}

// awaitRemovalOfEarlierSegments waits until the segments below offset 20 are gone. It may keep the disk nearly full.
func (w *tierWorld) awaitRemovalOfEarlierSegments(full bool) {
	w.t.Helper()
	w.eventually("the removal of the earlier segments", func() bool {
		now, err := w.disks[1].Usage("data")
		if full && err == nil {
			w.disks[1].SetCapacity((now.Total - now.Free) * 11 / 10)
		}
		return w.lookUp(0, replica.TimestampEarliestLocal).Offset >= 20
	})
}

// The tiering service is so fast here that it frees space before the shard's first tick of the replica.
func TestLostObjectKeepsItsSegmentBeforeTheFirstTick(t *testing.T) {
	onVirtualClock(t, func(t *testing.T) {
		w := newSerialTierCluster(t)
		w.tuning.Tier.Interval = time.Millisecond
		w.restart()
		w.fillBothTiers()
		w.loseObjects("-20.data")
		w.awaitRemovalOfEarlierSegments(true)
		w.wantOffset(replica.TimestampEarliestLocal, 20)
	})
}

// The store keeps its marker, so only the check before a removal can notice the loss.
func TestLostObjectKeepsItsSegment(t *testing.T) {
	for _, full := range []bool{false, true} {
		t.Run(fmt.Sprint("full=", full), func(t *testing.T) {
			w := newTierWorld(t)
			w.fillBothTiers()
			w.loseObjects("-20.data")
			usage, err := w.disks[1].Usage("data")
			if err != nil {
				t.Fatal(err)
			}
			if !full {
				w.alterTopic("local.retention.bytes=0")
			}
			w.awaitRemovalOfEarlierSegments(full)
			w.disks[1].SetCapacity(usage.Total)
			w.wantOffset(replica.TimestampEarliestLocal, 20)
			w.eventually("the advice", func() bool { return w.nodes[1].events.has("moldau store rebuild t:0") })
			w.alterTopic("local.retention.bytes=0")
			w.bucket.fail(simstore.ErrUnavailable) // an outage does not end the loss
			w.eventually("the outage", func() bool { return w.nodes[1].events.has("store-unavailable") })
			w.awaitRetention("witness")
			w.wantOffset(replica.TimestampEarliestLocal, 20)
			w.bucket.inject(nil)
			w.wantRebuild(true, "kept 50 copied 0 uploaded 10 lost []")
			w.awaitOffset(replica.TimestampEarliestLocal, 60)
			w.wantRecords(0, 65)
		})
	}
}
