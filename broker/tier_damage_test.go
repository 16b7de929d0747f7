package broker_test

import (
	"fmt"
	"testing"

	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/disk/vfs"
)

// firstUnuploaded is the segment that follows the objects of tierWorld.fill.
const firstUnuploaded = "data/t-0/00000000000000000060.log"

func TestTierDoesNotUploadACorruptSegment(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.bucket.fail(simstore.ErrUnavailable)
	w.write(65, 75)
	w.eventually("the outage", func() bool { return w.nodes[1].events.has("store-unavailable") })
	if err := change(w.disks[1], firstUnuploaded, func(f vfs.File, _ int64) error {
		_, err := f.WriteAt([]byte("x"), 100)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	w.bucket.inject(nil)
	w.eventually("the failed upload", func() bool { return w.nodes[1].events.has("cannot read the log at offset 60") })
	if got := w.bucket.objects("-60.data"); len(got) > 0 {
		t.Errorf("the corrupt segment was uploaded as %s", got)
	}
}

func TestTierDoesNotUploadACorruptLeaderEpoch(t *testing.T) {
	w := newTierWorld(t)
	w.fill()
	w.restart() // starts a new leader epoch
	w.awaitOffset(replica.TimestampLatest, 65)
	w.bucket.fail(simstore.ErrUnavailable)
	w.write(65, 85)
	w.eventually("the outage", func() bool { return w.nodes[1].events.has("store-unavailable") })
	if err := change(w.disks[1], "data/t-0/00000000000000000070.log", func(f vfs.File, _ int64) error {
		const leaderEpochAt = 12
		_, err := f.WriteAt(make([]byte, 4), leaderEpochAt)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	w.bucket.inject(nil)
	w.eventually("an upload or the corruption", func() bool {
		return len(w.bucket.objects("-70.data")) > 0 || w.nodes[1].events.has("corruption-found")
	})
	if got := w.bucket.objects("-70.data"); len(got) > 0 {
		t.Errorf("the corrupt segment was uploaded as %s", got)
	}
}

// The only replica loses records that were not uploaded. After its unclean election, the records on
// both sides of the gap are readable.
func TestTierBridgesLostRecords(t *testing.T) {
	w := newTierWorld(t)
	w.fill("unclean.leader.election.enable=true")
	w.bucket.fail(simstore.ErrUnavailable)
	w.write(65, 95)
	w.stop(1)
	if err := w.disks[1].Remove(firstUnuploaded); err != nil {
		t.Fatal(err)
	}
	w.bucket.inject(nil)
	w.restart()
	w.awaitOffset(replica.TimestampLatestTiered, 89)
	w.wantOffset(replica.TimestampEarliest, 0)
	w.wantRecords(0, 60)
	w.wantRecords(70, 95)
	w.wantConsumerShapes("t")
	if !w.nodes[1].events.has("tier-records-lost") {
		t.Error("the loss was not reported")
	}
}

// The lost segment has the marker of a transaction whose first records are in the store.
func TestTierReplacesTheMarkersOfLostRecords(t *testing.T) {
	for commit, want := range map[bool]any{false: batch.ControlAbort, true: batch.ControlCommit} {
		t.Run(fmt.Sprint("commit=", commit), func(t *testing.T) {
			w := newTierWorld(t)
			w.createTopic("t", 1, tieredTopic("unclean.leader.election.enable=true")...)
			w.writeTransaction(commit)
			w.awaitOffset(replica.TimestampEarliestLocal, 30)
			w.bucket.fail(simstore.ErrUnavailable)
			w.write(36, 65)
			w.stop(1)
			if err := w.disks[1].Remove("data/t-0/00000000000000000030.log"); err != nil {
				t.Fatal(err)
			}
			w.bucket.inject(nil)
			w.restart()
			w.awaitOffset(replica.TimestampLatestTiered, 59)
			if got := w.markersFrom(30); got != fmt.Sprint([]any{30, want}) {
				t.Errorf("got the markers %s, want %v at offset 30", got, want)
			}
			w.wantRecords(40, 65)
			w.wantConsumerShapes("t")
		})
	}
}
