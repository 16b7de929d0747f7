package logdir

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/broker/seglog/logdir/durable"
	"github.com/moldau/moldau/broker/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
)

// killedBeforeSync runs do, and returns the disk that a kill leaves before the first sync of a file
// whose name contains name.
func killedBeforeSync(t *testing.T, fsys *memfs.FS, name string, do func()) (killed *memfs.FS) {
	t.Helper()
	var once sync.Once
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync && strings.Contains(c.Name, name) {
			once.Do(func() { killed = fsys.Clone() })
		}
		return nil
	})
	do()
	once.Do(func() { t.Fatalf("%s was not synced", name) })
	return killed
}

// TestRepairOfAKilledRecoveryIsSynced kills a recovery that has truncated a torn write. The next recovery
// finds nothing to repair, but the torn write must not return with a power loss.
func TestRepairOfAKilledRecoveryIsSynced(t *testing.T) {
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
			killed := killedBeforeSync(t, s.fs, name, func() { reopen(t, s.w) })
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
	killed := killedBeforeSync(t, s.fs, journal.FilePrefix, func() { s.l.restartAt(100) })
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
