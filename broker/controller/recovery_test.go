package controller

import (
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metaimage"
	"github.com/moldau/moldau/broker/metarecord"
)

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
	img, err := Recovered(loader.Image(10, 1), 1, 1, nil)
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
