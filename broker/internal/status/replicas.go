package status

import (
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/observe"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/partition/shard"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// Replicas provides the metrics of a broker's replicas.
type Replicas struct {
	NodeID  int32
	Clock   clock.Clock
	Manager *shard.Manager
	// Layers returns the configuration layers of a topic.
	Layers func(img *metaimage.Image, topic string) config.Layers
	// Directory returns the open log directory with an ID, or nil.
	Directory func(kafka.UUID) *logdir.Dir
}

// Snapshot reports the open replicas and the replicas in directories that could not be
// opened.
func (r Replicas) Snapshot(s *observe.Snapshot, img *metaimage.Image) {
	minISR := map[string]int{}
	for h, status := range shard.Statuses(r.Manager.Handles()) {
		meta := img.Partition(h.ID)
		if meta == nil {
			continue
		}
		r.snapshotMoves(&s.Moves, h, &status, meta)
		r.snapshotStall(&s.Host, h, &status)
		least, known := minISR[h.Topic]
		if !known {
			t := config.ResolveTopic(r.Layers(img, h.Topic))
			least = t.MinInsync(len(meta.Replicas))
			minISR[h.Topic] = least
		}
		open := 0.0
		if status.OldestOpen >= 0 {
			open = float64(max(r.Clock.Wall()-status.OldestOpen, 0)) / 1000
		}
		s.Partitions = append(s.Partitions, observe.Partition{
			HeldUp: status.HighWatermark - status.LastStable, OpenSeconds: open,
			Topic: h.Topic, Partition: h.ID.Partition, Leader: status.Leader, Offline: status.Offline || status.Held,
			Replicas: len(meta.Replicas), InSync: len(meta.ISR), MinInSync: meta.MinInsync(least),
			LogStart: status.LogStart, LogEnd: status.LEO, Segments: status.Segments, Bytes: status.Bytes,
		})
	}
	node := r.NodeID
	for _, t := range img.Topics() {
		for index, part := range t.Partitions() {
			dir := part.DirectoryOf(node)
			if dir == kafka.DirUnassigned || r.Directory(dir) != nil ||
				r.Manager.Find(kafka.TopicPartition{Topic: t.ID, Partition: index}) != nil {
				continue
			}
			s.Partitions = append(s.Partitions, observe.Partition{
				Topic: t.Name, Partition: index, Offline: true, Replicas: len(part.Replicas), InSync: len(part.ISR),
			})
		}
	}
}

// snapshotStall records the replica for which a leader's commits wait.
func (r Replicas) snapshotStall(host *healthapi.Host, h *shard.Handle, status *replica.Status) {
	dir := h.Dir()
	switch {
	case !status.Leader || dir == nil:
	case status.Durable < status.Next && dir.Stalled() >= healthapi.StallLimit:
		host.AddStall(r.NodeID, dir.Stalled())
	case status.Awaited >= 0:
		host.AddStall(status.Awaited, r.Clock.Mono().Sub(status.AwaitedSince))
	}
}

// snapshotMoves adds the moves of one replica to m.
func (r Replicas) snapshotMoves(m *observe.Moves, h *shard.Handle, status *replica.Status, meta *metaimage.Partition) {
	if status.Leader && meta.Reassigned() {
		m.Reassigning++
		m.RemainingBytes += status.CatchUpBytes
	}
	if future, moving := r.Manager.Future(h); moving {
		m.LogDirs++
		m.RemainingBytes += max(status.Bytes-future.Bytes, 0)
	}
}
