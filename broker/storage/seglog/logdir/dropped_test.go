package logdir

import (
	"math/rand/v2"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/journal"
	"github.com/moldau/moldau/disk/memfs"
)

// TestFailedSyncIsNotTrustedByTheNext covers a failed sync that drops its dirty pages, after which
// the contents stay readable and the next sync succeeds. A process that starts on that directory
// finds bytes that no sync will write to disk. Records that it acknowledges after those bytes must
// still survive a power loss.
func TestFailedSyncIsNotTrustedByTheNext(t *testing.T) {
	for name, file := range map[string]string{"files": ".log", "journal": journal.FilePrefix, "file alongside the journal": ".log"} {
		t.Run(name, func(t *testing.T) {
			defer goleak.VerifyNone(t)
			fsys := memfs.New()
			w := newWorld(t, fsys, func(c *Config) {
				if name != "files" {
					c.DirectFilesMax, c.lazyJournal = -1, false
				}
				if file == ".log" {
					c.InlineBytesMax = 1000
				}
			})
			w.open()
			if err := fsys.SyncDir("/"); err != nil {
				t.Fatal(err)
			}
			w.drain() // the journal exists
			w.create(1, syncOptions())
			l := w.logs[0]
			l.append(1, 100)
			l.awaitDurable()
			w.checkpoint(false) // the marks exist
			l.append(1, 100)
			l.awaitDurable() // and the journal has entries
			fsys.OnCall(func(c memfs.Call) error {
				if c.Op == memfs.OpSync && strings.Contains(c.Name, file) {
					return errDisk
				}
				return nil
			})
			w.d.Submit([]Order{l.appendOrder(1, 9000)}) // more than the page that the next write dirties
			w.await(func() bool { return l.failed != nil })
			fsys.OnCall(nil)
			_ = w.d.Close(false, 0) // the log directory is offline

			n, _ := reopen(t, w)
			again := n.logs[0]
			// If the sync of a new journal block failed first, the last append was never written.
			if last := len(again.history) - 1; again.history[last].first == again.log.Next() {
				again.history = again.history[:last]
			}
			again.append(1, 100)
			again.awaitDurable()
			acked := again.log.Next()
			for seed := range uint64(20) {
				checkContents(t, n, fsys.CrashClone(rand.New(rand.NewPCG(seed, 3))), again, acked)
			}
			if err := n.d.Close(true, 0); err != nil {
				t.Fatal(err)
			}
			for seed := range uint64(20) {
				checkContents(t, n, fsys.CrashClone(rand.New(rand.NewPCG(seed, 4))), again, acked)
			}
		})
	}
}

// checkContents opens the state after a power loss and reads the log up to end.
func checkContents(t *testing.T, w *world, clone *memfs.FS, l *testLog, end int64) {
	t.Helper()
	cfg := w.cfg
	cfg.FS = clone
	d, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	p, st, err := d.Adopt(l.id, l.opt)
	if err == nil && (standing(st) != seglog.Intact || st.End != end) {
		t.Errorf("the log is %s and ends at %d, want %d: %+v", standing(st), st.End, end, st.Evidence)
	}
	if err == nil {
		err = verifyLog(p, 0, st.End, l.history)
	}
	if err != nil {
		t.Error(err)
	}
	if err := d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}
