package keyring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/event"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

const secret = "a secret of the metadata"

// reversing is a master key that wraps a key by reversing it.
type reversing struct{}

func (r reversing) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	wrapped, err := r.Unwrap(ctx, key, "")
	return wrapped, "reversing", err
}

func (reversing) Unwrap(_ context.Context, wrapped []byte, _ string) ([]byte, error) {
	key := slices.Clone(wrapped)
	slices.Reverse(key)
	return key, nil
}

func openStore(fsys vfs.FS) (*raftmeta.Store, error) {
	return raftmeta.OpenStore(raftmeta.StoreConfig{FS: fsys, Clock: manual.New(), LogDir: "data", OnFailure: func(error) {}})
}

// plainStore returns a disk with a plain snapshot and the given number of later entries.
func plainStore(t *testing.T, entries uint64) *memfs.FS {
	mem := memfs.New()
	err := errors.Join(mem.MkdirAll("data"), mem.SyncDir("."))
	st, openErr := openStore(mem)
	if err = errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	encoder := metarecord.NewCheckpointEncoder(1, 1, 0)
	file, err := encoder.Add(raftmeta.AppendSnapshotPrefix(nil, raftmeta.SnapshotID{EndOffset: 1, Epoch: 1}), &metarecord.FeatureLevel{Name: secret, FeatureLevel: 1})
	sink, createErr := st.Snapshots.Create(1, 1, 1, raft.Configuration{}, 0, nil)
	_, writeErr := sink.Write(encoder.Finish(file))
	err = errors.Join(err, createErr, writeErr, sink.Close())
	for i := range entries {
		err = errors.Join(err, st.Log.StoreLog(&raft.Log{Index: 2 + i, Term: 1, Type: raft.LogCommand, Data: []byte(secret)}))
	}
	if err != nil {
		t.Fatal(err)
	}
	return mem
}

// protectAndRead starts as a node with a master key does, and checks the contents of the store.
func protectAndRead(fsys vfs.FS, entries, seed uint64) error {
	st, err := openStore(fsys)
	if err != nil {
		return err
	}
	defer st.Close()
	k := New(Config{Master: reversing{}, FS: fsys, Dir: "data", Clock: manual.New(), Entropy: manual.NewEntropy(seed), Events: event.Discard{}})
	if err := k.Protect(context.Background(), st, "c"); err != nil {
		return err
	}
	if img, err := st.Snapshots.Image("c"); err != nil || img == nil || img.Feature(secret) != 1 {
		return fmt.Errorf("the snapshot is lost: %v", err)
	}
	for i := range entries {
		var l raft.Log
		if err := st.Log.GetLog(2+i, &l); err != nil || string(l.Data) != secret {
			return fmt.Errorf("entry %d is %q: %v", 2+i, l.Data, err)
		}
	}
	return nil
}

// crashWhileProtecting loses power at every call of a first start with a master key, and after it.
func crashWhileProtecting(t *testing.T, seed uint64, wrap func(vfs.FS) vfs.FS) (problem error) {
	entries, coins := seed%2*3, rand.New(rand.NewPCG(seed, 1))
	mem := plainStore(t, entries)
	mem.OnCall(func(memfs.Call) error {
		problem = errors.Join(problem, protectAndRead(mem.CrashClone(coins), entries, seed+1))
		return nil
	})
	err := protectAndRead(wrap(mem), entries, seed)
	after := mem.CrashClone(coins)
	infos, _ := after.List("data/" + raftmeta.Folder)
	for _, info := range infos {
		if data, _ := vfs.ReadFile(after, "data/"+raftmeta.Folder+"/"+info.Name, 1<<20); bytes.Contains(data, []byte(secret)) {
			err = errors.Join(err, fmt.Errorf("%s has plaintext", info.Name))
		}
	}
	return errors.Join(problem, err, protectAndRead(after, entries, seed+1))
}

func TestProtectSurvivesCrashes(t *testing.T) {
	for seed := range uint64(20) {
		if err := crashWhileProtecting(t, seed, func(f vfs.FS) vfs.FS { return f }); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func TestLostSyncIsCaught(t *testing.T) {
	for _, place := range []vfstest.Place{
		"keyring.(*Keeper).saveNodeRing ReplaceFile.Sync", "keyring.(*Keeper).saveNodeRing ReplaceFile.SyncDir",
		"raftmeta.(*LogStore).sealSegment ReplaceFile.Sync", "raftmeta.(*LogStore).sealSegment ReplaceFile.SyncDir",
		"raftmeta.(*SnapshotStore).protect ReplaceFile.Sync", "raftmeta.(*SnapshotStore).protect ReplaceFile.SyncDir",
	} {
		caught := false
		for seed := uint64(0); seed < 100 && !caught; seed++ {
			caught = crashWhileProtecting(t, seed, func(f vfs.FS) vfs.FS { return vfstest.NewLeaveOut(f, place, nil) }) != nil
		}
		if !caught {
			t.Errorf("omitting %s was not detected", place)
		}
	}
}
