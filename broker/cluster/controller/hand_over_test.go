package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// TestHandOver checks that only the current leader can transfer its leadership, and only to another
// in-sync replica that it has named. The ISR does not change.
func TestHandOver(t *testing.T) {
	for _, c := range []struct {
		name                   string
		from, partition, epoch int32
		isr, successors        []int32
		want                   kafka.ErrorCode
		leader                 int32
	}{
		{"named successor", 1, 0, 5, []int32{1, 2, 3}, []int32{3}, kafka.ErrNone, 3},
		{"skips itself and lagging replicas", 1, 0, 5, []int32{1, 3}, []int32{1, 2, 3}, kafka.ErrNone, 3},
		{"successor is out of sync", 1, 0, 5, []int32{1, 3}, []int32{2}, kafka.ErrEligibleLeadersNotAvailable, 1},
		{"not the leader", 2, 0, 5, []int32{1, 2, 3}, []int32{3}, kafka.ErrFencedLeaderEpoch, 1},
		{"old epoch", 1, 0, 4, []int32{1, 2, 3}, []int32{3}, kafka.ErrFencedLeaderEpoch, 1},
		{"unknown partition", 1, 1, 5, []int32{1, 2, 3}, []int32{3}, kafka.ErrUnknownTopicOrPartition, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, ordersTopic(partitionRecord(1, []int32{1, 2, 3}, c.isr))...)
			d := f.Handle(f.now, kafka.HandOverRequest(c.from, fixtureBrokerEpoch, kafka.TopicPartition{Topic: ordersID, Partition: c.partition}, c.epoch, c.successors))
			res := d.Reply.(*kmsg.AlterPartitionResponse).Topics[0].Partitions[0]
			f.check(d, res.ErrorCode, nil, c.want)
			p := f.orders(0)
			if p.Leader != c.leader || !slices.Equal(p.ISR, c.isr) {
				t.Errorf("leader %d with the ISR %v, want %d with %v", p.Leader, p.ISR, c.leader, c.isr)
			}
			if c.want != kafka.ErrNone {
				return
			}
			if p.LeaderEpoch != fixtureLeaderEpoch+1 {
				t.Errorf("the leader epoch is %d, want %d", p.LeaderEpoch, fixtureLeaderEpoch+1)
			}
			if res.LeaderID != p.Leader || res.LeaderEpoch != p.LeaderEpoch || res.PartitionEpoch != p.PartitionEpoch || !slices.Equal(res.ISR, p.ISR) {
				t.Errorf("the response %+v differs from the partition %+v", res, p)
			}
		})
	}
}

// TestHandOverPausesRebalance checks that frequent preferred leader elections do not immediately undo a handover.
func TestHandOverPausesRebalance(t *testing.T) {
	f := newFixture(t, ordersTopic(healthyPartition())...)
	f.cfg.RebalanceInterval, f.nextRebalance = time.Second, 0
	f.Handle(f.now, kafka.HandOverRequest(1, fixtureBrokerEpoch, kafka.TopicPartition{Topic: ordersID}, fixtureLeaderEpoch, []int32{3}))
	for _, c := range []struct {
		after  time.Duration
		leader int32
	}{{time.Second, 3}, {59 * time.Second, 3}, {time.Minute, 1}} {
		f.commit(f.rebalance(Times{Mono: f.now.Mono.Add(c.after)}))
		f.catchUp()
		if got := f.orders(0).Leader; got != c.leader {
			t.Errorf("broker %d leads after %v, want %d", got, c.after, c.leader)
		}
	}
}

// TestRepeatedHandOverExtendsThePause checks that a replica stays a follower for as long as it reports its corruption.
func TestRepeatedHandOverExtendsThePause(t *testing.T) {
	f := newFixture(t, ordersTopic(healthyPartition())...)
	f.cfg.RebalanceInterval = time.Second
	f.nextRebalance = 0
	i, _ := f.sessions.find(1)
	now := f.now.Mono
	for range 4 {
		f.sessions.list[i].renewedAt = now
		f.Handle(f.now, kafka.HandOverRequest(1, fixtureBrokerEpoch, kafka.TopicPartition{Topic: ordersID}, f.orders(0).LeaderEpoch, []int32{3}))
		now = now.Add(handOverPause / 2)
		f.commit(f.rebalance(Times{Mono: now}))
		if got := f.orders(0).Leader; got != 3 {
			t.Fatalf("broker %d leads after %v", got, now.Sub(f.now.Mono))
		}
	}
}
