package raftmeta

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/broker/storage/seal"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

func sealingKeys(seed uint64) *seal.Keys {
	ring, keys := seal.NewRing(manual.NewEntropy(seed)), seal.NewKeys(manual.NewEntropy(seed))
	keys.Set(seal.View{Active: true, Sealing: ring, Opening: []*seal.Ring{ring}})
	return keys
}

// sealedFixture is a store whose snapshot has several chunks.
type sealedFixture struct {
	*Store
	t    *testing.T
	fsys *memfs.FS
}

func openSealedFixture(t *testing.T, fsys *memfs.FS) sealedFixture {
	st, err := OpenStore(StoreConfig{FS: fsys, Clock: sysclock.New(), LogDir: "d", OnFailure: func(error) {}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { st.Close() })
	return sealedFixture{st, t, fsys}
}

func (f sealedFixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// write appends an entry and writes a snapshot at it. It returns the snapshot's stream.
func (f sealedFixture) write(index uint64) []byte {
	f.must(f.Log.StoreLog(&raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: fmt.Append(nil, "\x01secret ", index)}))
	loader, value := metaimage.NewLoader("c"), strings.Repeat("secret", 10_000)
	for i := range 30 {
		f.must(loader.Add(&metarecord.Config{ResourceType: 4, Name: fmt.Sprint(i), Value: &value}))
	}
	sink, err := f.Snapshots.Create(1, index, 1, raft.Configuration{}, 0, nil)
	f.must(err)
	f.must((&imageSnapshot{img: loader.Image(int64(index), 1)}).Persist(sink))
	return f.stream()
}

func (f sealedFixture) stream() []byte {
	id, _ := f.Snapshots.Latest()
	meta, r, err := f.Snapshots.Open(id.String())
	f.must(err)
	defer r.Close()
	stream, err := io.ReadAll(r)
	if f.must(err); int64(len(stream)) != meta.Size {
		f.t.Fatalf("the snapshot has %d bytes, but announces %d", len(stream), meta.Size)
	}
	return stream
}

func (f sealedFixture) require(last uint64, stream []byte) {
	f.t.Helper()
	for index := uint64(1); index <= last; index++ {
		var l raft.Log
		if f.must(f.Log.getLog(index, &l)); string(l.Data) != fmt.Sprint("\x01secret ", index) {
			f.t.Errorf("entry %d is %q", index, l.Data)
		}
	}
	if !bytes.Equal(f.stream(), stream) {
		f.t.Error("the snapshot has changed")
	}
	infos, _ := f.fsys.List("d/" + Folder)
	for _, info := range infos {
		if data, _ := vfs.ReadFile(f.fsys, "d/"+Folder+"/"+info.Name, 1<<30); bytes.Contains(data, []byte("secret")) {
			f.t.Errorf("%s has plaintext", info.Name)
		}
	}
}

func TestProtectEncryptsOldAndNewFiles(t *testing.T) {
	fsys := memfs.New()
	fsys.MkdirAll("d")
	fsys.SyncDir(".")
	f := openSealedFixture(t, fsys)
	stream := f.write(1)
	f.must(f.Protect(sealingKeys(1)))
	f.require(1, stream)
	stream = f.write(2)
	f.require(2, stream)

	f = openSealedFixture(t, fsys.CrashClone(rand.New(rand.NewPCG(1, 2))))
	if locked, err := f.Locked(); !locked || err != nil {
		t.Errorf("locked: %t, %v", locked, err)
	}
	if err := openSealedFixture(t, f.fsys.Clone()).Protect(sealingKeys(2)); !errors.Is(err, seal.ErrKey) || errors.Is(err, ErrDamaged) {
		t.Errorf("with a wrong key: %v", err)
	}
	f.must(f.Protect(sealingKeys(1)))
	f.require(2, stream)

	// Observers read the plain file at any position.
	id, _ := f.Snapshots.Latest()
	file, err := f.Snapshots.OpenFile(id)
	f.must(err)
	defer file.Close()
	plain := stream[snapPrefixLen:]
	if size, err := file.Size(); err != nil || size != int64(len(plain)) {
		t.Errorf("size %d, want %d: %v", size, len(plain), err)
	}
	for _, at := range []int{checkpointChunkBytes - 5, 0, len(plain) - 10} {
		got := make([]byte, 10)
		if _, err := file.ReadAt(got, int64(at)); err != nil || !bytes.Equal(got, plain[at:at+10]) {
			t.Errorf("read %q at %d: %v", got, at, err)
		}
	}

	raw, err := f.fsys.Open("d/" + Folder + "/" + id.FileName())
	f.must(err)
	defer raw.Close()
	raw.WriteAt([]byte("rot"), sealedChunkBytes+100)
	if _, err := f.Snapshots.Image("c"); !errors.Is(err, ErrDamaged) || errors.Is(err, seal.ErrKey) {
		t.Errorf("a corrupt checkpoint: %v", err)
	}
}
