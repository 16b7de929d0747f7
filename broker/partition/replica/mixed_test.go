package replica

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
)

// withKafka makes the given brokers run Apache Kafka.
func withKafka(brokers ...int32) func(*Role) {
	return func(r *Role) { r.Mixed = &MixedRole{KafkaBrokers: brokers} }
}

// fetchAsKafka sends a fetch of broker 2 without a durable end.
func fetchAsKafka(r *Replica, offset int64, lastEpoch int32, ready *Ready) FetchAnswer {
	p := Position{Broker: 2, BrokerEpoch: 20, LeaderEpoch: 2, Durable: -1, DurableEpoch: NoEpoch}
	return r.FollowerFetch(Times{}, p, Fetch{Offset: offset, LastFetchedEpoch: lastEpoch, MaxBytes: 1 << 20}, ready)
}

func TestOnlyKafkaFollowersCountWithTheirFetchOffset(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Role)
		joins  bool
	}{
		"a Kafka broker":                     {withKafka(2), true},
		"a Moldau broker in a Kafka cluster": {withKafka(), false},
		"a Moldau cluster":                   {func(*Role) {}, false},
	} {
		r, ready := leaderOfTen(c.change)
		fetchAsKafka(r, 10, 1, ready)
		if joins := len(ready.Proposals) == 1; joins != c.joins {
			t.Errorf("%s: the proposals are %+v", name, ready.Proposals)
		}
	}
}

func TestKafkaFollowerNamesAnEpochWithoutBatches(t *testing.T) {
	r, ready := leaderOfTen(withKafka(2))
	if a := fetchAsKafka(r, 0, 0, ready); a.Code != kafka.ErrNone || a.Available == 0 {
		t.Errorf("an empty follower that has led epoch 0 gets %s", formatAnswer(&a))
	}
	if a := fetchAsKafka(r, 11, 1, ready); a.Diverging.Offset != 10 || len(ready.Proposals) > 0 {
		t.Errorf("a longer log gets %s and the proposals %+v", formatAnswer(&a), ready.Proposals)
	}
}

// A query must not let the leader take the follower for caught up, and its response decides where the log starts.
func TestFollowerQueriesTheStartOfAKafkaLeader(t *testing.T) {
	for name, c := range map[string]struct {
		state              seglog.State
		leaderStart, start int64 // start is -1 if the log must stay
	}{
		"the leader has deleted all of its records": {seglog.State{}, 8, 8},
		"its first segment is lost": {seglog.State{LogStart: 3, Evidence: seglog.Evidence{Hole: true}},
			1, 1},
		"the lost records are deleted": {seglog.State{LogStart: 3, Evidence: seglog.Evidence{Hole: true}},
			3, -1},
	} {
		var ready Ready
		f, role := followerOfFive(c.state), outOfSync()
		withKafka(1)(&role)
		f.Apply(Times{}, role, &ready)
		ask, _ := f.NextAsk()
		if !c.state.Evidence.Hole {
			f.Fetched(Times{}, Answer{Ask: ask, Code: kafka.ErrOffsetOutOfRange, LogStart: -1}, &ready)
			ask, _ = f.NextAsk()
		}
		if ask.Offset != queryOffset || ask.LastEpoch != role.LeaderEpoch {
			t.Fatalf("%s: the request is %+v", name, ask)
		}
		f.Fetched(Times{}, Answer{Ask: ask, LogStart: c.leaderStart, Diverging: EpochEnd{Epoch: 2, Offset: 20}}, &ready)
		next, _ := f.NextAsk()
		stays := len(ready.Ops) == 0 && next.Offset == 5
		restarts := len(ready.Ops) == 1 && ready.Ops[0].Kind == seglog.OpRestartAt && ready.Ops[0].Offset == c.start
		if stays != (c.start < 0) || restarts != (c.start >= 0) {
			t.Errorf("%s: the operations are %+v, and the next request is %+v", name, ready.Ops, next)
		}
	}
}

func TestUncleanLeaderWaitsForLongerLogs(t *testing.T) {
	for name, c := range map[string]struct {
		offset      int64
		epoch       int32
		acceptsLoss bool
		leads       bool
	}{
		"an equal log":                     {10, 1, false, true},
		"a longer log of an earlier epoch": {12, 0, false, true},
		"an empty log":                     {0, NoEpoch, false, true},
		"a longer log":                     {11, 1, false, false},
		"a shorter log of a later epoch":   {5, 2, false, false},
		"an accepted loss":                 {11, 1, true, true},
	} {
		r, ready := leaderOfTen(func(role *Role) {
			role.Recovering = true
			role.Mixed = &MixedRole{KafkaBrokers: []int32{2}, AcceptsLoss: c.acceptsLoss}
		})
		if s := r.Status(); s.Leader != c.acceptsLoss || s.Held == s.Leader {
			t.Errorf("%s: the status before any fetch is %+v", name, s)
		}
		a := fetchAsKafka(r, c.offset, c.epoch, ready)
		if r.Status().Leader != c.leads || (a.Code == kafka.ErrNotLeaderOrFollower) == c.leads {
			t.Errorf("%s: the follower gets %s", name, formatAnswer(&a))
		}
	}
}

// Kafka's controller starts no partition epoch for a proposal that changes nothing.
func TestUnchangedISREndsTheProposals(t *testing.T) {
	r, ready := leaderOfTen(withKafka(2))
	fetchAsKafka(r, 10, 1, ready)
	now := Times{}
	for attempt, result := range []ProposalResult{{Unanswered: true}, {Code: kafka.ErrIneligibleReplica},
		{PartitionEpoch: 2}} {
		result.Attempt = uint64(attempt + 1)
		ready.Reset()
		r.ProposalDone(now, result, ready)
		now.Mono = now.Mono.Add(2 * evidenceMax) // the follower has stopped
		r.Tick(now, ready)
	}
	if len(ready.Proposals) > 0 || r.inMaximalISR(2) {
		t.Errorf("the leader still waits for the follower, and proposes %+v", ready.Proposals)
	}
}

func TestChangeOfDurabilitySyncsTheLog(t *testing.T) {
	r, _ := leaderOfTen(func(*Role) {})
	r.cfg.Durability = kafka.DurabilityOS
	r.durable = 4
	cfg := r.cfg
	cfg.Durability = kafka.DurabilitySync
	r.SetConfig(cfg)
	var ready Ready
	r.Apply(Times{}, r.role, &ready)
	r.Apply(Times{}, r.role, &ready)
	status := r.Status()
	if len(ready.Ops) != 1 || ready.Ops[0].Kind != seglog.OpSync || !status.OwesSync || status.Durable != 4 {
		t.Fatalf("the operations are %+v, and the status is %+v", ready.Ops, status)
	}
	r.Done(Times{}, seglog.Done{Kind: seglog.Durable, UpTo: 10}, &ready)
	if r.Status().OwesSync {
		t.Error("the replica still owes a sync")
	}
}
