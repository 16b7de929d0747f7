package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/mixed"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

// adaptToKafka completes a role from the metadata of Kafka's controllers.
func adaptToKafka(r *replica.Role, img *metaimage.Image, topic *TopicConfig) {
	r.Mixed = &replica.MixedRole{KafkaBrokers: mixed.KafkaBrokers(img, r.Replicas), AcceptsLoss: topic.AcceptsLoss}
	// Kafka's controller also counts the replicas that a reassignment adds when it fills the ELR.
	r.MinISR = min(topic.Replica.MinISR, len(r.Replicas))
}

// isReplaced reports whether the metadata of Kafka's controllers assigns a replica to a directory that the broker no
// longer has, although none is offline. Moldau's controller would have reset the assignment.
func (m *Manager) isReplaced(assigned kafka.UUID) bool {
	if !m.cfg.Mixed || m.cfg.Directory(assigned) != nil || m.cfg.OfflineAtStart {
		return false
	}
	return !slices.ContainsFunc(m.cfg.Dirs, func(d *logdir.Dir) bool { return d.Err() != nil })
}
