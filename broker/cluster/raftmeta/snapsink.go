package raftmeta

import (
	"errors"
	"fmt"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/bound"
)

// snapshotSink writes a snapshot to a temporary file. Close makes it the newest snapshot.
type snapshotSink struct {
	store  *SnapshotStore
	meta   snapMeta
	tmp    string // path of the temporary file
	prefix []byte
	id     SnapshotID
	file   vfs.File
	off    int64
	synced int64 // bytes synced so far
	done   bool
}

var _ raft.SnapshotSink = (*snapshotSink)(nil)

// Create starts a snapshot. The first bytes written contain its id.
func (s *SnapshotStore) Create(_ raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	// A local snapshot may be in progress while another arrives from the leader.
	s.mu.Lock()
	s.begun++
	tmp := fmt.Sprintf("%s/%s%d%s", s.dir, snapshotTmpPrefix, s.begun, tmpSuffix)
	s.mu.Unlock()
	var f vfs.File
	err := outlive(func() (err error) {
		f, err = s.fsys.Create(tmp)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	return &snapshotSink{store: s, tmp: tmp, file: s.protected(f), meta: snapMeta{
		Index: index, Term: term, ConfigurationIndex: configurationIndex, Servers: serversOf(configuration),
	}}, nil
}

// ID returns the snapshot's id, which is known after the first bytes.
func (k *snapshotSink) ID() string { return k.id.String() }

func (k *snapshotSink) Write(p []byte) (int, error) {
	total := len(p)
	if need := snapPrefixLen - len(k.prefix); need > 0 {
		n := min(need, len(p))
		k.prefix = append(k.prefix, p[:n]...)
		p = p[n:]
		if n < need {
			return total, nil
		}
		var err error
		if k.id, err = ParseSnapshotPrefix(k.prefix); err != nil {
			return 0, err
		}
	}
	if len(p) > 0 {
		var n int
		err := outlive(func() (err error) {
			n, err = k.file.WriteAt(p, k.off)
			return err
		})
		k.off += int64(n)
		if err == nil && k.off-k.synced >= bound.Of[int64]("quorum.snapshot-sync-bytes", snapshotSyncBytes, 512, 4096) {
			// rebuildable: this sync only shortens the one in Close, which must not look like a
			// hung disk.
			err, k.synced = outlive(k.file.Sync), k.off
		}
		if err != nil {
			return 0, fmt.Errorf("write snapshot: %w", err)
		}
	}
	return total, nil
}

// snapshotSyncBytes is the number of snapshot bytes written between syncs.
const snapshotSyncBytes = 8 << 20

// Cancel discards the snapshot.
func (k *snapshotSink) Cancel() error {
	if k.done {
		return nil
	}
	k.done = true
	return outlive(func() error {
		return errors.Join(k.file.Close(), k.store.fsys.Remove(k.tmp))
	})
}

// errOlderSnapshot means that a snapshot with more entries finished first. The Raft log may already
// start after that snapshot.
var errOlderSnapshot = errors.New("a newer snapshot exists")

// Superseded reports whether Raft gave up a snapshot because a newer one, usually the leader's,
// finished first. Raft keeps only the text of the store's error.
func Superseded(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), errOlderSnapshot.Error())
}

// Close makes the snapshot durable, makes it the newest one, and removes older snapshots. It fails
// if a newer snapshot exists.
func (k *snapshotSink) Close() error {
	if k.done {
		return nil
	}
	if len(k.prefix) < snapPrefixLen {
		return errors.Join(fmt.Errorf("close snapshot: missing snapshot id: %w", ErrDamaged), k.Cancel())
	}
	if err := outlive(k.check); err != nil {
		return errors.Join(err, k.Cancel())
	}
	err := outlive(func() error {
		defer k.store.guard.enter()()
		return k.publish()
	})
	if err != nil {
		return errors.Join(err, k.Cancel())
	}
	return nil
}

// check reads the snapshot back and validates it. A corrupt snapshot from the leader must not
// replace a good snapshot or the log.
func (k *snapshotSink) check() error {
	if err := finishFile(k.file); err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	file := make([]byte, k.off)
	if _, err := k.file.ReadAt(file, 0); err != nil {
		return fmt.Errorf("read snapshot %s back: %w", k.id, err)
	}
	if _, err := metarecord.DecodeCheckpoint(file, func(metarecord.Record) error { return nil }); err != nil {
		return fmt.Errorf("snapshot %s: %w: %w", k.id, ErrDamaged, err)
	}
	return nil
}

// publish writes in the order that recovery relies on: the contents, the meta file, and then the
// checkpoint's name. Only then does it remove older snapshots.
func (k *snapshotSink) publish() error {
	s := k.store
	s.publishing.Lock()
	defer s.publishing.Unlock()
	if newest := s.LatestIndex(); k.meta.Index < newest {
		return fmt.Errorf("snapshot %s ends at entry %d, the newest at %d: %w", k.id, k.meta.Index, newest, errOlderSnapshot)
	}
	// Guarantee (Raft): the snapshot's contents are durable before the log is compacted.
	if err := k.file.Sync(); err != nil {
		if !vfs.IsFull(err) { // a full disk only costs this snapshot
			s.guard.Fail(err)
		}
		return fmt.Errorf("sync snapshot %s: %w", k.id, err)
	}
	s.guard.progressed()
	meta, err := k.meta.encode()
	if err != nil {
		return err
	}
	if err := s.writeMeta(k.id, meta); err != nil {
		return fmt.Errorf("write meta file of snapshot %s: %w", k.id, err)
	}
	s.guard.progressed()
	if err := s.fsys.Rename(k.tmp, s.dir+"/"+k.id.FileName()); err != nil {
		return fmt.Errorf("rename snapshot %s: %w", k.id, err)
	}
	k.done = true
	// Guarantee (Raft): the snapshot's name is durable too.
	if err := errors.Join(s.fsys.SyncDir(s.dir), k.file.Close()); err != nil {
		s.guard.Fail(err)
		return fmt.Errorf("sync directory of snapshot %s: %w", k.id, err)
	}
	s.mu.Lock()
	s.latest = &storedSnapshot{id: k.id, meta: k.meta, size: k.off}
	s.mu.Unlock()
	s.reserve.noteSnapshot(k.off)
	infos, err := s.fsys.List(s.dir)
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	return s.removeOld(infos)
}

// writeMeta writes a meta file under a temporary name and renames it. The directory sync for the
// checkpoint makes this name durable too. A checkpoint that survives without its meta file belongs
// to an unfinished snapshot and is removed.
func (s *SnapshotStore) writeMeta(id SnapshotID, meta []byte) error {
	path := s.dir + "/" + id.metaName()
	f, err := s.fsys.Create(path + tmpSuffix)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(meta, 0); err == nil {
		// Guarantee (Raft): the snapshot is readable before the log is compacted.
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return s.fsys.Rename(path+tmpSuffix, path)
}
