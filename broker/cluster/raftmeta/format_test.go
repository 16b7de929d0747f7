package raftmeta

import (
	"bytes"
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

func testStore(t *testing.T, fsys *memfs.FS) *Store {
	t.Helper()
	if err := fsys.MkdirAll(worldDir); err != nil {
		t.Fatal(err)
	}
	st, err := OpenStore(StoreConfig{FS: fsys, Clock: manual.New(), LogDir: worldDir})
	if err != nil {
		t.Fatal(err)
	}
	return st
}

func storeEntries(t *testing.T, st *Store, first, last uint64) {
	t.Helper()
	for i := first; i <= last; i++ {
		l := &raft.Log{
			Index: i, Term: 3, Type: raft.LogCommand, Data: bytes.Repeat([]byte{byte(i)}, 40),
			Extensions: []byte{7}, AppendedAt: time.Unix(5, 6),
		}
		if err := st.Log.StoreLog(l); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEntryRoundTrip(t *testing.T) {
	st := testStore(t, memfs.New())
	defer st.Close()
	storeEntries(t, st, 1, 3)
	var l raft.Log
	if err := st.Log.GetLog(2, &l); err != nil {
		t.Fatal(err)
	}
	want := raft.Log{Index: 2, Term: 3, Type: raft.LogCommand, Data: bytes.Repeat([]byte{2}, 40), Extensions: []byte{7}, AppendedAt: time.Unix(5, 6)}
	if !reflect.DeepEqual(l, want) {
		t.Fatalf("%+v, want %+v", l, want)
	}
	if err := st.Log.GetLog(4, &l); !errors.Is(err, raft.ErrLogNotFound) {
		t.Fatal(err)
	}
	if err := st.Log.StoreLog(&raft.Log{Index: 9, Term: 3}); err == nil {
		t.Fatal("a gap was stored")
	}
	if err := st.Log.DeleteRange(2, 2); err == nil {
		t.Fatal("a gap was created")
	}
}

// flip changes one byte of a file.
func flip(t *testing.T, fsys *memfs.FS, name string, off int64) {
	t.Helper()
	f, err := fsys.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, off); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x40
	if _, err := f.WriteAt(b, off); err != nil {
		t.Fatal(err)
	}
}

// TestRot checks that a changed byte in synced data is reported as corruption and never shortens
// the log. If the mark after the last entry is lost, as in a power loss, that entry counts as torn.
func TestRot(t *testing.T) {
	const entries = 20
	fsys := memfs.New()
	st := testStore(t, fsys)
	storeEntries(t, st, 1, entries+1)
	if err := st.Log.DeleteRange(entries+1, entries+1); err != nil { // a shortened segment also has a mark
		t.Fatal(err)
	}
	seg := st.Log.segments[0]
	size, lastAt, name := seg.end, seg.entries[entries-1].offset, seg.file.Name()
	if err := st.Close(); err != nil {
		t.Fatal(err)
	}
	unmarked := fsys.Clone()
	f, err := unmarked.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Truncate(size), f.Close()); err != nil {
		t.Fatal(err)
	}
	for off := range size + markLen {
		check := func(fsys *memfs.FS, want uint64) {
			t.Helper()
			flip(t, fsys, name, off)
			st, err := OpenStore(StoreConfig{FS: fsys, Clock: manual.New(), LogDir: worldDir})
			if want == 0 {
				if !errors.Is(err, ErrDamaged) {
					t.Fatalf("byte %d of %d changed: %v", off, size, err)
				}
				return
			}
			if err != nil {
				t.Fatalf("byte %d of %d changed: %v", off, size, err)
			}
			if last, _ := st.Log.LastIndex(); last != want {
				t.Fatalf("byte %d of %d changed: log ends at %d", off, size, last)
			}
			_ = st.Close()
		}
		switch {
		case off < lastAt:
			check(fsys.Clone(), 0)
			check(unmarked.Clone(), 0)
		case off < size:
			check(fsys.Clone(), 0)
			check(unmarked.Clone(), entries-1)
		default:
			check(fsys.Clone(), entries)
		}
	}
}

// TestNewerFormat checks that files of a newer version are rejected and not truncated.
func TestNewerFormat(t *testing.T) {
	head := appendSegmentHeader(nil, 1)
	head[11] = 9
	c := crcOf(head[:20])
	head = append(head[:20], byte(c>>24), byte(c>>16), byte(c>>8), byte(c))
	if err := checkSegmentHeader(head, 1); !errors.Is(err, ErrNewerFormat) {
		t.Fatal(err)
	}
	if _, err := ParseEntry(append([]byte{9}, make([]byte, 40)...)); !errors.Is(err, ErrNewerFormat) {
		t.Fatal(err)
	}
	p := AppendSnapshotPrefix(nil, SnapshotID{5, 1})
	p[7] = 9
	if _, err := ParseSnapshotPrefix(p); !errors.Is(err, ErrNewerFormat) {
		t.Fatal(err)
	}
	m, err := snapMeta{Index: 3}.encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := decodeSnapMeta(bytes.Replace(m, []byte("moldau-snapshot 1"), []byte("moldau-snapshot 9"), 1)); !errors.Is(err, ErrNewerFormat) {
		t.Fatal(err)
	}
}

func TestStableStore(t *testing.T) {
	fsys := memfs.New()
	st := testStore(t, fsys)
	set := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if v, err := st.Stable.GetUint64([]byte("CurrentTerm")); v != 0 || err != nil {
		t.Fatal(v, err)
	}
	for term := uint64(1); term < 5; term++ {
		set(st.Stable.SetUint64([]byte("CurrentTerm"), term))
		set(st.Stable.SetUint64([]byte(keyLastVoteTerm), term))
		set(st.Stable.Set([]byte(keyLastVoteCand), []byte{byte(term)}))
		if err := st.Close(); err != nil {
			t.Fatal(err)
		}
		st = testStore(t, fsys)
		for key, want := range map[string]uint64{"CurrentTerm": term, keyLastVoteTerm: term} {
			if v, err := st.Stable.GetUint64([]byte(key)); v != want || err != nil {
				t.Fatal(key, v, err)
			}
		}
		if v, err := st.Stable.Get([]byte(keyLastVoteCand)); !bytes.Equal(v, []byte{byte(term)}) || err != nil {
			t.Fatal(v, err)
		}
	}
	_ = st.Close()
}

// TestCheckpointWithoutMeta checks that a checkpoint without a meta file is removed if a complete
// snapshot exists. Otherwise it is kept, because it may be the only copy of the metadata.
func TestCheckpointWithoutMeta(t *testing.T) {
	name := worldDir + "/" + Folder + "/" + SnapshotID{7, 2}.FileName()
	for _, alone := range []bool{true, false} {
		fsys := memfs.New()
		st := testStore(t, fsys)
		storeEntries(t, st, 1, 1)
		if !alone {
			sink, err := st.Snapshots.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{Servers: leaderServers()}, 1, nil)
			if err == nil {
				_, err = sink.Write(checkpointStream(t, 3))
			}
			if err == nil {
				err = sink.Close()
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		_ = st.Close()
		f, err := fsys.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		_ = f.Close()
		st = testStore(t, fsys)
		if _, err = fsys.Stat(name); (err == nil) != alone {
			t.Errorf("alone %t: %v", alone, err)
		}
		if _, ok := st.Snapshots.Latest(); ok == alone {
			t.Errorf("alone %t: there is a snapshot: %t", alone, ok)
		}
		_ = st.Close()
	}
}

func TestServerID(t *testing.T) {
	dir := kafka.UUID{0xff, 0xfe, 3}
	node, got, err := ParseServerID(ServerID(12, dir))
	if err != nil || node != 12 || got != dir {
		t.Fatal(node, got, err)
	}
	for _, bad := range []raft.ServerID{"", "1", "x-" + raft.ServerID(dir.String()), "1-short", "-1-" + raft.ServerID(dir.String())} {
		if _, _, err := ParseServerID(bad); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func FuzzFormats(f *testing.F) {
	f.Add(appendEntry(nil, &raft.Log{Index: 1, Term: 1, Data: []byte("x")}, 0))
	f.Add(appendSegmentHeader(nil, 1))
	f.Add(appendMark(nil, 1))
	f.Add(preamble{clusterID: "c"}.append(nil))
	f.Add(AppendSnapshotPrefix(nil, SnapshotID{5, 1}))
	m, _ := snapMeta{Index: 3}.encode()
	f.Add(m)
	f.Fuzz(func(t *testing.T, b []byte) {
		var l raft.Log
		if h, ok := parseHead(b); ok {
			if err := decodeEntry(b, &l); err != nil {
				t.Fatal(err)
			}
			if again := appendEntry(nil, &l, h.synced); !bytes.Equal(again, b[:h.size]) && !l.AppendedAt.IsZero() {
				t.Fatalf("%x encoded again as %x", b, again)
			}
		}
		_ = checkSegmentHeader(b, 1)
		_ = provesSynced(b, 1)
		_, _ = ParseEntry(b)
		_, _ = ParseSnapshotPrefix(b)
		_, _ = decodeSnapMeta(b)
		_, _, _ = parseStableSlot(b)
		if len(b) >= preambleHeaderLen {
			if n, err := preambleRest(b); err == nil && len(b) == preambleHeaderLen+n {
				_, _ = parsePreamble(b)
			}
		}
	})
}

// TestLostLog checks that a deleted or empty log file is detected, even if a snapshot covers all
// its entries.
func TestLostLog(t *testing.T) {
	for _, compacted := range []bool{false, true} {
		fsys := memfs.New()
		w, err := newWorld(fsys, rand.New(rand.NewPCG(1, 1)), false)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.setTerm(); err != nil {
			t.Fatal(err)
		}
		storeEntries(t, w.st, 1, 3)
		if compacted {
			w.last = 3
			for w.snapIndex < 3 {
				if err := w.snapshot(); err != nil {
					t.Fatal(err)
				}
			}
			if err := w.st.Log.DeleteRange(1, 3); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.st.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := openWorld(fsys.Clone()); err != nil {
			t.Errorf("compacted %t: %v", compacted, err)
		}
		name := worldDir + "/" + Folder + "/" + segmentName(1)
		emptied := fsys.Clone()
		if err := vfs.ReplaceFile(emptied, worldDir+"/"+Folder, segmentName(1), nil); err != nil {
			t.Fatal(err)
		}
		if err := fsys.Remove(name); err != nil {
			t.Fatal(err)
		}
		for _, lost := range []*memfs.FS{fsys, emptied} {
			if _, err := openWorld(lost); !errors.Is(err, ErrDamaged) {
				t.Errorf("compacted %t: %v, want %v", compacted, err, ErrDamaged)
			}
		}
	}
}

// TestLogEmptiedWithoutSpace checks that the whole log can be deleted on a full disk and continues
// at another index once there is space. A power loss may restore a torn tail in the old segment.
func TestLogEmptiedWithoutSpace(t *testing.T) {
	fsys := memfs.New()
	w, err := newWorld(fsys, rand.New(rand.NewPCG(1, 1)), false)
	if err != nil {
		t.Fatal(err)
	}
	storeEntries(t, w.st, 1, 3)
	for w.last = 3; w.snapIndex < 3; {
		if err := w.snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	storeEntries(t, w.st, 4, 6)
	fsys.SetCapacity(1)
	if err := w.st.Log.DeleteRange(1, 6); err != nil {
		t.Fatal(err)
	}
	if last, _ := w.st.Log.LastIndex(); last != 0 {
		t.Errorf("the log ends at %d", last)
	}
	if err := w.st.Log.StoreLogs(entriesAt(4, 1, 9000)); !errors.Is(err, vfs.ErrNoSpace) {
		t.Errorf("stored without space: %v", err)
	}
	fsys.SetCapacity(math.MaxInt64)
	if err := w.st.Log.StoreLogs(entriesAt(4, 1, 9000)); err != nil {
		t.Fatal(err)
	}
	if err := w.st.Close(); err != nil {
		t.Fatal(err)
	}
	torn := append(appendSegmentHeader(nil, 1), make([]byte, 100)...)
	if err := vfs.ReplaceFile(fsys, worldDir+"/"+Folder, segmentName(1), torn); err != nil {
		t.Fatal(err)
	}
	st, err := openWorld(fsys)
	if err != nil {
		t.Fatal(err)
	}
	first, _ := st.Log.FirstIndex()
	if last, _ := st.Log.LastIndex(); first != 4 || last != 4 {
		t.Errorf("the log is %d to %d, want entry 4", first, last)
	}
}
