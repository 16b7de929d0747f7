package shard

import (
	"cmp"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
)

// Replicas that could not be created because the disk was full or stalled are remembered and
// retried, because there may be no newer image to trigger their creation. Their number is limited
// by the partitions in the image.

// RetryPending retries the removals and creations for the last image that failed because a disk was
// full or stalled. Only Apply's goroutine may call it.
func (m *Manager) RetryPending() {
	clear(m.topics)
	clear(m.settings)
	m.finishLate()
	m.retryRemovals()
	img := m.image.Load()
	var ids []kafka.TopicPartition
	for id := range m.uncreated { //det:ok sorted below
		if p := img.Partition(id); p == nil || !p.HasReplica(m.cfg.NodeID) || m.Find(id) != nil {
			delete(m.uncreated, id)
			continue
		}
		ids = append(ids, id)
	}
	if len(ids) == 0 {
		return
	}
	slices.SortFunc(ids, func(a, b kafka.TopicPartition) int {
		return cmp.Or(slices.Compare(a.Topic[:], b.Topic[:]), cmp.Compare(a.Partition, b.Partition))
	})
	m.openAll(img, ids)
}

// HasPending reports whether RetryPending has work to do. Only Apply's goroutine may call it.
func (m *Manager) HasPending() bool { return len(m.uncreated)+len(m.removals)+len(m.late) > 0 }

// notCreated records that a replica could not be created yet, and emits an event the first time.
func (m *Manager) notCreated(topic string, id kafka.TopicPartition, err error) {
	if !m.uncreated[id] {
		m.uncreated[id] = true
		m.cfg.Events.Emit(ReplicaNotOpened{Topic: topic, ID: id, Err: err})
	}
}

// markCreated emits an event if a replica that notCreated recorded has been created.
func (m *Manager) markCreated(topic string, id kafka.TopicPartition) {
	if m.uncreated[id] {
		delete(m.uncreated, id)
		m.cfg.Events.Emit(ReplicaMade{Topic: topic, ID: id})
	}
}
