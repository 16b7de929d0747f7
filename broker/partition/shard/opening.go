package shard

import (
	"errors"
	"fmt"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/partition/replica"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/vfs"
)

// openAll adopts or creates the replicas and assigns them to shards.
func (m *Manager) openAll(img *metaimage.Image, ids []kafka.TopicPartition) {
	var adopted []kafka.TopicPartition
	configs := make(map[kafka.UUID]TopicConfig)
	create := make(map[*logdir.Dir][]logdir.Spec)
	unreported := make(map[*logdir.Dir][]kafka.TopicPartition)
	cordoned := m.cordoned(img)
	m.retryRemovals()
	for _, id := range ids {
		topic := img.Topic(id.Topic)
		cfg, known := configs[id.Topic]
		if !known {
			cfg = m.topic(img, topic.Name)
			configs[id.Topic] = cfg
		}
		assigned := img.Partition(id).DirectoryOf(m.cfg.NodeID)
		if m.isReplaced(assigned) {
			assigned = kafka.DirUnassigned
		}
		dir := m.cfg.Directory(assigned)
		if r, ok := m.found(topic.Name, id, assigned, dir); ok && r.dir == dir {
			m.adopt(img, r, cfg)
			adopted = append(adopted, id)
			continue
		} else if ok {
			m.await(img, id, placing{dir: r.dir, found: true}, unreported) // not in the directory that the metadata assigns
			continue
		}
		if assigned == kafka.DirUnassigned {
			if dir = m.place(id, cordoned); dir != nil {
				m.await(img, id, placing{dir: dir}, unreported)
				continue
			}
		}
		m.placing.drop(id)
		if dir == nil {
			delete(m.uncreated, id)
			m.cfg.Events.Emit(ReplicaNotOpened{Topic: topic.Name, ID: id, Err: logdir.ErrOffline})
			continue
		}
		if m.late[dir] != nil {
			m.notCreated(topic.Name, id, errStalled)
			continue
		}
		if err := m.checkNoMove(topic.Name, id.Partition); err != nil {
			m.notCreated(topic.Name, id, err)
			continue
		}
		if dir.Lost(topic.Name, id) {
			m.openLost(img, dir, id, cfg)
			continue
		}
		m.clearName(topic.Name, id)
		if err := m.checkPendingRemoval(dir, topic.Name, id.Partition); err != nil {
			m.notCreated(topic.Name, id, err)
			continue
		}
		create[dir] = append(create[dir], m.spec(img, id, cfg))
	}
	if len(unreported) > 0 {
		m.cfg.Place(unreported)
	}
	for _, dir := range m.cfg.Dirs {
		dir.ForgetLost(adopted) // a partition directory that was moved from there may be moved back
		if specs := create[dir]; len(specs) > 0 {
			m.create(dir, specs)
		}
	}
	m.recordLifted()
}

// spec describes a new log. Unless the partition is new too, the log must copy the leader's.
func (m *Manager) spec(img *metaimage.Image, id kafka.TopicPartition, cfg TopicConfig) logdir.Spec {
	return logdir.Spec{Topic: img.Topic(id.Topic).Name, ID: id, Options: cfg.Options, Copying: !img.Partition(id).InISR(m.cfg.NodeID)}
}

// create creates empty replicas and assigns them to shards. If the disk is full or stalled, the
// replicas are created later.
func (m *Manager) create(dir *logdir.Dir, specs []logdir.Spec) {
	var parts []*logdir.Partition
	work := func() (err error) { parts, err = dir.Create(specs); return err }
	if m.onDisk(dir, work, func(err error) { m.created(dir, specs, parts, err) }) {
		return
	}
	for _, sp := range specs {
		m.notCreated(sp.Topic, sp.ID, errStalled)
	}
}

func (m *Manager) replicaConfig(c replica.Config) replica.Config {
	c.NodeID = m.cfg.NodeID
	return c
}

// nextIncarnation returns replicaConfig with a new incarnation number.
func (m *Manager) nextIncarnation(c replica.Config) replica.Config {
	m.nextKey++
	c.Incarnation = m.nextKey
	return m.replicaConfig(c)
}

