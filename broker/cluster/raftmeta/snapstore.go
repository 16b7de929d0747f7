package raftmeta

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/longlock"
)

// In Raft's snapshot stream, also on the wire, a prefix with the snapshot id precedes the
// checkpoint's bytes:
//
//	magic 4 "MSNP" | version u32 | end offset i64 | epoch i32
const (
	snapMagic     = "MSNP"
	snapVersion   = 1
	snapPrefixLen = 20
)

// AppendSnapshotPrefix appends the prefix of a snapshot stream to dst.
func AppendSnapshotPrefix(dst []byte, id SnapshotID) []byte {
	dst = append(dst, snapMagic...)
	dst = binary.BigEndian.AppendUint32(dst, snapVersion)
	dst = binary.BigEndian.AppendUint64(dst, uint64(id.EndOffset))
	return binary.BigEndian.AppendUint32(dst, uint32(id.Epoch))
}

// ParseSnapshotPrefix parses the prefix of a snapshot stream.
func ParseSnapshotPrefix(b []byte) (id SnapshotID, err error) {
	if len(b) < snapPrefixLen || string(b[:4]) != snapMagic {
		return id, fmt.Errorf("no snapshot prefix: %w", ErrDamaged)
	}
	if v := binary.BigEndian.Uint32(b[4:]); v != snapVersion {
		return id, fmt.Errorf("snapshot has format %d, but this binary supports %d: %w", v, snapVersion, ErrNewerFormat)
	}
	id.EndOffset = int64(binary.BigEndian.Uint64(b[8:]))
	id.Epoch = int32(binary.BigEndian.Uint32(b[16:]))
	if id.EndOffset < 0 || id.Epoch < 0 {
		return id, fmt.Errorf("snapshot prefix has invalid id %d-%d: %w", id.EndOffset, id.Epoch, ErrDamaged)
	}
	return id, nil
}

// SnapshotStore stores the newest snapshot as a Kafka checkpoint file. It keeps only one. The Raft
// log starts after the newest snapshot, so restoring an older one would leave a gap.
type SnapshotStore struct {
	fsys  vfs.FS
	dir   string
	guard *Guard
	keys  *seal.Keys // nil unless the store is encrypted

	reserve *Reserve // may be nil

	publishing longlock.Lock // held while a snapshot becomes the newest

	mu     sync.Mutex      // never held during a file system call
	latest *storedSnapshot // the value is immutable
	begun  uint64          // snapshots started; numbers the temporary files
}

type storedSnapshot struct {
	id   SnapshotID
	meta snapMeta
	size int64 // size of the checkpoint in bytes, before encryption
}

var _ raft.SnapshotStore = (*SnapshotStore)(nil)

// openSnapshots finds the newest snapshot in dir and removes the files of unfinished ones. See
// removeOld.
func openSnapshots(fsys vfs.FS, dir string, guard *Guard) (*SnapshotStore, error) {
	s := &SnapshotStore{fsys: fsys, dir: dir, guard: guard}
	infos, err := fsys.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list snapshots: %w", err)
	}
	sizes, metas := map[SnapshotID]int64{}, map[SnapshotID]bool{}
	for _, info := range infos {
		if id, ok := parseCheckpointName(info.Name); ok {
			sizes[id] = info.Size
		} else if id, ok := parseMetaName(info.Name); ok {
			metas[id] = true
		}
	}
	for _, info := range infos { // List is sorted: the newest comes last
		id, ok := parseCheckpointName(info.Name)
		if !ok || !metas[id] {
			continue
		}
		m, err := s.readMeta(id)
		if err != nil {
			return nil, err
		}
		if s.latest == nil || m.Index >= s.latest.meta.Index {
			s.latest = &storedSnapshot{id: id, meta: m, size: sizes[id]}
		}
	}
	if err := s.removeOld(infos); err != nil {
		return nil, err
	}
	return s, nil
}

// removeOld removes the files of all snapshots except the latest. If there is no complete snapshot
// it removes nothing, because a checkpoint or meta file without its counterpart may be all that
// remains of the metadata. No sync is needed, because files that reappear after a crash are removed
// again.
func (s *SnapshotStore) removeOld(infos []vfs.Info) error {
	latest := s.newest()
	if latest == nil {
		return nil
	}
	for _, info := range infos {
		checkpoint, isCheckpoint := parseCheckpointName(info.Name)
		meta, isMeta := parseMetaName(info.Name)
		if !(isMeta && meta != latest.id || isCheckpoint && checkpoint != latest.id) {
			continue
		}
		if err := s.fsys.Remove(s.dir + "/" + info.Name); err != nil {
			return fmt.Errorf("remove old snapshot: %w", err)
		}
	}
	return nil
}

