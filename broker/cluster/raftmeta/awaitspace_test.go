package raftmeta

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// sleepless is a clock whose sleeps end immediately.
type sleepless struct{ clock.Clock }

func (sleepless) Sleep(time.Duration, <-chan struct{}) bool { return true }

// openWaiting opens a store that has a reserve and waits for space.
func openWaiting(t *testing.T, fsys *memfs.FS) *Store {
	t.Helper()
	st, err := OpenStore(StoreConfig{
		FS: fsys, Clock: sleepless{manual.New()}, LogDir: "/data", Stop: make(chan struct{}),
		Reserve:   NewReserve(fsys, "/data", 64<<10),
		OnFailure: func(err error) { t.Errorf("the store has failed: %v", err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	return st
}

func largeEntry(index uint64) *raft.Log {
	return &raft.Log{Index: index, Term: 1, Type: raft.LogBarrier, Data: make([]byte, 10_000)}
}

// TestStoreSurvivesLackOfSpace fails each kind of change several times in a row. The store must not fail, and a
// power loss must keep what it has acknowledged.
func TestStoreSurvivesLackOfSpace(t *testing.T) {
	cases := []struct {
		op   memfs.Op
		name string
	}{
		{memfs.OpWrite, stableName},
		{memfs.OpSync, stableName},
		{memfs.OpSync, segmentPrefix},
		{memfs.OpRename, segmentPrefix},
		{memfs.OpRemove, segmentPrefix},
		{memfs.OpSyncDir, Folder},
	}
	for _, test := range cases {
		t.Run(string(test.op)+" "+test.name, func(t *testing.T) {
			const failures = 3
			fsys := memfs.New()
			st := openWaiting(t, fsys)
			st.Log.roll = 15_000
			if err := fsys.SyncDir("/"); err != nil {
				t.Fatal(err)
			}
			calls := 0
			fsys.OnCall(func(c memfs.Call) error {
				if c.Op != test.op || !strings.Contains(c.Name, test.name) {
					return nil
				}
				calls++
				if calls <= failures {
					return vfs.ErrNoSpace
				}
				return nil
			})
			repeat := func(change func() error) { // as Raft does
				t.Helper()
				err := change()
				for vfs.IsFull(err) && !t.Failed() {
					err = change()
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			repeat(func() error { return st.Stable.SetUint64([]byte("CurrentTerm"), 7) })
			for index := range uint64(6) {
				repeat(func() error { return st.Log.StoreLog(largeEntry(index + 1)) })
			}
			repeat(func() error { return st.Log.DeleteRange(4, 6) })
			if calls <= failures {
				t.Errorf("there were only %d such calls", calls)
			}
			after := openWaiting(t, fsys.CrashClone(rand.New(rand.NewPCG(1, 0))))
			term, _ := after.Term()
			if last, _ := after.Log.LastIndex(); term != 7 || last != 3 {
				t.Errorf("term %d and %d entries, want 7 and 3", term, last)
			}
		})
	}
}

// TestStoreOpensOnFullCopyOnWriteDisk opens a log whose last segment is larger than the reserve.
func TestStoreOpensOnFullCopyOnWriteDisk(t *testing.T) {
	fsys := memfs.New()
	fsys.SetCopyOnWrite()
	st := openWaiting(t, fsys)
	if err := st.Log.reserve.Fill(); err != nil {
		t.Fatal(err)
	}
	for index := range uint64(50) {
		if err := st.Log.StoreLog(largeEntry(index + 1)); err != nil {
			t.Fatal(err)
		}
	}
	image := fsys.Clone()
	usage, err := image.Usage("/")
	if err != nil {
		t.Fatal(err)
	}
	image.SetCapacity(usage.Total - usage.Free)
	if last, _ := openWaiting(t, image).Log.LastIndex(); last != 50 {
		t.Errorf("the log ends at %d, want 50", last)
	}
}
