package raftmeta

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

var errDropped = errors.New("input/output error")

// TestPowerLossAfterAKill covers a process that is killed during a write or whose sync fails. The
// next process can read that data, although no later sync would write it to disk. Everything that
// the next process acknowledges must survive a power loss.
func TestPowerLossAfterAKill(t *testing.T) {
	for _, c := range []struct {
		op    memfs.Op
		name  string        // part of the file name
		fails bool          // the call fails; otherwise the process is killed before it
		lost  vfstest.Place // the sync whose omission loses entries; "" for a write
	}{
		{memfs.OpSync, segmentPrefix, true, ""},
		{memfs.OpSyncDir, Folder, false, vfstest.Place("raftmeta.syncNames SyncDir")},
	} {
		for _, leaveOut := range slices.Compact([]vfstest.Place{"", c.lost}) {
			mem := memfs.New()
			w, err := newWorld(mem, rand.New(rand.NewPCG(1, 1)), false)
			if err != nil {
				t.Fatal(err)
			}
			first := uint64(1)
			if c.op == memfs.OpSyncDir { // of a new segment
				if err := w.st.Log.StoreLogs(entriesAt(1, 1, int(w.st.Log.roll))); err != nil {
					t.Fatal(err)
				}
				first = 2
			}
			var killed *memfs.FS
			mem.OnCall(func(call memfs.Call) error {
				if killed != nil || call.Op != c.op || !strings.Contains(call.Name, c.name) {
					return nil
				}
				if killed = mem; !c.fails {
					killed = mem.Clone()
					return nil
				}
				return errDropped
			})
			_ = w.st.Log.StoreLogs(entriesAt(first, 1, 9000)) // larger than the page that the next write dirties
			mem.OnCall(nil)
			lost := 0
			for seed := range uint64(20) {
				lost += lostAfter(t, killed.Clone(), leaveOut, seed)
			}
			if (lost > 0) != (leaveOut != "") {
				t.Errorf("%s %s, without %q: %d of 20 power losses took an entry", c.op, c.name, leaveOut, lost)
			}
		}
	}
}

// entriesAt returns n entries of the given size.
func entriesAt(first uint64, n, size int) (logs []*raft.Log) {
	for i := range n {
		logs = append(logs, &raft.Log{Index: first + uint64(i), Term: 1, Type: raft.LogCommand, Data: make([]byte, size)})
	}
	return logs
}

// lostAfter opens the store of a killed process, stores an entry and simulates a power loss. It
// returns 1 if the log does not end with that entry.
func lostAfter(t *testing.T, mem *memfs.FS, leaveOut vfstest.Place, seed uint64) int {
	t.Helper()
	st, err := openWorld(vfstest.NewLeaveOut(mem, leaveOut, nil))
	if err != nil {
		t.Fatal(err)
	}
	last, _ := st.Log.LastIndex()
	if err := st.Log.StoreLogs(entriesAt(last+1, 1, 100)); err != nil {
		t.Fatal(err)
	}
	again, err := openWorld(mem.CrashClone(rand.New(rand.NewPCG(seed, 5))))
	if err != nil {
		return 1
	}
	if got, _ := again.Log.LastIndex(); got != last+1 {
		return 1
	}
	return 0
}

// TestVoteAfterAFailedSync covers a term or a file name that a process failed to sync or was killed
// before syncing. The next process reads and relies on them, so they must survive a power loss.
func TestVoteAfterAFailedSync(t *testing.T) {
	for _, c := range []struct {
		op    memfs.Op
		kills bool          // the process is killed before the call; otherwise the call fails
		lost  vfstest.Place // the sync whose omission loses the term
	}{
		{memfs.OpSync, false, "raftmeta.(*StableStore).write Sync"},
		{memfs.OpSync, true, "raftmeta.(*StableStore).write Sync"},
		{memfs.OpSyncDir, true, "raftmeta.syncNames SyncDir"},
	} {
		for _, leaveOut := range []vfstest.Place{"", c.lost} {
			lost := 0
			for seed := range uint64(20) {
				lost += voteLostAfter(t, voteCutShort(t, c.op, c.kills), leaveOut, seed)
			}
			if (lost > 0) != (leaveOut != "") {
				t.Errorf("%s, kills %t, without %q: %d of 20 power losses took the term", c.op, c.kills, leaveOut, lost)
			}
		}
	}
}

// voteCutShort returns the disk of a process that stored term 1 and then failed or was killed in
// the first call of op. A directory operation is interrupted at startup, and a file operation while
// storing term 2.
func voteCutShort(t *testing.T, op memfs.Op, kills bool) *memfs.FS {
	t.Helper()
	mem := memfs.New()
	if err := errors.Join(mem.MkdirAll(worldDir), mem.SyncDir(".")); err != nil {
		t.Fatal(err)
	}
	left := mem
	arm := func() {
		mem.OnCall(func(call memfs.Call) error {
			if call.Op != op || left != mem {
				return nil
			}
			if kills {
				left = mem.Clone()
				return nil
			}
			mem.OnCall(nil)
			return errDropped
		})
	}
	if op == memfs.OpSync {
		st, err := openWorld(mem)
		if err == nil {
			err = st.Stable.set("CurrentTerm", "1-------")
		}
		if err != nil {
			t.Fatal(err)
		}
		arm()
		_ = st.Stable.set("CurrentTerm", "2-------") // fails unless the process is killed
		return left
	}
	dir := worldDir + "/" + Folder
	if err := errors.Join(mem.MkdirAll(dir), mem.SyncDir(worldDir)); err != nil {
		t.Fatal(err)
	}
	guard := newGuard(manual.New(), func(error) {})
	if _, err := openLog(mem, dir, guard, true); err != nil {
		t.Fatal(err)
	}
	arm()
	if _, err := openStable(mem, dir, guard, true); err != nil {
		t.Fatal(err)
	}
	return left
}

// voteLostAfter opens the remaining store, which stores a term if it has none, and simulates a
// power loss. It returns 1 if the term that was read is lost.
func voteLostAfter(t *testing.T, mem *memfs.FS, leaveOut vfstest.Place, seed uint64) int {
	t.Helper()
	st, err := openWorld(vfstest.NewLeaveOut(mem, leaveOut, nil))
	if err != nil {
		t.Fatal(err)
	}
	seen, _ := st.Stable.Get([]byte("CurrentTerm"))
	if len(seen) == 0 {
		seen = []byte("1-------")
		if err := st.Stable.set("CurrentTerm", "1-------"); err != nil {
			t.Fatal(err)
		}
	}
	again, err := openWorld(mem.CrashClone(rand.New(rand.NewPCG(seed, 5))))
	if err != nil {
		return 1
	}
	if term, _ := again.Stable.Get([]byte("CurrentTerm")); string(term) != string(seen) {
		return 1
	}
	return 0
}

func openWorld(fsys vfs.FS) (*Store, error) {
	return OpenStore(StoreConfig{FS: fsys, Clock: manual.New(), LogDir: worldDir})
}
