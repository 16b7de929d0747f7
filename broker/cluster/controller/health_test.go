package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/cluster/peerhealth"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// reports holds the report of each broker that sends heartbeats.
type reports map[int32]peerhealth.Report

// run sends heartbeats and ticks for a time.
func (f *fixture) run(d time.Duration, all reports) {
	for end := f.now.Mono.Add(d); f.now.Mono < end; f.now.Mono = f.now.Mono.Add(f.cfg.HeartbeatInterval) {
		for id := int32(1); id <= 5; id++ {
			if report, sends := all[id]; sends {
				req := &kmsg.BrokerHeartbeatRequest{BrokerID: id, CurrentMetadataOffset: 1 << 30}
				req.BrokerEpoch = f.Image().Broker(id).BrokerEpoch
				report.SetOn(req)
				f.Handle(f.now, req)
			}
		}
		f.Tick(f.now)
	}
}

func (f *fixture) wantPartition(leader int32, isr ...int32) {
	f.t.Helper()
	f.catchUp()
	p := f.orders(0)
	if p.Leader != leader || !slices.Equal(slices.Sorted(slices.Values(p.ISR)), isr) {
		f.t.Fatalf("leader %d with the ISR %v, want %d with %v", p.Leader, p.ISR, leader, isr)
	}
}

func sees(reached []int32, unreachable ...int32) peerhealth.Report {
	return peerhealth.Report{Reached: reached, Unreachable: unreachable}
}

func TestSuccessorOfAnUnreachableLeader(t *testing.T) {
	type ids = []int32
	closedPort := reports{1: sees(ids{2, 3}), 2: sees(ids{3}, 1), 3: sees(ids{2}, 1)}
	cannotCall := reports{1: sees(nil, 2, 3), 2: sees(ids{1, 3}), 3: sees(ids{1, 2})}
	for _, c := range []struct {
		name     string
		isr, elr ids
		reports  reports
		leader   int32
		want     ids
	}{
		{"from the ISR", ids{1, 2, 3}, nil, closedPort, 2, ids{1, 2, 3}},
		{"from the ELR", ids{1}, ids{3}, closedPort, 3, ids{1, 3}},
		{"no complete replica", ids{1}, nil, closedPort, 1, ids{1}},
		{"nobody reports reaching it", ids{1, 2, 3}, nil, reports{1: {}, 2: sees(nil, 1), 3: sees(nil, 1)}, 1, ids{1, 2, 3}},
		{"the one that most reach", ids{1, 2, 3}, nil, reports{1: sees(ids{3}), 2: sees(ids{3}, 1), 3: sees(ids{2}, 1)}, 3, ids{1, 2, 3}},
		{"the old leader cannot follow", ids{1, 2, 3}, nil, cannotCall, 2, ids{2, 3}},
		{"only the old leader can commit", ids{1, 2}, nil, cannotCall, 1, ids{1, 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := partitionRecord(1, ids{1, 2, 3}, c.isr)
			p.EligibleLeaderReplicas = c.elr
			f := newFixture(t, append(ordersTopic(p), ordersConfigs("min.insync.replicas=2")...)...)
			f.run(time.Second, c.reports)
			f.wantPartition(c.leader, c.want...)
		})
	}
}

func TestAvoidedFollowerLeavesTheISROnce(t *testing.T) {
	type ids = []int32
	separated := reports{1: sees(ids{2}, 3), 2: sees(ids{1, 3}), 3: sees(ids{2}, 1)}
	f := newFixture(t, append(ordersTopic(healthyPartition()), ordersConfigs("min.insync.replicas=2")...)...)
	f.run(time.Second, separated)
	f.wantPartition(1, 1, 2)

	rejoined := metarecord.NewPartitionChange() // as if the follower still had a connection
	rejoined.TopicID = ordersID
	rejoined.PartitionID = 0
	rejoined.ISR = ids{1, 2, 3}
	f.commit([]metarecord.Record{rejoined})
	f.run(time.Second, separated)
	f.wantPartition(1, 1, 2, 3)

	f = newFixture(t, append(ordersTopic(healthyPartition()), ordersConfigs("min.insync.replicas=3")...)...)
	f.run(time.Second, separated)
	f.wantPartition(2, 1, 2, 3) // no member can leave, so the leader is the one that all reach
}

func TestAvoidedBrokerReturnsOnlyAfterItsPeersReachIt(t *testing.T) {
	f := newFixture(t, ordersTopic(healthyPartition())...)
	f.cfg.RebalanceInterval, f.nextRebalance = time.Second, 0
	f.run(time.Second, reports{1: sees([]int32{2, 3}), 2: sees([]int32{3}, 1), 3: sees([]int32{2}, 1)})
	f.run(3*time.Second, reports{1: {}, 2: {}, 3: sees([]int32{1})}) // as after a restart of broker 2
	f.wantPartition(2, 1, 2, 3)
	d := f.Handle(f.now, &kmsg.ElectLeadersRequest{Version: 2})
	result := d.Reply.(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0]
	f.check(d, result.ErrorCode, result.ErrorMessage, kafka.ErrPreferredLeaderNotAvailable)
	f.run(2*time.Second, reports{1: {}, 2: sees([]int32{1}), 3: {}})
	f.wantPartition(1, 1, 2, 3)
}

