package shard

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
)

type recovered struct {
	dir   *logdir.Dir
	topic string
	id    kafka.TopicPartition
}

// listRecovered records the logs that recovery found in all directories.
func (m *Manager) listRecovered() {
	for _, d := range m.cfg.Dirs {
		for _, r := range d.Recovered() {
			if r.Err != nil {
				m.cfg.Events.Emit(ReplicaNotOpened{Topic: r.Topic, ID: r.ID, Err: r.Err})
				continue
			}
			rec := recovered{dir: d, topic: r.Topic, id: r.ID}
			m.recovered[r.ID] = append(m.recovered[r.ID], rec)
			name := seglog.PartitionName{Topic: r.Topic, Partition: r.ID.Partition}
			m.byName[name] = append(m.byName[name], rec)
		}
	}
}

// found returns the authoritative log of a replica among the logs that recovery found.
func (m *Manager) found(topic string, id kafka.TopicPartition, assigned kafka.UUID, dir *logdir.Dir) (recovered, bool) {
	copies := slices.DeleteFunc(slices.Clone(m.recovered[id]), func(r recovered) bool { return !r.dir.Unadopted(id) }) // a move removes other copies
	dirs := make([]*logdir.Dir, len(copies))
	for i, r := range copies {
		dirs[i] = r.dir
	}
	i := slices.Index(dirs, CopyOf(topic, id, assigned, dir, dirs))
	if i < 0 {
		return recovered{}, false
	}
	return copies[i], true
}

// forget removes a log from the recovered logs.
func (m *Manager) forget(r recovered) {
	without(m.recovered, r.id, r)
	without(m.byName, seglog.PartitionName{Topic: r.topic, Partition: r.id.Partition}, r)
}

// openLost opens a replica whose partition directory is missing. The registration has informed the
// controller, which removed the replica from the ISR and ELR. While the partition has no leader,
// the operator can restore the directory or elect this replica. Once any replica leads, this
// replica restarts with an empty log.
func (m *Manager) openLost(img *metaimage.Image, dir *logdir.Dir, id kafka.TopicPartition, cfg TopicConfig) {
	topic := img.Topic(id.Topic).Name
	if img.Partition(id).Leader == metaimage.NoLeader {
		m.cfg.Events.Emit(ReplicaNotOpened{Topic: topic, ID: id, Err: fmt.Errorf("%s: %w: restore the directory or, if only its partition.metadata is missing or wrong, "+
			"rewrite that file with the lines \"version: 0\" and \"topic_id: %s\", then restart this node; if the replica is elected as it is, it starts with an empty log",
			dir.Path(), logdir.ErrLost, id.Topic)})
		return
	}
	m.cfg.Events.Emit(LostLogBegunAnew{Dir: dir.Path(), Topic: topic, Partition: id.Partition})
	for _, r := range slices.Clone(m.byName[seglog.PartitionName{Topic: topic, Partition: id.Partition}]) {
		if r.dir == dir {
			m.forget(r) // its directory is reused
		}
	}
	m.create(dir, []logdir.Spec{m.spec(img, id, cfg)})
}

// clearName sets aside the partition directories of another topic with the same name. Either that
// topic was deleted while this node was offline, or the metadata is incomplete and has lost it. In
// the second case the directory holds acknowledged records.
func (m *Manager) clearName(topic string, id kafka.TopicPartition) {
	for _, r := range slices.Clone(m.byName[seglog.PartitionName{Topic: topic, Partition: id.Partition}]) {
		if m.forget(r); !r.dir.Unadopted(r.id) {
			continue // a move has removed it
		}
		part, _, err := r.dir.Adopt(r.id, logdir.Options{})
		if err != nil {
			m.cfg.Events.Emit(ReplicaNotOpened{Topic: topic, ID: r.id, Err: err})
			continue
		}
		m.startRemoval(&removal{dir: r.dir, parts: []*logdir.Partition{part}, run: func() error {
			path, err := r.dir.MarkStray(part)
			if err == nil {
				m.cfg.Events.Emit(StraySetAside{Topic: topic, Partition: id.Partition, TopicID: r.id.Topic, Path: path})
			}
			return err
		}})
	}
}

// reportStrays reports the partition directories that are not in the first image, and the copies
// that are not authoritative. The only copy of one of this broker's replicas is not a stray. It is
// served once the controller knows its log directory.
func (m *Manager) reportStrays(img *metaimage.Image) {
	strays := make([]recovered, 0, len(m.recovered))
	for _, copies := range m.recovered { //det:ok sorted below
		strays = append(strays, copies...)
	}
	slices.SortFunc(strays, func(a, b recovered) int {
		if a.topic != b.topic {
			if a.topic < b.topic {
				return -1
			}
			return 1
		}
		return int(a.id.Partition - b.id.Partition)
	})
	for _, r := range strays {
		if p := img.Partition(r.id); p != nil && p.HasReplica(m.cfg.NodeID) && m.Find(r.id) == nil && len(m.recovered[r.id]) == 1 {
			continue
		}
		if m.Find(r.id) != nil && slices.Contains(m.moves.arrivals, arrival{r.dir, r.id}) {
			continue // the copy of an interrupted move
		}
		m.cfg.Events.Emit(StrayReplica{Topic: r.topic, Partition: r.id.Partition, TopicID: r.id.Topic})
	}
}

// without removes a log from one of the lists.
func without[K comparable](lists map[K][]recovered, key K, r recovered) {
	left := slices.DeleteFunc(lists[key], func(o recovered) bool { return o == r })
	if lists[key] = left; len(left) == 0 {
		delete(lists, key)
	}
}
