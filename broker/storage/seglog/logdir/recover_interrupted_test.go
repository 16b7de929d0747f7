package logdir

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// killedBefore runs do, and returns the disk that a kill leaves before the first call that matches.
func killedBefore(t *testing.T, fsys *memfs.FS, matches func(memfs.Call) bool, do func()) (killed *memfs.FS) {
	t.Helper()
	var once sync.Once
	fsys.OnCall(func(c memfs.Call) error {
		if matches(c) {
			once.Do(func() { killed = fsys.Clone() })
		}
		return nil
	})
	do()
	once.Do(func() { t.Fatal("no call matches") })
	return killed
}

// callOn matches the calls of one kind on files whose names contain name.
func callOn(op memfs.Op, name string) func(memfs.Call) bool {
	return func(c memfs.Call) bool { return c.Op == op && strings.Contains(c.Name, name) }
}

// dirSyncAfter matches the syncs of a directory after the first call that matches first.
func dirSyncAfter(dir string, first func(memfs.Call) bool) func(memfs.Call) bool {
	var seen atomic.Bool
	return func(c memfs.Call) bool {
		seen.CompareAndSwap(false, first(c))
		return seen.Load() && callOn(memfs.OpSyncDir, dir)(c)
	}
}

// TestRepairOfAKilledRecoveryIsSynced kills a recovery that has truncated a torn write. The next recovery
// finds nothing to repair, but the torn write must not return with a power loss.
func TestRepairOfAKilledRecoveryIsSynced(t *testing.T) {
	testKilledRecovery(t, func(*world) {})
}

// TestKilledRecoveryOnAFullDisk is like TestRepairOfAKilledRecoveryIsSynced, but the first recovery cannot
// create moldau.recovery.tmp. The second recovery can.
func TestKilledRecoveryOnAFullDisk(t *testing.T) {
	testKilledRecovery(t, func(w *world) {
		must(t, durable.AppendTo(w.fs, testRoot+"/"+durable.ReserveFile, []byte{0}, 0, false))
		w.cfg.FS, w.cfg.lazyJournal = noRecoveryFile{w.fs}, false
	})
}

// noRecoveryFile is a file system that has no space for moldau.recovery.tmp.
type noRecoveryFile struct{ vfs.FS }

func (f noRecoveryFile) Create(name string) (vfs.File, error) {
	if strings.Contains(name, "moldau.recovery") {
		return nil, vfs.ErrNoSpace
	}
	return f.FS.Create(name)
}

// testKilledRecovery calls prepare before the first recovery.
func testKilledRecovery(t *testing.T, prepare func(*world)) {
	for _, suffix := range []string{seglog.LogSuffix, seglog.TxnIndexSuffix, seglog.TimeIndexSuffix} {
		t.Run(suffix, func(t *testing.T) {
			s := newSequence(t, 0)
			s.l.abort()
			s.w.settle()
			name := s.l.p.segments()[0].Name(suffix)
			if err := s.w.d.Close(true, 1); err != nil {
				t.Fatal(err)
			}
			intact, err := s.fs.Stat(name)
			torn := []byte(strings.Repeat("\xff", 7))
			if err := errors.Join(err, durable.AppendTo(s.fs, name, torn, intact.Size, false), s.w.d.disk.SyncNamed(name, durable.PromiseRecovered)); err != nil {
				t.Fatal(err)
			}
			prepare(s.w)
			killed := killedBefore(t, s.fs, callOn(memfs.OpSync, name), func() { reopen(t, s.w) })
			reopenOn(t, s.w, killed)
			for seed := range uint64(20) {
				if got, err := killed.CrashClone(rand.New(rand.NewPCG(seed, 1))).Stat(name); err != nil || got.Size != intact.Size {
					t.Fatalf("seed %d: %s has %d bytes, want %d: %v", seed, name, got.Size, intact.Size, err)
				}
			}
		})
	}
}

// TestRecoverySyncsARestartBeforeItRemovesFiles kills a process before it syncs the commit that restarts
// a log. While that commit cannot be synced, the old segments must remain.
func TestRecoverySyncsARestartBeforeItRemovesFiles(t *testing.T) {
	s := newSequence(t, 2)
	s.l.append(1, 100)
	s.w.settle()
	s.w.checkpoint(true)
	name := s.l.p.segments()[0].Name(seglog.LogSuffix)
	killed := killedBefore(t, s.fs, callOn(memfs.OpSync, journal.FilePrefix), func() { s.l.restartAt(100) })
	failure := errors.New("injected I/O error")
	killed.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync && strings.Contains(c.Name, journal.FilePrefix) {
			return failure
		}
		return nil
	})
	cfg := s.w.cfg
	cfg.FS = killed
	if _, err := Open(cfg); !errors.Is(err, failure) {
		t.Fatalf("Open returned %v", err)
	}
	if _, err := killed.Stat(name); err != nil {
		t.Error(err)
	}
}

// TestRecoverySyncsASwapBeforeItRemovesFiles kills the cleaner before the name of a merged segment is
// durable, and loses power after recovery has removed the old segments.
func TestRecoverySyncsASwapBeforeItRemovesFiles(t *testing.T) {
	s := newSequence(t, 0)
	l := s.l
	l.put("a", "old", "b", "v")
	l.roll()
	l.put("a", "new", "c", "v")
	l.roll()
	l.put("last", "v")
	l.awaitDurable()
	killed := killedBefore(t, s.fs, dirSyncAfter(l.p.path(), callOn(memfs.OpRename, seglog.LogSuffix)), func() {
		if _, err := l.clean(l.log.Next()); err != nil {
			t.Fatal(err)
		}
	})
	during := killedBefore(t, killed, dirSyncAfter(l.p.path(), callOn(memfs.OpRemove, seglog.LogSuffix)), func() { reopenOn(t, s.w, killed) })
	for seed := range uint64(40) {
		_, states := reopenOn(t, s.w, during.CrashClone(rand.New(rand.NewPCG(seed, 1))))
		if st := states[l.id]; st.End != l.log.Next() || standing(st) == seglog.Damaged {
			t.Fatalf("seed %d: the log is %s and ends at %d, want %d", seed, standing(st), st.End, l.log.Next())
		}
	}
}
