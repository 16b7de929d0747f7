package shard

import (
	"slices"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/internal/base/life"
)

// moved reports whether the metadata has moved an open replica out of its log directory. This is
// the case if the broker's registration no longer lists the directory and an election has assigned
// another directory, or none yet. The election then supersedes the directory's contents, and the
// replica restarts with an empty log.
func (m *Manager) moved(img *metaimage.Image, h *Handle, p *metaimage.Partition) bool {
	me := img.Broker(m.cfg.NodeID)
	if me == nil || m.has(me, h.Dir()) {
		return false
	}
	assigned := p.DirectoryOf(m.cfg.NodeID)
	return (assigned == kafka.DirUnassigned || slices.Contains(me.LogDirs, assigned)) && !m.movesFrom(h, assigned)
}

// has reports whether this broker's registration lists a log directory.
func (m *Manager) has(me *metaimage.Broker, dir *logdir.Dir) bool {
	return slices.ContainsFunc(me.LogDirs, func(id kafka.UUID) bool { return m.cfg.Directory(id) == dir })
}

// misplaced reports whether the metadata assigns an open replica to a different log directory, or
// to none, although its actual directory is online. The controller must be informed. Otherwise it
// would not know that the log is lost if the directory fails.
//
// There is nothing to report once the directory has failed or the log is damaged, and the metadata
// shows the replica as lost. The registration may still list the directory, because a broker that
// loses its last directories keeps them in its registration.
func (m *Manager) misplaced(img *metaimage.Image, h *Handle, p *metaimage.Partition) bool {
	me, assigned := img.Broker(m.cfg.NodeID), p.DirectoryOf(m.cfg.NodeID)
	if assigned == kafka.DirLost && (h.Dir().Err() != nil || h.lost.Load()) {
		return false
	}
	return me != nil && m.has(me, h.Dir()) && m.cfg.Directory(assigned) != h.Dir() && !m.movesFrom(h, assigned)
}

// reportLostAgain reports a lost replica that the metadata still assigns to a directory. Either the
// controller has not received the report yet, or it discarded the report when the broker
// registered.
func (m *Manager) reportLostAgain(h *Handle, p *metaimage.Partition) {
	if p.DirectoryOf(m.cfg.NodeID) != kafka.DirLost && h.Dir().Err() == nil {
		m.cfg.Lose(h.ID)
	}
}

// reassignedBack reports whether a misplaced replica was removed from this broker and assigned to
// it again between two applied images. The replica then restarts with an empty log, as it would if
// every image had been applied.
//
// Removing a replica starts a leader epoch, and a replica that is assigned again joins the ISR only
// after this broker has seen that epoch. No guarantee therefore depends on the deleted log, and the
// leader has no state for it. If there is no leader, the log is kept, because other replicas may
// have fewer records.
func (m *Manager) reassignedBack(h *Handle, p *metaimage.Partition) bool {
	return p.LeaderEpoch > m.image.Load().Partition(h.ID).LeaderEpoch &&
		p.Leader != metaimage.NoLeader && !p.InISR(m.cfg.NodeID) && !p.InELR(m.cfg.NodeID)
}

// abandonMoved closes the replicas that the metadata has moved. Their partition directories stay
// untouched, as stale copies.
func (m *Manager) abandonMoved(ids []kafka.TopicPartition) {
	for _, h := range m.closeHandles(ids) {
		m.cfg.Events.Emit(LostLogBegunAnew{Dir: h.Dir().Path(), Topic: h.Topic, Partition: h.ID.Partition})
	}
}

// closeHandles removes the open replicas among ids from their shards. It returns them in the order
// in which the shards released them.
func (m *Manager) closeHandles(ids []kafka.TopicPartition) (closed []*Handle) {
	done := make(chan *Handle, len(ids))
	waiting := 0
	for _, id := range ids {
		h := m.Find(id)
		if h == nil {
			continue
		}
		m.mu.Lock()
		delete(m.handles, id)
		m.mu.Unlock()
		m.cancelMove(h)
		m.loads[h.shard.index]--
		if h.shard.in.Put(&closeReplica{h: h, done: done}) {
			waiting++
		}
	}
	for range waiting {
		closed = append(closed, life.Receive(m.cfg.Life, done))
	}
	return closed
}
