package replica

import (
	"slices"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// tieredReplica returns broker 1's replica of a tiered partition. Its disk has the committed offsets
// 10 to 29 of epoch 3 in two segments.
func tieredReplica(leader int32, root *metarecord.Root) (*Replica, *Ready) {
	segments := []seglog.Segment{seglog.EmptySegment(10, 0), seglog.EmptySegment(20, 0)}
	segments[0].Size, segments[1].Size = 1000, 1000
	cfg := testConfig()
	cfg.Tier = TierConfig{LocalRetentionMs: -1, LocalRetentionBytes: -1}
	r := New(cfg, seglog.State{
		LogStart: 10, End: 30, HighWatermark: 30, Segments: segments, Epochs: []seglog.EpochStart{{Epoch: 3, Offset: 10}},
		Evidence: seglog.Evidence{Clean: true, LastEpoch: 3, End: 30},
	})
	ready := &Ready{}
	r.Apply(Times{}, Role{
		Leader: leader, LeaderEpoch: 5, PartitionEpoch: 5, ISR: []int32{leader}, Replicas: []int32{1, 2},
		BrokerEpochs: []int64{10, 20}, MinISR: 1, Tiered: true, Root: root,
	}, ready)
	return r, ready
}

// rootTo returns a root with the offsets from 2 to end. Epoch 1 lasts until offset 6, where the given
// epoch starts.
func rootTo(end int64, epoch int32) *metarecord.Root {
	return &metarecord.Root{Tiered: true, Start: 2, End: end, Epochs: []metarecord.RootEpoch{{Epoch: 1}, {Epoch: epoch, Offset: 6}}}
}

// TestFetchBelowLocalStart checks which offsets are read from the object store. A follower whose
// metadata is behind returns a retriable error for offsets that it finds in neither tier.
func TestFetchBelowLocalStart(t *testing.T) {
	for _, c := range []struct {
		leader          int32
		rootEnd, offset int64
		code            kafka.ErrorCode
		remote          bool
	}{
		{1, 20, 1, kafka.ErrOffsetOutOfRange, false},
		{1, 20, 2, kafka.ErrNone, true},
		{1, 20, 10, kafka.ErrNone, false},
		{2, 8, 7, kafka.ErrNone, true},
		{2, 8, 8, kafka.ErrOffsetNotAvailable, false},
	} {
		r, _ := tieredReplica(c.leader, rootTo(c.rootEnd, 3))
		a := r.Fetch(Fetch{Offset: c.offset, CurrentLeaderEpoch: 5, LastFetchedEpoch: NoEpoch, MaxBytes: 100})
		if a.Code != c.code || (a.Remote != nil) != c.remote || c.remote && (a.Plan.From != c.offset || a.Plan.UpTo != c.rootEnd) {
			t.Errorf("%+v: %s, remote %t, plan %+v", c, a.Code.Name(), a.Remote != nil, a.Plan)
		}
	}
}

// A follower can adopt its leader's local start before it learns that the topic is tiered. A consumer that may
// take it for the leader must not reset its position.
func TestFollowerSendsAConsumerBelowItsStartToTheLeader(t *testing.T) {
	for _, c := range []struct {
		leader, epoch int32
		want          kafka.ErrorCode
	}{
		{2, NoEpoch, kafka.ErrNotLeaderOrFollower},
		{2, 5, kafka.ErrOffsetOutOfRange},
		{1, NoEpoch, kafka.ErrOffsetOutOfRange},
	} {
		r, _ := tieredReplica(c.leader, nil)
		if a := r.Fetch(Fetch{Offset: 5, CurrentLeaderEpoch: c.epoch, LastFetchedEpoch: NoEpoch}); a.Code != c.want {
			t.Errorf("%+v: got %s", c, a.Code.Name())
		}
	}
}

// TestConsumersWaitForRebuild has roots from before a recovery of the quorum, which end below the local start.
func TestConsumersWaitForRebuild(t *testing.T) {
	partial := rootTo(7, 3)
	partial.Since = 30
	for _, root := range []*metarecord.Root{{Tiered: true, Start: 2, End: 2}, partial} {
		root.LeaderEpoch = -1
		r, _ := tieredReplica(1, root)
		if a := r.Fetch(Fetch{Offset: 8, CurrentLeaderEpoch: 5, LastFetchedEpoch: NoEpoch, MaxBytes: 100}); a.Code != kafka.ErrNone || a.LogStart != 2 || a.Available > 0 {
			t.Errorf("root %+v: the fetch returns %+v", root, a)
		}
		if a := r.ListOffset(ListOffset{CurrentLeaderEpoch: NoEpoch}); a.Code != kafka.ErrOffsetNotAvailable {
			t.Errorf("root %+v: the search for a timestamp returns %+v", root, a)
		}
	}
}

// TestTieredOffsets checks the special timestamps of KIP-405, KIP-1005 and KIP-1023, and that leader
// epochs that exist only in the object store are known.
func TestTieredOffsets(t *testing.T) {
	r, _ := tieredReplica(1, rootTo(20, 3))
	for timestamp, want := range map[int64]EpochEnd{
		TimestampEarliest:              {Offset: 2, Epoch: 1},
		TimestampEarliestLocal:         {Offset: 10, Epoch: 3},
		TimestampLatestTiered:          {Offset: 19, Epoch: 3},
		TimestampEarliestPendingUpload: {Offset: 20, Epoch: 3},
	} {
		if a := r.ListOffset(ListOffset{Timestamp: timestamp, CurrentLeaderEpoch: NoEpoch}); (EpochEnd{a.Code, a.LeaderEpoch, a.Offset}) != want {
			t.Errorf("timestamp %d: got %+v, want %+v", timestamp, a, want)
		}
	}
	if got := r.EpochEnd(NoEpoch, 2); got != (EpochEnd{Epoch: 1, Offset: 6}) {
		t.Errorf("the end of epoch 2 is %+v, want the end of epoch 1 at offset 6", got)
	}
}

// TestFreeSpace checks that a replica removes only segments that are completely in the object store
// (rule T2), and none if its log contradicts the root.
func TestFreeSpace(t *testing.T) {
	for _, c := range []struct {
		root       *metarecord.Root
		localStart int64
	}{{rootTo(19, 3), 10}, {rootTo(20, 3), 20}, {rootTo(20, 4), 10}} {
		r, ready := tieredReplica(2, c.root)
		r.FreeSpace(ready)
		if s := r.Status(); s.LocalStart != c.localStart || s.LogStart != 2 {
			t.Errorf("root %+v: local start %d and log start %d, want %d and 2", c.root, s.LocalStart, s.LogStart, c.localStart)
		}
	}
}

// TestElectedReplicaRestartsAtRoot checks that a replica neither leads nor serves if its log ends below the
// root's end or has another epoch there (rule T3). It restarts its log only for the current root.
func TestElectedReplicaRestartsAtRoot(t *testing.T) {
	for root, restarts := range map[*metarecord.Root]bool{rootTo(30, 3): false, rootTo(31, 3): true, rootTo(20, 4): true} {
		r, ready := tieredReplica(1, root)
		if s := r.TierState(Times{}); s.Leading == restarts || s.AwaitsRestart != restarts {
			t.Errorf("root %+v: leading %t, awaits a restart %t", root, s.Leading, s.AwaitsRestart)
		}
		fetch := Fetch{Offset: root.End, CurrentLeaderEpoch: r.role.LeaderEpoch, LastFetchedEpoch: NoEpoch}
		if code := r.Fetch(fetch).Code; (code == kafka.ErrNotLeaderOrFollower) != restarts {
			t.Errorf("root %+v: a fetch at its end returns %s", root, code.Name())
		}
		for _, offered := range []*metarecord.Root{rootTo(25, 3), root} {
			ready.Reset()
			r.RestartAtRoot(Times{}, offered, nil, ready)
			if got := slices.ContainsFunc(ready.Ops, func(op seglog.Op) bool { return op.Kind == seglog.OpRestartAt }); got != (restarts && offered == root) {
				t.Errorf("root %+v, offered %+v: restarted %t", root, offered, got)
			}
		}
		if code := r.Fetch(fetch).Code; (code == kafka.ErrNotLeaderOrFollower) != restarts {
			t.Errorf("root %+v: a fetch before the disk has finished returns %s", root, code.Name())
		}
	}
}

// TestLocalStartWaitsForHighWatermark elects a replica whose high watermark is below the root's start.
// Its followers adopt the start and the high watermark of each response.
func TestLocalStartWaitsForHighWatermark(t *testing.T) {
	segment := seglog.EmptySegment(10, 0)
	segment.Size = 1000
	r := New(testConfig(), seglog.State{
		LogStart: 10, End: 30, HighWatermark: 15, Segments: []seglog.Segment{segment}, Epochs: []seglog.EpochStart{{Epoch: 3, Offset: 10}},
		Evidence: seglog.Evidence{Clean: true, LastEpoch: 3, End: 30},
	})
	var ready Ready
	r.Apply(Times{}, Role{
		Leader: 1, LeaderEpoch: 5, PartitionEpoch: 5, ISR: []int32{1, 2}, Replicas: []int32{1, 2},
		BrokerEpochs: []int64{10, 20}, MinISR: 1, Tiered: true, Root: &metarecord.Root{Tiered: true, Start: 25, End: 25},
	}, &ready)
	for _, c := range []struct{ durable, start int64 }{{15, 15}, {20, 20}, {30, 25}} {
		p := Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 5, Durable: c.durable, DurableEpoch: 3, LogStart: 10}
		r.DurableReport(Times{}, p, &ready)
		r.Tick(Times{}, &ready)
		a := r.FollowerFetch(Times{}, p, Fetch{Offset: 30, LastFetchedEpoch: 3}, &ready)
		if a.LogStart != c.start || a.HighWatermark != c.durable {
			t.Errorf("the follower gets the start %d and the high watermark %d, want %d and %d", a.LogStart, a.HighWatermark, c.start, c.durable)
		}
	}
}

