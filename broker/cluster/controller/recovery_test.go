package controller

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// An ordinary partition can reach the leader epochs that mark a restore and a recovery.
func TestLeaderlessPartitionSkipsReservedEpochs(t *testing.T) {
	for _, reserved := range []int32{recoveredEpochRest, RestoredEpochStep} {
		p := partitionRecord(1, []int32{1, 2}, []int32{1})
		p.LeaderEpoch = reserved - 1
		f := newFixture(t, ordersTopic(p)...)
		x := f.newBuilder()
		x.fence(f.Image().Broker(1))
		f.commit(x.records)
		c := f.newBuilder().newChange(f.Image().Topic(ordersID), f.orders(0))
		if c.leader != metaimage.NoLeader || len(c.elr) == 0 || c.awaitsLogEnds() || c.awaitsDownload() {
			t.Errorf("near the epoch %d, the partition counts as restored or recovered: %+v", reserved, *f.orders(0))
		}
	}
}

// The survivor knows that a topic is tiered, but has not received its first root.
func TestRecoveryAddsLostFirstRoot(t *testing.T) {
	loader := metaimage.NewLoader("cluster")
	for i, name := range []string{"false", "true"} {
		id := kafka.UUID{byte(i + 1)}
		for _, r := range []metarecord.Record{
			&metarecord.Topic{Name: name, TopicID: id},
			&metarecord.Partition{TopicID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},
			&metarecord.Config{ResourceType: int8(metaimage.ResourceTopic), ResourceName: name, Name: "remote.storage.enable", Value: &name},
		} {
			if err := loader.Add(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	img, err := Recovered(loader.Image(10, 1), 1, 1, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	if root := img.TopicByName("true").Partition(0).Root; root == nil || !root.Tiered || root.LeaderEpoch >= 0 || root.Start != 0 || root.Sequence != 1 {
		t.Errorf("the tiered topic has the root %+v", root)
	}
	if root := img.TopicByName("false").Partition(0).Root; root != nil {
		t.Errorf("the other topic has the root %+v", root)
	}
}
