package raftmeta

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/disk/vfs"
)

// An encrypted store seals its files with the node's own keys, so Raft and the observers exchange
// plain records (ADR 0042). The data of each command entry is one blob of package seal. A
// checkpoint is a series of blobs, each with checkpointChunkBytes of the file except the last.
const (
	checkpointChunkBytes = 256 << 10
	sealedChunkBytes     = checkpointChunkBytes + int64(seal.BlobOverhead)
)

// Locked reports whether the store has encrypted records and Protect has not been called. Only its
// term, vote and configuration can then be read.
func (st *Store) Locked() (bool, error) {
	if st.Log.keys != nil {
		return false, nil
	}
	for _, seg := range st.Log.segments {
		if seg.sealed {
			return true, nil
		}
	}
	return st.Snapshots.isSealed()
}

// Protect makes the store encrypt what it writes and decrypt what it reads. It also encrypts the
// existing files, and can be repeated after a crash. Call it before the store is shared. If keys
// did not encrypt the store, the error wraps seal.ErrKey and no file has changed.
func (st *Store) Protect(keys *seal.Keys) error {
	st.Log.keys, st.Snapshots.keys = keys, keys
	var last raft.Log
	if index := st.Log.LastCommand(); index > 0 {
		if err := st.Log.getLog(index, &last); err != nil {
			return err
		}
	}
	if err := st.Snapshots.protect(); err != nil {
		return err
	}
	for _, seg := range st.Log.segments {
		if seg.plain {
			if err := st.Log.sealSegment(seg); err != nil {
				return fmt.Errorf("cannot encrypt %s: %w", segmentName(seg.first), err)
			}
		}
	}
	return nil
}

// noteSealing records whether an entry of an existing segment is encrypted. entry is valid.
func (s *segment) noteSealing(kind raft.LogType, entry []byte) {
	if kind == raft.LogCommand {
		sealed := seal.IsBlob(entryData(entry))
		s.sealed, s.plain = s.sealed || sealed, s.plain || !sealed
	}
}

// sealEntry returns l, or a copy with encrypted data if the store is encrypted.
func (s *LogStore) sealEntry(l *raft.Log) (_ *raft.Log, err error) {
	if s.keys == nil || l.Type != raft.LogCommand || seal.IsBlob(l.Data) {
		return l, nil
	}
	sealed := *l
	sealed.Data, err = s.keys.SealBlob(l.Data)
	return &sealed, err
}

// openEntry decrypts the data of l if it is encrypted.
func (s *LogStore) openEntry(l *raft.Log) (err error) {
	if l.Type == raft.LogCommand {
		if l.Data, err = s.keys.OpenBlob(l.Data); err != nil {
			return fmt.Errorf("raft entry %d: %w", l.Index, err)
		}
	}
	return nil
}

// sealSegment replaces a segment's file with a copy in which all command entries are encrypted.
func (s *LogStore) sealSegment(seg *segment) error {
	data := appendSegmentHeader(nil, seg.first)
	positions := make([]entryPosition, len(seg.entries))
	for i := range positions {
		index := seg.first + uint64(i)
		from, end := seg.bytes(index)
		var l raft.Log
		if err := readEntry(seg.file, index, from, end, &l); err != nil {
			return err
		}
		sealed, err := s.sealEntry(&l)
		if err != nil {
			return err
		}
		positions[i] = entryPosition{offset: int64(len(data)), kind: l.Type}
		data = appendEntry(data, sealed, index-1)
	}
	end := int64(len(data))
	// Guarantee (Raft): the segment has the same entries after any crash.
	if err := vfs.ReplaceFile(s.fsys, s.dir, segmentName(seg.first), appendMark(data, seg.next()-1)); err != nil {
		return err
	}
	file, err := s.fsys.Open(s.dir + "/" + segmentName(seg.first))
	if err != nil {
		return err
	}
	old := seg.file
	seg.file, seg.entries, seg.end, seg.plain = &segmentFile{File: file}, positions, end, false
	return old.Close()
}

// isSealed reports whether the newest checkpoint is encrypted.
func (s *SnapshotStore) isSealed() (_ bool, err error) {
	latest := s.newest()
	if latest == nil {
		return false, nil
	}
	f, err := s.fsys.OpenRead(s.dir + "/" + latest.id.FileName())
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	magic := make([]byte, seal.BlobMagicSize)
	if _, err := f.ReadAt(magic, 0); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return seal.IsBlob(magic), nil
}

// protect encrypts the newest checkpoint if it is plain, and otherwise checks the keys against it.
func (s *SnapshotStore) protect() error {
	latest := s.newest()
	if latest == nil {
		return nil
	}
	name := latest.id.FileName()
	file, err := vfs.ReadFile(s.fsys, s.dir+"/"+name, checkpointBytesMax)
	if err != nil {
		return fmt.Errorf("read snapshot %s: %w", latest.id, err)
	}
	if seal.IsBlob(file) {
		s.latest = &storedSnapshot{id: latest.id, meta: latest.meta, size: plainSize(latest.size)}
		_, err := openChunk(s.keys, file[:min(int64(len(file)), sealedChunkBytes)])
		return err
	}
	if _, err := metarecord.DecodeCheckpoint(file, func(metarecord.Record) error { return nil }); err != nil {
		return fmt.Errorf("snapshot %s: %w: %w", latest.id, ErrDamaged, err)
	}
	sealed, err := SealCheckpoint(s.keys, file)
	if err != nil {
		return err
	}
	// Guarantee (Raft): the snapshot has the same records after any crash.
	return vfs.ReplaceFile(s.fsys, s.dir, name, sealed)
}