// leaderWithTransaction returns a leader whose log of ten records has an open transaction of producer 7.
func leaderWithTransaction(recovering bool) (*Replica, *Ready) {
	r, ready := leaderOfTen(func(*Role) {})
	r.log.Producers().Append(&seglog.Batch{BaseOffset: 1, ProducerID: 7, Transactional: true})
	role := r.role
	role.LeaderEpoch++
	role.PartitionEpoch++
	role.Recovering = recovering
	role.Tiered = true
	role.Root = &metarecord.Root{Tiered: true, End: 8, Epochs: []metarecord.RootEpoch{{Epoch: 1}}}
	r.Apply(Times{}, role, ready)
	return r, ready
}

// A follower that joined the ISR earlier could become the leader, and would not search for the markers.
func TestRecoveryLastsUntilTheISRHasTheMarkers(t *testing.T) {
	r, ready := leaderWithTransaction(true)
	joins := func(offset int64, epoch int32) bool {
		position := Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 3, Durable: offset, DurableEpoch: epoch}
		r.FollowerFetch(Times{}, position, Fetch{Offset: offset, LastFetchedEpoch: epoch, CurrentLeaderEpoch: 3}, ready)
		return len(ready.Proposals) > 0
	}
	if joins(10, 1) {
		t.Fatal("the follower joins before the search")
	}
	r.RestoreMarkers(Times{}, 3, 10, []seglog.Batch{{ProducerID: 7, Marker: seglog.MarkerCommit}}, ready)
	r.Done(Times{}, seglog.Done{Kind: seglog.Durable, UpTo: 11}, ready)
	r.RestoreMarkers(Times{}, 3, 11, nil, ready)
	if joins(10, 1) {
		t.Fatal("the follower joins without the marker")
	}
	if !joins(11, 3) || !ready.Proposals[0].Recovered {
		t.Errorf("with the marker, the proposals are %+v", ready.Proposals)
	}
}