func TestFailoverPrefersABrokerThatIsNotAvoided(t *testing.T) {
	f := newFixture(t, append(ordersTopic(healthyPartition()), brokerRecord(5, false))...)
	f.run(time.Second, reports{1: {}, 2: {}, 3: sees(nil, 2), 5: sees(nil, 2)})
	f.run(400*time.Millisecond, reports{2: {}, 3: sees(nil, 2), 5: sees(nil, 2)})
	f.wantPartition(3, 2, 3)
	if got := f.orders(0).LeaderEpoch; got != fixtureLeaderEpoch+1 {
		t.Errorf("there were %d elections", got-fixtureLeaderEpoch)
	}
}

func syncsIn(d time.Duration) peerhealth.Report {
	return peerhealth.Report{Latency: peerhealth.Latency{Disk: d}, Demotable: true}
}

var fast, slow = syncsIn(time.Millisecond), syncsIn(200 * time.Millisecond)

func TestDemotion(t *testing.T) {
	type ids = []int32
	exempt := slow
	exempt.Demotable = false
	oneSlow := reports{1: slow, 2: fast, 3: fast}
	for _, c := range []struct {
		name      string
		level     metaimage.Level
		partition *metarecord.Partition
		minInsync string
		reports   reports
		leader    int32
		isr       ids
	}{
		{"one slow broker", metaimage.LevelNewest, healthyPartition(), "2", oneSlow, 2, ids{2, 3}},
		{"the minimum needs it", metaimage.LevelNewest, healthyPartition(), "3", oneSlow, 2, ids{1, 2, 3}},
		{"two copies need it", metaimage.LevelNewest, partitionRecord(1, ids{1, 2}, ids{1, 2}), "1", oneSlow, 2, ids{1, 2}},
		{"another replica lags", metaimage.LevelNewest, partitionRecord(1, ids{1, 2, 3}, ids{1, 2}), "1", oneSlow, 1, ids{1, 2}},
		{"all are slow", metaimage.LevelNewest, healthyPartition(), "2", reports{1: slow, 2: slow, 3: slow}, 1, ids{1, 2, 3}},
		{"the peers are idle", metaimage.LevelNewest, healthyPartition(), "2", reports{1: slow, 2: fast, 3: {}}, 1, ids{1, 2, 3}},
		{"slower, but fast enough", metaimage.LevelNewest, healthyPartition(), "2", reports{1: syncsIn(50 * time.Millisecond), 2: fast, 3: fast}, 1, ids{1, 2, 3}},
		{"disabled", metaimage.LevelNewest, healthyPartition(), "2", reports{1: exempt, 2: fast, 3: fast}, 1, ids{1, 2, 3}},
		{"outdated", metaimage.LevelOldest - 1, healthyPartition(), "2", oneSlow, 1, ids{1, 2, 3}},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixtureAt(t, c.level, append(ordersTopic(c.partition), ordersConfigs("min.insync.replicas="+c.minInsync)...)...)
			f.run(demoteAfter-time.Second, c.reports)
			f.wantPartition(1, c.partition.ISR...)
			f.run(2*time.Second, c.reports)
			f.wantPartition(c.leader, c.isr...)
		})
	}
}

func TestEndOfADemotion(t *testing.T) {
	for _, c := range []struct {
		name    string
		reports reports
		after   time.Duration
		ends    bool
	}{
		{"still slow", reports{1: slow, 2: fast, 3: fast}, 2 * peerhealth.HoldMin, false},
		{"slow beside idle peers", reports{1: slow, 2: {}, 3: {}}, 2 * peerhealth.HoldMin, false},
		{"briefly healthy", reports{1: fast, 2: fast, 3: fast}, peerhealth.HoldMin - time.Second, false},
		{"healthy", reports{1: fast, 2: fast, 3: fast}, peerhealth.HoldMin + time.Second, true},
		{"another broker fails", reports{1: slow, 2: fast}, 600 * time.Millisecond, true},
		{"disabled", reports{1: {Latency: slow.Latency}, 2: fast, 3: fast}, 300 * time.Millisecond, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, ordersTopic(healthyPartition())...)
			f.run(demoteAfter+time.Second, reports{1: slow, 2: fast, 3: fast})
			f.wantPartition(2, 2, 3)
			f.run(c.after, c.reports)
			if ended := !f.Image().Broker(1).Demoted(); ended != c.ends {
				t.Errorf("the demotion has ended: %t", ended)
			}
		})
	}
}

// Two of the four brokers are much slower than the median of their peers.
func TestOnlyAMinorityIsDemoted(t *testing.T) {
	f := newFixture(t, append(ordersTopic(healthyPartition()), brokerRecord(5, false))...)
	f.run(2*demoteAfter, reports{1: slow, 2: slow, 3: fast, 5: fast})
	if !f.Image().Broker(1).Demoted() || f.Image().Broker(2).Demoted() {
		t.Errorf("brokers 1 and 2 are demoted: %t and %t", f.Image().Broker(1).Demoted(), f.Image().Broker(2).Demoted())
	}
}
