package dump

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/moldau/moldau/broker/cluster/keyring"
	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/keystate"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/vfs"
)

// MasterKey unwraps the keys of encrypted files. It has the methods of broker.MasterKey.
type MasterKey interface {
	Wrap(ctx context.Context, key []byte) (wrapped []byte, id string, err error)
	Unwrap(ctx context.Context, wrapped []byte, id string) ([]byte, error)
}

// ErrEncrypted is wrapped by the error that File returns if records were not printed because their
// key is missing or wrong.
var ErrEncrypted = errors.New("the records are encrypted")

// decrypter holds the keys of one file.
type decrypter struct {
	loaded bool
	keys   *seal.Keys
	id     kafka.TopicPartition
	err    error // the first reason why records were not decrypted
}

// locked records why records cannot be decrypted.
func (d *file) locked(err error) { d.sealed.err = cmp.Or(d.sealed.err, err) }

// keys returns the keys in a ring file, or nil if they are not available.
func (d *file) keys(ring string) *seal.Keys {
	s := &d.sealed
	if s.loaded {
		return s.keys
	}
	s.loaded = true
	if d.opt.MasterKey == nil {
		d.locked(errors.New("specify the master key with --keys, or use --skip-records"))
		return nil
	}
	var err error
	if s.keys, err = keyring.OpenFile(context.Background(), d.fs, cmp.Or(d.opt.KeyRing, ring), d.opt.MasterKey); errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; specify the node's %s with --key-ring", err, path.Base(ring))
	}
	d.locked(err)
	return s.keys
}

// nodeKeys returns the keys of a file of the metadata log.
func (d *file) nodeKeys() *seal.Keys { return d.keys(path.Dir(d.path) + "/" + keyring.NodeFile) }

// plainBatch returns the decrypted form of a batch. ok is false if its records cannot be shown.
func (d *file) plainBatch(h batch.Header, b []byte) (_ batch.Header, _ []byte, ok bool) {
	if !h.IsSealed() {
		return h, b, true
	}
	dir := path.Dir(d.path)
	if !d.sealed.loaded {
		d.locked(d.identify(dir))
	}
	h, b, err := d.keys(path.Dir(dir)+"/"+keyring.ClusterFile).Plain(h, b, d.sealed.id)
	if errors.Is(err, seal.ErrKey) { // the caller has reported a wrong checksum
		d.locked(err)
	}
	return h, b, err == nil
}

// identify determines the partition of a directory. Its batches are bound to that partition.
func (d *file) identify(dir string) error {
	const metadataBytesMax = 4096
	_, partition, ok := seglog.ParseFolderName(path.Base(dir))
	text, err := vfs.ReadFile(d.fs, dir+"/partition.metadata", metadataBytesMax)
	if !ok || err != nil {
		return errors.New("the segment must be in its partition's directory, together with partition.metadata")
	}
	d.sealed.id.Partition = partition
	d.sealed.id.Topic, err = seglog.ParsePartitionMetadata(text)
	return err
}

// plainEntry returns the decrypted data of a Raft entry. ok is false if it cannot be shown.
func (d *file) plainEntry(data []byte) (_ []byte, ok bool) {
	if !seal.IsBlob(data) {
		return data, true
	}
	if d.opt.SkipRecords && d.opt.MasterKey == nil {
		return nil, false
	}
	data, err := d.nodeKeys().OpenBlob(data)
	d.locked(err)
	return data, err == nil
}

// metadataCheckpoint dumps a checkpoint of the metadata log, which may be encrypted.
func (d *file) metadataCheckpoint() error {
	stored, err := d.readAt(nil, 0, int(min(d.size, int64(seal.BlobMagicSize))))
	if err != nil || !seal.IsBlob(stored) {
		return d.segment()
	}
	if stored, err = d.readAt(nil, 0, int(d.size)); err != nil {
		return err
	}
	plain, err := raftmeta.OpenCheckpoint(d.nodeKeys(), stored)
	switch {
	case errors.Is(err, seal.ErrKey):
		d.locked(err)
	case err != nil:
		d.corrupt(0, nil, "%v", err)
	default:
		d.f, d.size = plainFile{d.f, plain}, int64(len(plain))
		return d.segment()
	}
	return nil
}

// plainFile is a decrypted file in memory.
type plainFile struct {
	vfs.File
	bytes []byte
}

// ReadAt implements io.ReaderAt.
func (f plainFile) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(f.bytes).ReadAt(p, off)
}

// keyRing dumps the public fields of a file that holds a key ring.
func (d *file) keyRing() error {
	text, err := d.readAt(nil, 0, int(min(d.size, keystate.WrappedBytesMax)))
	if err != nil {
		return err
	}
	w, err := keystate.Decode(string(text))
	if err != nil {
		d.corrupt(0, nil, "%v", err)
		return nil
	}
	d.out.line("entry", object{{"version", w.Version}, {"masterKey", w.Master}, {"wrappedMs", w.WrappedMs}})
	return nil
}

// codecName returns the name of a batch's codec. The codec of a sealed batch is not in its header.
func codecName(h *batch.Header) string {
	if h.IsSealed() {
		return "encrypted"
	}
	return h.Codec().String()
}