func TestRecoveryDoesNotWaitForDamagedObjects(t *testing.T) {
	r, ready := leaderWithTransaction(true)
	r.RestoreMarkers(Times{}, 3, -1, nil, ready)
	position := Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 3, Durable: 10, DurableEpoch: 1}
	r.FollowerFetch(Times{}, position, Fetch{Offset: 10, LastFetchedEpoch: 1, CurrentLeaderEpoch: 3}, ready)
	if len(ready.Proposals) == 0 || !r.lacksMarkers() {
		t.Errorf("the proposals are %+v, and transactions wait: %t", ready.Proposals, r.lacksMarkers())
	}
}

// After a clean election producers do not wait for the search, so an open transaction is a new one.
func TestCleanedMarkerEndsNoOpenTransaction(t *testing.T) {
	r, ready := leaderWithTransaction(false)
	markers := []seglog.Batch{{ProducerID: 7, Marker: seglog.MarkerCommit}, {ProducerID: 8, Marker: seglog.MarkerCommit}}
	r.RestoreMarkers(Times{}, 3, 10, markers, ready)
	if since := r.log.Producers().OpenSince(7); since != 1 || r.Next() != 11 {
		t.Errorf("the transaction is open since %d and the log ends at %d, want 1 and 11", since, r.Next())
	}
}
