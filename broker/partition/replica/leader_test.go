package replica

import (
	"testing"
	"time"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/buffer"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/clock"
)

// leaderOfTen returns a leader with ten committed records of 100 bytes. Broker 2 is the other replica.
func leaderOfTen(change func(*Role)) (*Replica, *Ready) {
	segment := seglog.EmptySegment(0, 0)
	segment.Size = 1000
	r := New(testConfig(), seglog.State{
		End: 10, HighWatermark: 10, Segments: []seglog.Segment{segment}, Epochs: []seglog.EpochStart{{Epoch: 1}},
		Evidence: seglog.Evidence{Clean: true, LastEpoch: 1, End: 10},
	})
	role := Role{
		Leader: 1, LeaderEpoch: 2, PartitionEpoch: 2, ISR: []int32{1}, Replicas: []int32{1, 2},
		BrokerEpochs: []int64{10, 20}, Addable: []bool{true, true}, MinISR: 1,
	}
	change(&role)
	ready := &Ready{}
	r.Apply(Times{}, role, ready)
	return r, ready
}

// The leader does not propose a follower that is fenced or shutting down (rule C2). The controller
// would reject the proposal, which holds back the high watermark until then.
func TestOnlyAddableFollowersAreProposed(t *testing.T) {
	for _, addable := range []bool{true, false} {
		r, ready := leaderOfTen(func(role *Role) { role.Addable[1] = addable })
		r.FollowerFetch(Times{}, Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 2, Durable: 10, DurableEpoch: 1},
			Fetch{Offset: 10, LastFetchedEpoch: 1, CurrentLeaderEpoch: 2}, ready)
		if proposed := len(ready.Proposals) > 0; proposed != addable {
			t.Errorf("addable %t: proposed %t", addable, proposed)
		}
	}
}

func TestOnlyFollowersOutsideTheISRCatchUp(t *testing.T) {
	for want, isr := range map[int64][]int32{1000: {1}, 0: {1, 2}} {
		r, _ := leaderOfTen(func(role *Role) { role.ISR = isr })
		if got := r.Status().CatchUpBytes; got != want {
			t.Errorf("ISR %v: %d bytes to catch up, want %d", isr, got, want)
		}
	}
}

// The leader of a tiered partition deletes local records below the committed root's start.
func TestLocalStartFollowsTheRoot(t *testing.T) {
	r, ready := leaderOfTen(func(role *Role) { role.Tiered = true })
	role := r.role
	role.PartitionEpoch, role.Root = 3, &metarecord.Root{Tiered: true, Start: 4, End: 8}
	r.Apply(Times{}, role, ready)
	if got := r.Status().LocalStart; got != 4 {
		t.Errorf("local start %d, want 4", got)
	}
}

// A mirror deletes what its source has deleted. A tiered mirror waits for a root with that start.
func TestMirrorFollowsTheSourceStart(t *testing.T) {
	for want, tiered := range map[int64]bool{4: false, 0: true} {
		r, ready := leaderOfTen(func(role *Role) { role.Tiered = tiered })
		r.followSourceStart(4, ready)
		if got := r.Status().LocalStart; got != want || tiered && r.wantStart != 4 {
			t.Errorf("tiered %t: local start %d, want %d; requested start %d", tiered, got, want, r.wantStart)
		}
	}
}

// A coordinator asks once before a change, which can have many batches.
func TestQueueHasRoomForACoordinatorsWholeChange(t *testing.T) {
	r, _ := leaderOfTen(func(*Role) {})
	own := Produce{Acks: AcksAll, LeaderEpoch: NoEpoch, Coordinator: true, Batch: seglog.Batch{ProducerID: -1, Size: 100}}
	appendOwn := func() {
		next := r.Next()
		own.Data = buffer.Own(make([]byte, own.Batch.Size))
		r.Produce(Times{}, own, &Ready{})
		if r.Next() == next {
			t.Fatalf("the batch at offset %d was rejected", next)
		}
	}
	for r.Takes(&own) {
		appendOwn()
	}
	for range queueReserve {
		appendOwn()
	}
	var ready Ready
	r.Produce(Times{}, own, &ready)
	if len(ready.Acks) != 1 || ready.Acks[0].Message != LateMessage {
		t.Errorf("a full queue responded with %+v", ready.Acks)
	}
}

// fetchAtTen sends broker 2's position at the end of the log of leaderOfTen.
func fetchAtTen(r *Replica, now Times, ready *Ready) {
	r.FollowerFetch(now, Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 2, Durable: 10, DurableEpoch: 1},
		Fetch{Offset: 10, LastFetchedEpoch: 1, CurrentLeaderEpoch: 2}, ready)
}

// A follower that was complete long ago may no longer be able to fetch (rule L5).
func TestFollowerJoinsOnlyWithARecentPosition(t *testing.T) {
	var role Role
	r, ready := leaderOfTen(func(fenced *Role) {
		role = fenced.clone()
		fenced.Addable[1] = false
	})
	fetchAtTen(r, Times{}, ready)
	later := Times{}
	later.Mono = later.Mono.Add(LagMaxDefault)
	r.Apply(later, role, ready)
	if len(ready.Proposals) > 0 || !r.AwaitsPositions(later) {
		t.Fatalf("with an old position: got the proposals %v, and AwaitsPositions is %t", ready.Proposals, r.AwaitsPositions(later))
	}
	fetchAtTen(r, later, ready)
	if len(ready.Proposals) != 1 {
		t.Errorf("with a new position: got the proposals %v", ready.Proposals)
	}
}

func TestNeededFollowerMayLagLonger(t *testing.T) {
	const further = 2 * LagMaxDefault
	for minISR, allowed := range map[int]time.Duration{1: LagMaxDefault, 2: LagMaxDefault + further} {
		r, ready := leaderOfTen(func(role *Role) { role.ISR, role.MinISR = []int32{1, 2}, minISR })
		r.cfg.NeededLag = further
		fetchAtTen(r, Times{}, ready)
		record := Produce{Acks: AcksAll, LeaderEpoch: NoEpoch, Batch: seglog.Batch{ProducerID: -1, Size: 100}}
		record.Data = buffer.Own(make([]byte, record.Batch.Size))
		r.Produce(Times{}, record, ready)
		r.Done(Times{}, seglog.Done{Kind: seglog.Durable, UpTo: 11}, ready)
		for want, lag := range []time.Duration{allowed - LagMaxDefault/2, allowed} {
			r.Tick(Times{Mono: clock.Mono(lag)}, ready)
			if len(ready.Proposals) != want {
				t.Errorf("min.insync.replicas=%d, after %v: got the proposals %v", minISR, lag, ready.Proposals)
			}
		}
	}
}

// A leader rests until its next timer only if all replicas are in the ISR and have its whole log.
func TestIdleLeaderRests(t *testing.T) {
	for name, c := range map[string]struct {
		isr     []int32
		durable int64
		rests   bool
	}{"idle": {[]int32{1, 2}, 10, true}, "behind": {[]int32{1, 2}, 9, false}, "outside": {[]int32{1}, 9, false}} {
		r, ready := leaderOfTen(func(role *Role) { role.ISR = c.isr })
		position := Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 2, Durable: c.durable, DurableEpoch: 1}
		r.FollowerFetch(Times{}, position, Fetch{Offset: c.durable, LastFetchedEpoch: 1, CurrentLeaderEpoch: 2}, ready)
		r.isr.renew = false // as after the controller's response
		r.Tick(Times{}, ready)
		if until := r.RestsUntil(); (until > 0) != c.rests {
			t.Errorf("%s: rests until %v", name, until)
		}
	}
}
