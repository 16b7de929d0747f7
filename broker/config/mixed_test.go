package config

import (
	"strings"
	"testing"
	"time"
)

func loadMixed(more ...Property) (*Broker, error) {
	b, _, err := Load(append([]Property{
		{Name: MixedProperty, Value: "true"}, {Name: "node.id", Value: "4"},
		{Name: "controller.quorum.bootstrap.servers", Value: "kafka:9093"},
	}, more...))
	return b, err
}

func TestMixedBrokerHasKafkasDefaults(t *testing.T) {
	b, err := loadMixed(Property{Name: "broker.session.timeout.ms", Value: "7000"})
	if err != nil {
		t.Fatal(err)
	}
	topic, share := ResolveTopic(b.Layers()), ResolveGroup(b.Layers()).Share
	if b.BrokerHeartbeat != 2*time.Second || b.BrokerSession != 7*time.Second || b.ReplicaLagMax != 30*time.Second ||
		b.OffsetsTopicReplicationFactor != 3 {
		t.Errorf("the broker has %+v", b)
	}
	extended := share.ReadCommitted || share.DeadLetterDefault || share.Pacing
	if topic.MinInsync(3) != 1 || topic.Durability.String() != "os" || extended {
		t.Errorf("topics have %+v, and share groups %+v", topic, share)
	}
}

func TestMixedBrokerRejectsFeatures(t *testing.T) {
	for _, p := range []Property{
		{Name: "process.roles", Value: "broker,controller"},
		{Name: "moldau.store.url", Value: "s3://bucket"},
		{Name: "moldau.encryption.key", Value: "file:key"},
		{Name: "moldau.durability", Value: "sync"},
	} {
		if _, err := loadMixed(p); err == nil ||
			!strings.Contains(err.Error(), p.Name+" cannot be used with this value in a mixed cluster") {
			t.Errorf("%s: %v", p.Name, err)
		}
	}
}
