package raftmeta

import (
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// LifeLog is the log store for one Raft instance. Raft caches the end of the log and the newest
// voter configuration. The cache becomes wrong if a write fails that replaces deleted entries, or
// if a leader fails to write a configuration. Raft would then reject every later entry, or count
// voters that no other server knows. LifeLog detects these cases so that Raft can be restarted from
// the log.
type LifeLog struct {
	*LogStore
	snapshots *SnapshotStore
	leads     func() bool
	onMisled  func()
	truncated atomic.Bool // entries at the end were deleted, and none have been stored since
}

// LifeLog returns the log store for a new Raft instance. leads reports whether that instance is the
// leader. onMisled is called when the instance must restart. It may be called more than once and
// must not block.
func (st *Store) LifeLog(leads func() bool, onMisled func()) *LifeLog {
	return &LifeLog{LogStore: st.Log, snapshots: st.Snapshots, leads: leads, onMisled: onMisled}
}

// StoreLog implements raft.LogStore.
func (l *LifeLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *LifeLog) StoreLogs(logs []*raft.Log) error {
	err := l.LogStore.StoreLogs(logs)
	switch {
	case err == nil:
		l.truncated.Store(false)
	case l.truncated.Load() || l.leads() && slices.ContainsFunc(logs, isConfiguration):
		l.onMisled()
	}
	return err
}

func isConfiguration(l *raft.Log) bool { return l.Type == raft.LogConfiguration }

// DeleteRange implements raft.LogStore.
func (l *LifeLog) DeleteRange(low, high uint64) error {
	before, _ := l.LastIndex()
	err := l.LogStore.DeleteRange(low, high)
	after, _ := l.LastIndex()
	switch {
	case after == before || high <= l.snapshots.LatestIndex(): // Raft still has the entries that a snapshot covers
	case err != nil:
		l.onMisled()
	default:
		l.truncated.Store(true)
	}
	return err
}
