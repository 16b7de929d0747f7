package metaimage

import (
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage/pmap"
	"github.com/moldau/moldau/broker/metadata/metarecord"
)

// TopicRef is a topic's id and name.
type TopicRef struct {
	ID   kafka.UUID
	Name string
}

// Delta lists the differences between two images. Each list has a fixed order and no duplicates.
type Delta struct {
	TopicsCreated []TopicRef // in the newer image only
	TopicsDeleted []TopicRef // in the older image only
	// Partitions lists the new and changed partitions in the newer image, including those of
	// created topics.
	Partitions  []kafka.TopicPartition
	Configs     []Resource // with a config set, changed or deleted
	Brokers     []int32    // registered, changed or unregistered
	Controllers []int32
	Features    bool
	ProducerIDs bool
	Quotas      bool
	Scram       bool
	ACLs        bool
	Tokens      bool
	Entries     bool
}

// Since returns the changes from older to m. It skips shared data, so its cost is proportional to
// the records between the images. A consumer that keeps its last image therefore needs no queue of
// deltas.
func (m *Image) Since(older *Image) Delta { return diff(&older.contents, &m.contents) }

func diff(a, b *contents) (d Delta) {
	diffViews(a.topics, b.topics, samePointer[Topic], func(c pmap.Change[kafka.UUID, *Topic]) {
		var older, newer pmap.View[int32, *Partition]
		if c.InOld {
			older = c.Old.partitions
		}
		switch {
		case !c.InNew:
			d.TopicsDeleted = append(d.TopicsDeleted, TopicRef{c.Key, c.Old.Name})
			return
		case !c.InOld:
			d.TopicsCreated = append(d.TopicsCreated, TopicRef{c.Key, c.New.Name})
		}
		newer = c.New.partitions
		diffViews(older, newer, samePointer[Partition], func(p pmap.Change[int32, *Partition]) {
			if p.InNew {
				d.Partitions = append(d.Partitions, kafka.TopicPartition{Topic: c.Key, Partition: p.Key})
			}
		})
	})
	diffViews(a.configs, b.configs, sameValue[ConfigValue], func(c pmap.Change[ConfigKey, ConfigValue]) {
		if n := len(d.Configs); n == 0 || d.Configs[n-1] != c.Key.Resource {
			d.Configs = append(d.Configs, c.Key.Resource)
		}
	})
	diffViews(a.brokers, b.brokers, samePointer[Broker], func(c pmap.Change[int32, *Broker]) {
		d.Brokers = append(d.Brokers, c.Key)
	})
	diffViews(a.controllers, b.controllers, samePointer[Controller], func(c pmap.Change[int32, *Controller]) {
		d.Controllers = append(d.Controllers, c.Key)
	})
	d.Features = a.level != b.level || differ(a.features, b.features, sameValue[int16])
	d.ProducerIDs = a.producerIDs.NextProducerID != b.producerIDs.NextProducerID
	d.Quotas = differ(a.quotas, b.quotas, samePointer[metarecord.ClientQuota])
	d.Scram = differ(a.scram, b.scram, samePointer[metarecord.UserScramCredential])
	d.ACLs = differ(a.acls, b.acls, samePointer[metarecord.AccessControlEntry])
	d.Tokens = differ(a.tokens, b.tokens, samePointer[metarecord.DelegationToken])
	d.Entries = differ(a.entries, b.entries, samePointer[metarecord.Entry])
	return d
}

func samePointer[T any](a, b *T) bool     { return a == b }
func sameValue[T comparable](a, b T) bool { return a == b }
func differ[K, V any](a, b pmap.View[K, V], same func(a, b V) bool) (found bool) {
	diffViews(a, b, same, func(pmap.Change[K, V]) { found = true })
	return found
}

func diffViews[K, V any](older, newer pmap.View[K, V], same func(a, b V) bool, f func(pmap.Change[K, V])) {
	pmap.Diff(pmap.Map[K, V](older), pmap.Map[K, V](newer), same, f)
}
