package shard

import (
	"errors"
	"fmt"
	"slices"

	"github.com/moldau/moldau/broker/storage/seglog/logdir"
	"github.com/moldau/moldau/disk/vfs"
)

// removal removes partition directories. No replica is created under their names until it
// completes. A removal needs a little disk space and is retried if the disk is full.
type removal struct {
	dir      *logdir.Dir
	parts    []*logdir.Partition
	run      func() error
	reported bool // its failure was reported
}

// startRemoval executes a removal now or, if that fails, later.
func (m *Manager) startRemoval(r *removal) {
	m.removals = append(m.removals, r)
	m.tryRemoval(r)
}

func (m *Manager) tryRemoval(r *removal) {
	m.onDisk(r.dir, r.run, func(err error) {
		if !errors.Is(err, vfs.ErrNoSpace) {
			m.removals = slices.DeleteFunc(m.removals, func(o *removal) bool { return o == r })
		}
		if err == nil || r.reported {
			return
		}
		r.reported = true
		for _, p := range r.parts {
			m.cfg.Events.Emit(ReplicaNotOpened{Topic: p.Topic(), ID: p.ID(), Err: fmt.Errorf("remove its partition directory: %w", err)})
		}
	})
}

// retryRemovals retries the pending removals.
func (m *Manager) retryRemovals() {
	for _, r := range slices.Clone(m.removals) {
		m.tryRemoval(r)
	}
}

// checkPendingRemoval returns an error if a replica cannot be created yet because a directory with
// its name awaits removal.
func (m *Manager) checkPendingRemoval(dir *logdir.Dir, topic string, partition int32) error {
	named := func(p *logdir.Partition) bool { return p.Topic() == topic && p.ID().Partition == partition }
	for _, r := range m.removals {
		if r.dir == dir && slices.ContainsFunc(r.parts, named) {
			return fmt.Errorf("the directory of the deleted partition %s-%d still exists", topic, partition)
		}
	}
	return nil
}