func (m *Manager) adopt(img *metaimage.Image, r recovered, cfg TopicConfig) {
	m.forget(r)
	part, st, err := r.dir.Adopt(r.id, cfg.Options)
	if err != nil {
		m.cfg.Events.Emit(ReplicaNotOpened{Topic: r.topic, ID: r.id, Err: err})
		return
	}
	if cfg.WasOS && cfg.Options.Durability == kafka.DurabilitySync {
		st.Evidence.Recorded = seglog.Classify(kafka.DurabilityOS, st.Evidence)
	}
	cfg.Replica.ID, cfg.Replica.Topic = r.id, r.topic
	h := m.assignShard(img, part, replica.New(m.nextIncarnation(cfg.Replica), st), cfg, r.topic, r.id)
	if h != nil {
		h.standing, h.copying = seglog.Classify(cfg.Options.Durability, st.Evidence), st.Copying
		m.liftStanding(h, img.Partition(r.id))
	}
}

func (m *Manager) cordoned(img *metaimage.Image) []*logdir.Dir {
	if m.cfg.Cordoned == nil {
		return nil
	}
	return m.cfg.Cordoned(img)
}

// assignShard assigns an open replica to the least loaded shard.
func (m *Manager) assignShard(img *metaimage.Image, part *logdir.Partition, machine *replica.Replica, cfg TopicConfig, topic string, id kafka.TopicPartition) *Handle {
	index := 0
	for i, n := range m.loads {
		if n < m.loads[index] {
			index = i
		}
	}
	m.loads[index]++
	s := m.shards[index]
	m.nextKey++
	m.placing.drop(id)
	h := &Handle{ID: id, Topic: topic, shard: s, key: m.nextKey, machine: machine}
	h.part.Store(part)
	h.settings.Store(m.settings[topic])
	part.Bind(s, h.key)
	if kind := m.cfg.Coordinators.Of(topic); kind != nil {
		// The coordinator uses the image that makes it the leader. An older image may not contain
		// the topics that its log refers to.
		hc, err := newHostedCoordinator(s, h, kind, m.next.Load, m.loader)
		if err != nil {
			m.cfg.Events.Emit(ReplicaNotOpened{Topic: topic, ID: id, Err: err})
			return nil
		}
		h.coord = hc
	}
	s.in.Put(&open{h: h, role: m.role(img, topic, img.Partition(id))})
	m.mu.Lock()
	m.handles[id] = h
	m.mu.Unlock()
	return h
}

// created assigns newly created replicas to shards and removes those that the image no longer
// needs. A replica whose directory name is taken does not delay the others.
func (m *Manager) created(dir *logdir.Dir, specs []logdir.Spec, parts []*logdir.Partition, err error) {
	if errors.Is(err, logdir.ErrExists) && len(specs) > 1 {
		for i := range specs {
			m.create(dir, specs[i:i+1])
		}
		return
	}
	if err != nil {
		if len(specs) > 1 { // the error names the file of one replica but is reported for each
			err = fmt.Errorf("cannot create a group of %d replicas: %w", len(specs), err)
		}
		for _, sp := range specs {
			if errors.Is(err, vfs.ErrNoSpace) {
				m.notCreated(sp.Topic, sp.ID, err)
				continue
			}
			delete(m.uncreated, sp.ID)
			m.cfg.Events.Emit(ReplicaNotOpened{Topic: sp.Topic, ID: sp.ID, Err: err})
		}
		return
	}
	st := logdir.EmptyState(m.cfg.Clock.Wall())
	var unwanted []*logdir.Partition
	img := m.next.Load()
	for i, part := range parts {
		topic, id := part.Topic(), part.ID()
		p := img.Partition(id)
		if p == nil || !p.HasReplica(m.cfg.NodeID) || m.cfg.Directory(p.DirectoryOf(m.cfg.NodeID)) != dir {
			unwanted = append(unwanted, part)
			continue
		}
		cfg := m.topic(img, topic)
		part.SetOptions(cfg.Options) // the options may have changed while the disk was stalled
		cfg.Replica.ID, cfg.Replica.Topic = id, topic
		st.Copying = specs[i].Copying
		h := m.assignShard(img, part, replica.New(m.nextIncarnation(cfg.Replica), st), cfg, topic, id)
		if h != nil {
			h.copying = st.Copying
			m.liftStanding(h, p)
		}
		m.markCreated(topic, id)
	}
	m.delete(dir, unwanted)
}