// SealCheckpoint returns the encrypted form of a checkpoint file, or of a part that starts at a
// chunk boundary.
func SealCheckpoint(keys *seal.Keys, plain []byte) (sealed []byte, err error) {
	for len(plain) > 0 {
		n := min(len(plain), checkpointChunkBytes)
		blob, err := keys.SealBlob(plain[:n])
		if err != nil {
			return nil, err
		}
		sealed, plain = append(sealed, blob...), plain[n:]
	}
	return sealed, nil
}

// OpenCheckpoint is the inverse of SealCheckpoint.
func OpenCheckpoint(keys *seal.Keys, sealed []byte) (plain []byte, err error) {
	for len(sealed) > 0 {
		n := min(int64(len(sealed)), sealedChunkBytes)
		chunk, err := openChunk(keys, sealed[:n])
		if err != nil {
			return nil, err
		}
		plain, sealed = append(plain, chunk...), sealed[n:]
	}
	return plain, nil
}

func openChunk(keys *seal.Keys, blob []byte) ([]byte, error) {
	plain, err := keys.OpenBlob(blob)
	if !seal.IsBlob(blob) || errors.Is(err, seal.ErrCorrupt) {
		return nil, fmt.Errorf("checkpoint: %w: %w", seal.ErrCorrupt, ErrDamaged)
	}
	return plain, err
}

// plainSize returns the size of a checkpoint whose encrypted file has the given size.
func plainSize(sealed int64) int64 {
	chunks := (sealed + sealedChunkBytes - 1) / sealedChunkBytes
	return max(0, sealed-chunks*int64(seal.BlobOverhead))
}

// openFile opens a checkpoint for reading its plain bytes.
func (s *SnapshotStore) openFile(id SnapshotID) (vfs.File, error) {
	f, err := s.fsys.OpenRead(s.dir + "/" + id.FileName())
	if err != nil {
		return nil, err
	}
	return s.protected(f), nil
}

// readFile returns the plain bytes of a checkpoint.
func (s *SnapshotStore) readFile(id SnapshotID) ([]byte, error) {
	file, err := vfs.ReadFile(s.fsys, s.dir+"/"+id.FileName(), checkpointBytesMax)
	if err != nil || !seal.IsBlob(file) {
		return file, err
	}
	return OpenCheckpoint(s.keys, file)
}

// protected returns f, or its plain view if the store is encrypted.
func (s *SnapshotStore) protected(f vfs.File) vfs.File {
	if s.keys == nil {
		return f
	}
	return &sealedFile{File: f, keys: s.keys, cached: -1}
}

// sealedFile is the plain view of an encrypted checkpoint. One goroutine at a time may use it. It
// must be written sequentially, and finished before it is read.
type sealedFile struct {
	vfs.File
	keys *seal.Keys

	pending []byte // written bytes that do not fill a chunk
	stored  int64  // size of the written blobs
	cached  int64  // index of chunk, or -1
	chunk   []byte
}

// WriteAt appends p.
func (f *sealedFile) WriteAt(p []byte, _ int64) (int, error) {
	f.pending = append(f.pending, p...)
	return len(p), f.flush(len(f.pending) / checkpointChunkBytes * checkpointChunkBytes)
}

// flush writes the first n pending bytes.
func (f *sealedFile) flush(n int) error {
	if n == 0 {
		return nil
	}
	sealed, err := SealCheckpoint(f.keys, f.pending[:n])
	if err == nil {
		_, err = f.File.WriteAt(sealed, f.stored)
	}
	f.pending, f.stored = append(f.pending[:0], f.pending[n:]...), f.stored+int64(len(sealed))
	return err
}

// finishFile writes the last chunk of f if it is encrypted.
func finishFile(f vfs.File) error {
	if sealed, ok := f.(*sealedFile); ok {
		return sealed.flush(len(sealed.pending))
	}
	return nil
}

// Size returns the number of plain bytes.
func (f *sealedFile) Size() (int64, error) {
	size, err := f.File.Size()
	return plainSize(size), err
}

// ReadAt implements io.ReaderAt.
func (f *sealedFile) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := off + int64(n)
		if err := f.load(at / checkpointChunkBytes); err != nil {
			return n, err
		}
		within := int(at % checkpointChunkBytes)
		if within >= len(f.chunk) {
			return n, io.EOF
		}
		n += copy(p[n:], f.chunk[within:])
	}
	return n, nil
}

// load decrypts a chunk into the cache.
func (f *sealedFile) load(index int64) error {
	if index == f.cached {
		return nil
	}
	blob := make([]byte, sealedChunkBytes)
	n, err := f.File.ReadAt(blob, index*sealedChunkBytes)
	if err != nil && (n == 0 || !errors.Is(err, io.EOF)) {
		return err
	}
	chunk, err := openChunk(f.keys, blob[:n])
	if err == nil {
		f.chunk, f.cached = chunk, index
	}
	return err
}
