package broker_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/disk/object/simstore"
	"github.com/moldau/moldau/disk/vfs"
)

// The store has the first 30 records of a transaction, and the only replica loses the marker at offset 35.
// A copy of the log learns the outcome only from a marker.
func TestUncleanElectionReplacesMarkers(t *testing.T) {
	for _, c := range []struct {
		end    int64 // of the damaged log
		marker int64
	}{{25, 30}, {30, 30}, {33, 33}} {
		for commit, want := range map[bool]any{false: batch.ControlAbort, true: batch.ControlCommit} {
			t.Run(fmt.Sprintf("end=%d,commit=%t", c.end, commit), func(t *testing.T) {
				w := newTierWorld(t)
				w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750", "unclean.leader.election.enable=true")
				w.writeTransaction(commit)
				w.awaitOffset(replica.TimestampLatestTiered, 29)
				w.stop(1)
				w.cutLog(c.end)
				w.restart()
				w.awaitOffset(replica.TimestampLatest, c.marker+1)
				w.write(c.marker+1, 65)
				w.alterTopic("local.retention.bytes=0")
				w.eventually("the removal of the segment", func() bool { return w.lookUp(0, replica.TimestampEarliestLocal).Offset > c.marker })
				if got := w.markersFrom(c.marker); got != fmt.Sprint([]any{c.marker, want}) {
					t.Errorf("got the markers %s, want %v at offset %d", got, want, c.marker)
				}
				w.wantRecords(c.marker+1, 65)
			})
		}
	}
}

// The former leader has other records at the offset of the new marker, and replaces them when it returns.
func TestUncleanElectionOfFollowerReplacesMarkers(t *testing.T) {
	w := newTierCluster(t)
	w.voters(w.properties...)
	w.createLedBy("__transaction_state", []int32{1}, "cleanup.policy=compact", "min.insync.replicas=1")
	w.createLedBy("t", []int32{1, 2}, "remote.storage.enable=true", "internal.segment.bytes=1750", "min.insync.replicas=1", "unclean.leader.election.enable=true")
	w.client = w.nodes[1].client()
	w.stop(2)
	w.await("one replica in sync", func() bool { return len(w.seen("t").ISR) == 1 })
	w.writeTransaction(false)
	w.awaitOffset(replica.TimestampLatestTiered, 29)
	w.stop(1)
	again := append(w.properties, config.Property{Name: "controller.quorum.voters", Value: threeVoters})
	w.begin(2, again...).awaitReady()
	w.client = w.nodes[2].client()
	w.awaitOffset(replica.TimestampLatest, 31)
	w.write(31, 34)
	w.begin(1, again...).awaitReady()
	w.await("two replicas in sync", func() bool { return len(w.seen("t").ISR) == 2 })
	w.stop(2)
	w.client = w.nodes[1].client()
	w.awaitOffset(replica.TimestampLatest, 34)
	if got, want := w.markersFrom(30), fmt.Sprint([]any{30, batch.ControlAbort}); got != want {
		t.Errorf("got the markers %s, want %s", got, want)
	}
	w.wantRecords(31, 34)
}

// A marker that the log still has is not repeated. Only transactions wait for that finding.
func TestUncleanElectionWaitsForMarkers(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750", "unclean.leader.election.enable=true")
	w.writeTransaction(false)
	w.write(36, 38)
	w.awaitOffset(replica.TimestampLatestTiered, 29)
	w.stop(1)
	if err := change(w.disks[1], "data/t-0/00000000000000000030.log", func(f vfs.File, size int64) error { return f.Truncate(size - 1) }); err != nil {
		t.Fatal(err)
	}
	w.bucket.fail(simstore.ErrUnavailable)
	w.restart()
	w.awaitOffset(replica.TimestampLatest, 37)
	w.write(37, 38)
	if code := w.abortUnknown(); code != kafka.ErrNotLeaderOrFollower {
		t.Errorf("a marker during the outage returns %s", code)
	}
	w.bucket.inject(nil)
	w.eventually("the end of the wait", func() bool { return w.abortUnknown() == kafka.ErrNone })
	if got, want := w.markersFrom(30), fmt.Sprint([]any{35, batch.ControlAbort, 38, batch.ControlAbort}); got != want {
		t.Errorf("got the markers %s, want %s", got, want)
	}
}

// The leader stops before it has written the marker. Its next leader epoch must still know that it is missing.
func TestSearchForMarkersOutlastsItsLeader(t *testing.T) {
	w := newTierWorld(t)
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750", "unclean.leader.election.enable=true")
	w.writeTransaction(false)
	w.awaitOffset(replica.TimestampLatestTiered, 29)
	w.stop(1)
	w.cutLog(33)
	w.bucket.fail(simstore.ErrUnavailable)
	w.restart()
	w.awaitOffset(replica.TimestampLatest, 33)
	w.createTopic("other", 1) // follows any proposal of the leader
	w.restart()
	w.bucket.inject(nil)
	w.awaitOffset(replica.TimestampLatest, 34)
	if got, want := w.markersFrom(33), fmt.Sprint([]any{33, batch.ControlAbort}); got != want {
		t.Errorf("got the markers %s, want %s", got, want)
	}
}

// The records of the transaction were uploaded long before the last object, whose timestamps are even later.
func TestSearchForMarkersIgnoresTimestamps(t *testing.T) {
	w := newTierCluster(t)
	wrong := &wrongClock{}
	w.clocks = map[int32]*wrongClock{1: wrong}
	w.base += (30 * time.Minute).Milliseconds()
	w.restart()
	w.createTopic("t", 1, "remote.storage.enable=true", "internal.segment.bytes=1750", "unclean.leader.election.enable=true",
		"remote.copy.lag.ms=36000000", "remote.copy.lag.bytes=4000")
	s, p := w.openTransaction(5, batch.NewRecord{Timestamp: w.base, Value: []byte(tieredValue(0))})
	w.write(5, 35)
	s.prepare(3, endTxn(p, true))
	s.ended(p.id)
	w.awaitOffset(replica.TimestampLatestTiered, 9)
	w.stop(1)
	wrong.aheadMs.Store((20 * time.Minute).Milliseconds())
	w.restart()
	w.alterTopic("remote.copy.lag.ms=0", "remote.copy.lag.bytes=0")
	w.awaitOffset(replica.TimestampLatestTiered, 29)
	w.stop(1)
	w.cutLog(25)
	w.restart()
	w.awaitOffset(replica.TimestampLatest, 31)
	if got, want := w.markersFrom(30), fmt.Sprint([]any{30, batch.ControlCommit}); got != want {
		t.Errorf("got the markers %s, want %s", got, want)
	}
}

// abortUnknown writes the abort marker of a producer that has no records to "t".
func (w *tierWorld) abortUnknown() kafka.ErrorCode {
	req := &kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: 1 << 40, Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}},
	}}}
	return kafka.ErrorCode(w.roundTrip(req).(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode)
}

// cutLog removes the offsets from end on from a stopped log that writeTransaction has filled.
func (w *tierWorld) cutLog(end int64) {
	w.t.Helper()
	segment := func(base int64) string { return fmt.Sprintf("data/t-0/%020d.log", base) }
	first, err := w.disks[1].Stat(segment(0))
	for base := end - end%segmentRecords; err == nil && base <= 30; base += segmentRecords {
		if base > end {
			err = w.disks[1].Remove(segment(base))
			continue
		}
		err = change(w.disks[1], segment(base), func(f vfs.File, _ int64) error { return f.Truncate(first.Size / segmentRecords * (end - base)) })
	}
	if err != nil {
		w.t.Fatal(err)
	}
}
