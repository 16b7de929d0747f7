package metaimage

import (
	"iter"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage/pmap"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// Names of the finalized features.
const (
	FeatureMetadataVersion    = "metadata.version"
	FeatureELR                = "eligible.leader.replicas.version"
	FeatureGroupVersion       = "group.version"
	FeatureTransactionVersion = "transaction.version"
	FeatureShareVersion       = "share.version"
	FeatureStreamsVersion     = "streams.version"
	FeatureKRaftVersion       = "kraft.version"
)

// Feature returns the finalized level of a feature, or 0 if it has none.
func (m *Image) Feature(name string) int16 {
	level, _ := m.features.Get(name)
	return level
}

// Features yields the finalized features, sorted by name. None has level 0.
func (m *Image) Features() iter.Seq2[string, int16] { return m.features.All() }

// MetadataVersion returns the finalized metadata.version, or 0 before the bootstrap records.
func (m *Image) MetadataVersion() int16 { return m.Feature(FeatureMetadataVersion) }

// Broker is a broker's registration record with all later changes applied. It must not be modified.
type Broker struct{ metarecord.RegisterBroker }

// Available reports whether the broker may lead and join an ISR: it is registered, unfenced and not
// shutting down.
func (b *Broker) Available() bool { return b != nil && !b.Fenced && !b.InControlledShutdown }

// Demoted reports whether the broker is so slow that it should neither lead nor be in an ISR.
func (b *Broker) Demoted() bool { return b != nil && b.Demotion != 0 }

// Online reports whether a log directory is online, according to the broker's last report. An
// unassigned directory counts as online. So does every directory of a broker that registered none.
func (b *Broker) Online(dir kafka.UUID) bool {
	return dir == kafka.DirUnassigned || len(b.LogDirs) == 0 || slices.Contains(b.LogDirs, dir)
}

// EndPoint returns the broker's listener with the given name.
func (b *Broker) EndPoint(listener string) (metarecord.BrokerEndpoint, bool) {
	for _, e := range b.EndPoints {
		if e.Name == listener {
			return e, true
		}
	}
	return metarecord.BrokerEndpoint{}, false
}

// Broker returns the broker with the id, or nil.
func (m *Image) Broker(id int32) *Broker {
	b, _ := m.brokers.Get(id)
	return b
}

// Brokers yields the registered brokers, including fenced ones, sorted by id.
func (m *Image) Brokers() iter.Seq2[int32, *Broker] { return m.brokers.All() }

// NumBrokers returns the number of registered brokers, including fenced ones.
func (m *Image) NumBrokers() int { return m.brokers.Len() }

// Controller is a registered controller. It must not be modified.
type Controller struct{ metarecord.RegisterController }

// Controller returns the controller with the id, or nil.
func (m *Image) Controller(id int32) *Controller {
	c, _ := m.controllers.Get(id)
	return c
}

// Controllers yields the registered controllers, sorted by id.
func (m *Image) Controllers() iter.Seq2[int32, *Controller] { return m.controllers.All() }

// NextProducerID returns the first producer id that has not been allocated.
func (m *Image) NextProducerID() int64 { return m.producerIDs.NextProducerID }

// Topic is a topic's metadata. It must not be modified.
type Topic struct {
	Name string
	ID   kafka.UUID
	// KafkaHash is set if __consumer_offsets assigns groups to partitions as Kafka does. A topic
	// that version 0.1.0 created keeps its original assignment.
	KafkaHash  bool
	partitions pmap.View[int32, *Partition]
}

// Internal reports whether the topic is one of Kafka's internal topics.
func (t *Topic) Internal() bool { return IsInternal(t.Name) }

// NumPartitions returns the number of partitions. Their ids are 0 to NumPartitions()-1.
func (t *Topic) NumPartitions() int { return t.partitions.Len() }

// Partition returns the partition with the id, or nil.
func (t *Topic) Partition(id int32) *Partition {
	p, _ := t.partitions.Get(id)
	return p
}

// Partitions yields the partitions, sorted by id.
func (t *Topic) Partitions() iter.Seq2[int32, *Partition] { return t.partitions.All() }

// IsInternal reports whether name is an internal topic. A coordinator owns such a topic, only
// brokers write to it, and pattern subscriptions skip it.
func IsInternal(name string) bool {
	return name == kafka.OffsetsTopicName || name == kafka.TransactionsTopicName || name == "__share_group_state"
}

// Topic returns the topic with the id, or nil.
func (m *Image) Topic(id kafka.UUID) *Topic {
	t, _ := m.topics.Get(id)
	return t
}

// TopicByName returns the topic with the name, or nil.
func (m *Image) TopicByName(name string) *Topic {
	id, ok := m.topicIDs.Get(name)
	if !ok {
		return nil
	}
	return m.Topic(id)
}

// Topics yields the topics, sorted by name.
func (m *Image) Topics() iter.Seq2[string, *Topic] {
	return func(yield func(string, *Topic) bool) {
		for name, id := range m.topicIDs.All() {
			if !yield(name, m.Topic(id)) {
				return
			}
		}
	}
}

// TopicsFrom yields the topics whose names are at or after name, in order.
func (m *Image) TopicsFrom(name string) iter.Seq2[string, *Topic] {
	return func(yield func(string, *Topic) bool) {
		for name, id := range m.topicIDs.From(name) {
			if !yield(name, m.Topic(id)) {
				return
			}
		}
	}
}

// NumTopics returns the number of topics.
func (m *Image) NumTopics() int { return m.topics.Len() }

// NumPartitions returns the number of partitions of all topics.
func (m *Image) NumPartitions() int { return m.partitions }

// Partition returns a topic's partition, or nil.
func (m *Image) Partition(tp kafka.TopicPartition) *Partition {
	if t := m.Topic(tp.Topic); t != nil {
		return t.Partition(tp.Partition)
	}
	return nil
}
