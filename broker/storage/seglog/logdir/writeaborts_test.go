package logdir

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/broker/storage/seglog/logdir/durable"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// noTxnIndex fails writes to transaction indexes for lack of space, even with the reserve.
func noTxnIndex(c memfs.Call) error {
	if strings.HasSuffix(c.Name, seglog.TxnIndexSuffix) && (c.Op == memfs.OpCreate || c.Op == memfs.OpWrite) {
		return vfs.ErrNoSpace
	}
	return nil
}

// TestAbortsWaitForSpace aborts a transaction when the disk has room for the marker but not for the
// index entry. Readers must see the abort immediately and after a power loss at any time. The index
// gets the entry later.
func TestAbortsWaitForSpace(t *testing.T) {
	defer goleak.VerifyNone(t)
	for _, direct := range []int{4, -1} { // files are synced individually, or go through the journal
		fsys := memfs.New()
		w := newWorld(t, fsys, func(c *Config) { c.DirectFilesMax = direct })
		l := w.openWith(5, 1, 50)
		if err := fsys.SyncDir("/"); err != nil {
			t.Fatal(err)
		}
		w.checkpoint(true)
		l.truncate(3) // the marks now exceed the log, and only the journal records the truncation
		var want []seglog.AbortedTxn
		known := func(when string) {
			t.Helper()
			if list, err := l.p.AbortedTransactions(0, l.log.Next()); err != nil || !slices.Equal(list, want) {
				t.Errorf("%s: aborted transactions are %v, want %v: %v", when, list, want, err)
			}
			fsys.OnCall(nil)
			for seed := range uint64(8) {
				if list, err := l.afterPowerLoss(seed); err != nil || !slices.Equal(list, want) {
					t.Errorf("%s, power lost, seed %d: aborted transactions are %v, want %v: %v", when, seed, list, want, err)
				}
			}
		}
		abort := func() {
			at := l.log.Next()
			l.abort()
			l.awaitDurable()
			want = append(want, seglog.AbortedTxn{ProducerID: 7, FirstOffset: at, LastOffset: at + 1, LastStableOffset: at + 2})
		}
		fsys.OnCall(noTxnIndex)
		abort()
		known("without space")
		fsys.OnCall(noTxnIndex)
		w.checkpoint(false)
		abort()
		l.append(1, 50)
		l.awaitDurable()
		if err := w.d.committer.call(func(c *committer) error { c.j.end(); return nil }); err != nil { // the block with the truncation may be emptied
			t.Fatal(err)
		}
		w.checkpoint(true)
		known("marked without space")
		w.checkpoint(true)
		abort()
		known("with space")
		b, err := vfs.ReadFile(fsys, l.p.segments()[0].Name(seglog.TxnIndexSuffix), durable.SmallFileMax)
		if err != nil || len(b) != 3*seglog.TxnEntryLen {
			t.Errorf("the transaction index has %d bytes: %v", len(b), err)
		}
		fsys.OnCall(noTxnIndex)
		abort()
		l.truncate(l.log.Next() - 1)
		want = want[:3]
		known("cut")
		if err := w.d.Close(true, 0); err != nil {
			t.Fatal(err)
		}
	}
}

// TestFullDiskAborts is like TestAbortsWaitForSpace on a completely full disk. The shutdown is
// unclean, and the next startup finds all aborted transactions.
func TestFullDiskAborts(t *testing.T) {
	defer goleak.VerifyNone(t)
	w, fsys := onFullDisk(t, 2)
	if err := fsys.Remove(testRoot + "/" + durable.ReserveFile); err != nil {
		t.Fatal(err)
	}
	fill(t, fsys)
	l := w.logs[0]
	l.abort()
	l.awaitDurable()
	w.checkpoint(true)
	want, err := l.p.AbortedTransactions(0, l.log.Next())
	if err != nil || len(want) != 1 || w.d.Err() != nil {
		t.Fatalf("aborted transactions are %v: %v, %v", want, err, w.d.Err())
	}
	if err := w.d.Close(true, 0); !errors.Is(err, vfs.ErrNoSpace) {
		t.Errorf("a clean stop: %v", err)
	}
	n, states := reopen(t, w)
	l = n.logs[0]
	if list, err := l.p.AbortedTransactions(0, l.log.Next()); err != nil || !slices.Equal(list, want) || standing(states[l.id]) != seglog.Intact {
		t.Errorf("aborted transactions are %v, want %v: %v, %s", list, want, err, standing(states[l.id]))
	}
	if err := n.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
}
