package controller

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/ownership"
	"github.com/moldau/moldau/internal/protocol/zones"
)

// rackedBrokers puts the brokers 1 to 4 into the racks a to d.
func rackedBrokers() (records []metarecord.Record) {
	for id := int32(1); id <= 4; id++ {
		r := brokerRecord(id, id == 4)
		r.Rack = new(string('a' + id - 1))
		records = append(records, r)
	}
	return records
}

// pinnedFixture has the topic "orders" with leader racks, and checks the preferred leaders every second.
func pinnedFixture(t *testing.T, racks string, p *metarecord.Partition) *fixture {
	configs := ordersConfigs(zones.LeaderRacksProperty+"="+racks, "min.insync.replicas=2")
	f := newFixture(t, slices.Concat(rackedBrokers(), ordersTopic(p), configs)...)
	f.cfg.RebalanceInterval = time.Second
	f.nextRebalance = 0
	return f
}

func (f *fixture) wantElections(n int32) {
	f.t.Helper()
	got := f.orders(0).LeaderEpoch - fixtureLeaderEpoch
	if got != n {
		f.t.Fatalf("there were %d elections, want %d", got, n)
	}
}

func TestLeaderRacksAreValidated(t *testing.T) {
	for _, c := range []struct {
		racks string
		want  kafka.ErrorCode
	}{
		{"a, d", kafka.ErrNone},
		{"a,x", kafka.ErrInvalidConfig},
	} {
		f := newFixture(t, append(rackedBrokers(), ordersTopic(healthyPartition())...)...)
		f.create(c.want, requestedTopic("new", 1, 1, zones.LeaderRacksProperty+"="+c.racks))
		f.alter(c.want, ordersResource, zones.LeaderRacksProperty+"="+c.racks)
	}
	pinnedFixture(t, "removed", healthyPartition()).alter(kafka.ErrNone, ordersResource, "retention.ms=1")
}

func TestNewPartitionsStartInTheLeaderRacks(t *testing.T) {
	f := newFixture(t, rackedBrokers()...)
	f.create(kafka.ErrNone, requestedTopic("new", 6, 3, zones.LeaderRacksProperty+"=b,c"))
	f.grow(kafka.ErrNone, "new", 8)
	f.grow(kafka.ErrNone, "new", 10, []int32{1, 2, 3}, []int32{1, 3, 2})
	led := map[int32]int{}
	for _, p := range f.Image().TopicByName("new").Partitions() {
		led[p.Leader]++
	}
	if led[2] != 5 || led[3] != 5 {
		t.Errorf("the brokers lead %v", led)
	}
}

func TestPreferredLeaderIsInTheLeaderRacks(t *testing.T) {
	type ids = []int32
	for _, c := range []struct {
		name, racks string
		isr         ids
		from, want  int32
	}{
		{"one rack", "c", ids{1, 2, 3}, 1, 3},
		{"the first replica in the racks", "c,b", ids{1, 2, 3}, 3, 2},
		{"the first one in sync", "b,c", ids{1, 3}, 1, 3},
		{"none in sync", "c", ids{1, 2}, 2, 1},
		{"no replica there", "d", ids{1, 2, 3}, 2, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := pinnedFixture(t, c.racks, partitionRecord(c.from, ids{1, 2, 3}, c.isr))
			f.run(5*time.Second, reports{1: {}, 2: {}, 3: {}})
			f.wantPartition(c.want, c.isr...)
			f.wantElections(1)

			f = pinnedFixture(t, c.racks, partitionRecord(c.from, ids{1, 2, 3}, c.isr))
			f.Handle(f.now, &kmsg.ElectLeadersRequest{Version: 2})
			f.Handle(f.now, &kmsg.ElectLeadersRequest{Version: 2})
			f.wantPartition(c.want, c.isr...)
			f.wantElections(1)
		})
	}
}

func TestFailoverPrefersTheLeaderRacks(t *testing.T) {
	for racks, want := range map[string]int32{"a,c": 3, "a": 2} { //det:ok the cases are independent
		f := pinnedFixture(t, racks, healthyPartition())
		f.run(f.cfg.SessionTimeout+3*time.Second, reports{2: {}, 3: {}})
		f.wantPartition(want, 2, 3)
		f.wantElections(1)
	}
}

// The preference does not undo the decisions that protect availability.
func TestLeaderRacksYield(t *testing.T) {
	type ids = []int32
	healthy := reports{1: sees(ids{2, 3}), 2: sees(ids{1, 3}), 3: sees(ids{1, 2})}
	pinned := func(t *testing.T) *fixture {
		return pinnedFixture(t, "c", partitionRecord(3, ids{1, 2, 3}, ids{1, 2, 3}))
	}
	returns := func(f *fixture, after time.Duration) {
		f.wantPartition(1, 1, 2, 3)
		f.run(after, healthy)
		f.wantPartition(3, 1, 2, 3)
		f.wantElections(2)
	}
	t.Run("to a broken link", func(t *testing.T) {
		f := pinned(t)
		f.run(10*time.Second, reports{1: sees(ids{2}, 3), 2: sees(ids{1}, 3), 3: sees(ids{1, 2})})
		returns(f, 3*time.Second)
	})
	t.Run("to a handover", func(t *testing.T) {
		f := pinned(t)
		f.Handle(f.now, kafka.HandOverRequest(3, fixtureBrokerEpoch, kafka.TopicPartition{Topic: ordersID}, fixtureLeaderEpoch, ids{1, 2}))
		f.run(handOverPause/2, healthy)
		returns(f, handOverPause)
	})
	t.Run("to maintenance", func(t *testing.T) {
		f := pinned(t)
		mark := func(value *string) {
			f.commit([]metarecord.Record{&metarecord.Config{ResourceType: int8(metaimage.ResourceBroker), ResourceName: "3", Name: ownership.MaintenanceProperty, Value: value}})
		}
		mark(new("true"))
		f.run(3*time.Second, healthy)
		mark(nil)
		returns(f, 3*time.Second)
	})
	t.Run("to a demotion", func(t *testing.T) {
		f := pinned(t)
		f.alter(kafka.ErrNone, ordersResource, "min.insync.replicas=3")
		f.run(20*time.Second, reports{1: fast, 2: fast, 3: slow})
		returns(f, 3*time.Second)
	})
}