func (s *SnapshotStore) readMeta(id SnapshotID) (snapMeta, error) {
	b, err := vfs.ReadFile(s.fsys, s.dir+"/"+id.metaName(), metaBytesMax)
	if err != nil {
		return snapMeta{}, fmt.Errorf("read meta file of snapshot %s: %w", id, err)
	}
	m, err := decodeSnapMeta(b)
	if err != nil {
		return snapMeta{}, fmt.Errorf("snapshot %s: %w", id, err)
	}
	return m, nil
}

// newest returns the newest snapshot, or nil.
func (s *SnapshotStore) newest() *storedSnapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest
}

// Latest returns the id of the newest snapshot. ok is false if there is none.
func (s *SnapshotStore) Latest() (id SnapshotID, ok bool) {
	latest := s.newest()
	if latest == nil {
		return SnapshotID{}, false
	}
	return latest.id, true
}

// LatestIndex returns the Raft index of the newest snapshot, or 0 if there is none.
func (s *SnapshotStore) LatestIndex() uint64 {
	index, _ := s.latestEntry()
	return index
}

// latestEntry returns the Raft index and term of the last entry in the newest snapshot, or zeros if
// there is none.
func (s *SnapshotStore) latestEntry() (index, term uint64) {
	latest := s.newest()
	if latest == nil {
		return 0, 0
	}
	return latest.meta.Index, latest.meta.Term
}

// List returns the newest snapshot, if any.
func (s *SnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	latest := s.newest()
	if latest == nil {
		return nil, nil
	}
	m, err := latest.raftMeta()
	if err != nil {
		return nil, err
	}
	return []*raft.SnapshotMeta{m}, nil
}

func (st *storedSnapshot) raftMeta() (*raft.SnapshotMeta, error) {
	configuration, err := st.meta.configuration()
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", st.id, err)
	}
	return &raft.SnapshotMeta{
		Version:            raft.SnapshotVersionMax,
		ID:                 st.id.String(),
		Index:              st.meta.Index,
		Term:               st.meta.Term,
		Configuration:      configuration,
		ConfigurationIndex: st.meta.ConfigurationIndex,
		Size:               snapPrefixLen + st.size,
	}, nil
}

// Open opens the newest snapshot as a Raft snapshot stream. It fails if a newer snapshot replaces
// it concurrently.
func (s *SnapshotStore) Open(name string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	latest := s.newest()
	if latest == nil || latest.id.String() != name {
		return nil, nil, fmt.Errorf("open snapshot %s: it is not the newest", name)
	}
	m, err := latest.raftMeta()
	if err != nil {
		return nil, nil, err
	}
	f, err := s.openFile(latest.id)
	if err != nil {
		return nil, nil, fmt.Errorf("open snapshot %s: %w", name, err)
	}
	return m, &snapReader{prefix: AppendSnapshotPrefix(nil, latest.id), file: f, left: latest.size}, nil
}

// Image returns the image in the newest snapshot, or nil if there is none.
func (s *SnapshotStore) Image(clusterID string) (*metaimage.Image, error) {
	latest := s.newest()
	if latest == nil {
		return nil, nil
	}
	file, err := s.readFile(latest.id)
	if err != nil {
		return nil, fmt.Errorf("read snapshot %s: %w", latest.id, err)
	}
	img, _, err := LoadCheckpoint(clusterID, latest.id, file)
	return img, err
}

// OpenFile opens a snapshot's checkpoint file for FetchSnapshot. The file remains readable after a
// newer snapshot replaces it.
func (s *SnapshotStore) OpenFile(id SnapshotID) (vfs.File, error) {
	if latest := s.newest(); latest == nil || latest.id != id {
		return nil, fmt.Errorf("open snapshot %s: it is not the newest", id)
	}
	f, err := s.openFile(id)
	if err != nil {
		return nil, fmt.Errorf("open snapshot %s: %w", id, err)
	}
	return f, nil
}

// snapReader reads the prefix, then the file.
type snapReader struct {
	prefix []byte
	file   vfs.File
	off    int64
	left   int64
}

func (r *snapReader) Read(p []byte) (int, error) {
	if len(r.prefix) > 0 {
		n := copy(p, r.prefix)
		r.prefix = r.prefix[n:]
		return n, nil
	}
	if r.left <= 0 {
		return 0, io.EOF
	}
	if int64(len(p)) > r.left {
		p = p[:r.left]
	}
	n, err := r.file.ReadAt(p, r.off)
	r.off, r.left = r.off+int64(n), r.left-int64(n)
	if n > 0 && errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}

func (r *snapReader) Close() error { return r.file.Close() }
