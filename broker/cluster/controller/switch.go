package controller

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// This file has the rules of controllers that have replaced Kafka's under running brokers (ADR 0171).

const (
	configDurability = "moldau.durability"
	// kafkaSessionTimeout is Kafka's default of broker.session.timeout.ms.
	kafkaSessionTimeout = 9 * time.Second
)

// switching reports whether the switch awaits its finalization.
func (m *Machine) switching() bool { return m.img.Switch().Stage == metaimage.Switched }

// sessionTimeout returns the timeout before a session's extension. During the switch, the brokers need time to find the
// new controllers. Heartbeat responses always have the configured timeout, so the finalization expires no session.
func (m *Machine) sessionTimeout() time.Duration {
	if m.switching() {
		return max(m.cfg.SessionTimeout, kafkaSessionTimeout)
	}
	return m.cfg.SessionTimeout
}

// rejectsKafka reports whether a registration comes from a Kafka broker of a cluster that has switched.
func (m *Machine) rejectsKafka(req *kmsg.BrokerRegistrationRequest) bool {
	isLevel := func(f kmsg.BrokerRegistrationRequestFeature) bool { return f.Name == metaimage.FeatureLevels }
	return m.img.Switch().Stage != metaimage.NoSwitch && !slices.ContainsFunc(req.Features, isLevel)
}

// finalizeSwitch returns the records that complete a switch, if there is one. Each topic that has inherited its
// durability gets that of a new topic.
func (m *Machine) finalizeSwitch() (records []metarecord.Record) {
	if !m.switching() {
		return nil
	}
	for name := range m.img.Topics() {
		layers := topicSettings(m.img, name)
		current, inherited := layers.Derived.Get(configDurability)
		layers.Derived = noSettings{}
		final := m.cfg.Configs.TopicPolicy(layers).Durability.String()
		if kafka.IsAlwaysSynced(name) {
			final = kafka.DurabilitySync.String()
		}
		if inherited && final != current {
			records = append(records, &metarecord.Config{
				ResourceType: int8(metaimage.ResourceTopic), ResourceName: name,
				Name: configDurability, Value: &final, Derived: true,
			})
		}
	}
	s := m.img.Switch()
	s.Stage = metaimage.Finalized
	return append(records, m.img.SwitchRecord(s))
}
