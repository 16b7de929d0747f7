package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/invariant"
	"github.com/moldau/moldau/internal/simhook/yield"
)

// Apply applies a newer image. It returns when the replicas that the image assigns to a directory
// are open and the image is published. Apply does not wait for the controller: a replica without a
// directory is opened by the later image that assigns one.
func (m *Manager) Apply(img *metaimage.Image) {
	old := m.image.Load()
	m.next.Store(img)
	clear(m.topics)
	clear(m.settings)
	m.finishLate()
	d := img.Since(old)
	m.deleteTopics(old, d.TopicsDeleted)
	m.applyPartitions(img, m.withUnplaceable(img, d.Partitions))
	m.countPlaced()
	m.applyBrokers(img, &d)
	m.applyConfigs(img, d.Configs)
	if invariant.Enabled {
		m.auditImage(img, &d)
	}
	if old.Empty() {
		m.reportStrays(img)
		m.forgetUnassignedMoves(img)
	}
	yield.Point()
	m.image.Store(img)
	m.mu.Lock()
	clear(m.leaving)
	m.mu.Unlock()
	m.resumeMoves()
	if changed := changedTopics(img, d.Partitions); len(changed) > 0 {
		for _, s := range m.shards {
			s.in.Put(&topicsChanged{changed})
		}
	}
	if len(d.TopicsDeleted) > 0 {
		for _, s := range m.shards {
			s.in.Put(&topicsDeleted{d.TopicsDeleted})
		}
	}
}

// changedTopics returns the sorted names of the partitions' topics.
func changedTopics(img *metaimage.Image, partitions []kafka.TopicPartition) []string {
	seen := make(map[kafka.UUID]bool)
	var names []string
	for _, id := range partitions {
		if t := img.Topic(id.Topic); t != nil && !seen[id.Topic] {
			seen[id.Topic] = true
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// deleteTopics deletes the replicas of all the topics together, so that it waits for the disk only
// as long as for one topic.
func (m *Manager) deleteTopics(old *metaimage.Image, topics []metaimage.TopicRef) {
	var ids []kafka.TopicPartition
	for _, t := range topics {
		for i := range old.Topic(t.ID).NumPartitions() {
			ids = append(ids, kafka.TopicPartition{Topic: t.ID, Partition: int32(i)})
		}
	}
	m.remove(ids)
	m.forgetPlacing(ids)
	for _, d := range m.cfg.Dirs {
		d.ForgetLost(ids)
	}
}

// remove closes and deletes the replicas among ids that are open on this broker.
func (m *Manager) remove(ids []kafka.TopicPartition) {
	m.mu.Lock()
	for _, id := range ids {
		m.leaving[id] = true
	}
	m.mu.Unlock()
	parts := make(map[*logdir.Dir][]*logdir.Partition)
	for _, h := range m.closeHandles(ids) {
		parts[h.Dir()] = append(parts[h.Dir()], h.Partition())
	}
	for _, dir := range m.cfg.Dirs {
		m.delete(dir, parts[dir])
	}
}

// delete deletes partitions from a log directory.
func (m *Manager) delete(dir *logdir.Dir, parts []*logdir.Partition) {
	if len(parts) > 0 {
		m.startRemoval(&removal{dir: dir, parts: parts, run: func() error { return dir.Delete(parts...) }})
	}
}

func (m *Manager) applyPartitions(img *metaimage.Image, changed []kafka.TopicPartition) {
	var toOpen, toRemove, gone, elsewhere []kafka.TopicPartition
	unreported := make(map[*logdir.Dir][]kafka.TopicPartition)
	for _, id := range changed {
		p := img.Partition(id)
		h := m.Find(id)
		switch {
		case p.HasReplica(m.cfg.NodeID) && h == nil:
			toOpen = append(toOpen, id)
		case p.HasReplica(m.cfg.NodeID) && m.moved(img, h, p):
			gone, toOpen = append(gone, id), append(toOpen, id)
		case p.HasReplica(m.cfg.NodeID) && m.misplaced(img, h, p) && m.reassignedBack(h, p):
			toRemove, toOpen = append(toRemove, id), append(toOpen, id)
		case p.HasReplica(m.cfg.NodeID):
			switch {
			case h.lost.Load():
				m.reportLostAgain(h, p)
			case m.misplaced(img, h, p):
				unreported[h.Dir()] = append(unreported[h.Dir()], id)
			}
			m.liftStanding(h, p)
			h.shard.in.Put(&roles{h: h, role: m.role(img, h.Topic, p)})
		case h != nil:
			toRemove = append(toRemove, id)
		default:
			elsewhere = append(elsewhere, id)
		}
	}
	m.remove(toRemove)
	m.forgetPlacing(elsewhere)
	m.abandonMoved(gone)
	if len(unreported) > 0 {
		m.cfg.Place(unreported)
	}
	m.openAll(img, toOpen)
}

// topic resolves a topic's configuration once for all its partitions.
func (m *Manager) topic(img *metaimage.Image, topic string) TopicConfig {
	cfg, known := m.topics[topic]
	if !known {
		cfg = m.cfg.Topic(img, topic)
		settings := cfg.Settings
		m.topics[topic], m.settings[topic] = cfg, &settings
	}
	return cfg
}

// applyConfigs sends changed configurations to the replicas of the affected topics.
func (m *Manager) applyConfigs(img *metaimage.Image, changed []metaimage.Resource) {
	for _, h := range m.configuredBy(img, changed) {
		cfg := m.topic(img, h.Topic)
		cfg.Replica.ID, cfg.Replica.Topic = h.ID, h.Topic
		settings := m.settings[h.Topic]
		h.settings.Store(settings)
		h.Partition().SetOptions(cfg.Options)
		h.shard.in.Put(&configure{h: h, cfg: m.replicaConfig(cfg.Replica)})
		if p := img.Partition(h.ID); p != nil { // min.insync.replicas is part of the role
			h.shard.in.Put(&roles{h: h, role: m.role(img, h.Topic, p)})
		}
	}
}

// configuredBy returns the replicas that the configs of the resources apply to, in the order of InOrder.
// The configs of a broker and the cluster's defaults apply to all replicas.
func (m *Manager) configuredBy(img *metaimage.Image, resources []metaimage.Resource) (handles []*Handle) {
	for _, r := range resources {
		if r.Type == metaimage.ResourceBroker {
			return m.InOrder()
		}
		topic := img.TopicByName(r.Name)
		if r.Type != metaimage.ResourceTopic || topic == nil {
			continue
		}
		for index := range topic.Partitions() {
			h := m.Find(kafka.TopicPartition{Topic: topic.ID, Partition: index})
			if h != nil {
				handles = append(handles, h)
			}
		}
	}
	return byOpening(handles)
}
