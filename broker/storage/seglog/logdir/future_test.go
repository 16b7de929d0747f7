package logdir

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
)

// beginMove starts to move l to a new log directory on fsys.
func beginMove(t *testing.T, l *testLog, fsys *memfs.FS) *Future {
	t.Helper()
	to := newWorld(t, fsys, func(c *Config) { c.ID = kafka.UUID{2} })
	to.open()
	t.Cleanup(func() { _ = to.d.Close(false, 0) })
	f := NewFuture(l.p, to.d)
	if err := cmp.Or(f.Announce(), f.Begin(0)); err != nil {
		t.Fatal(err)
	}
	return f
}

// TestMovedLogStaysCorrupt checks that the target lists a moved log for repair only if the log has a hole.
func TestMovedLogStaysCorrupt(t *testing.T) {
	for _, corrupt := range []bool{false, true} {
		_, l := repairLog(t, 1)
		if corrupt {
			v := viewOf(t, l.p)
			overwrite(t, v, 1, 65, []byte("rot"))
			scrubbed(t, v, 1)
		}
		f := beginMove(t, l, memfs.New())
		if err := cmp.Or(f.Freeze(), f.Prepare()); err != nil {
			t.Fatal(err)
		}
		next, _, err := f.Commit()
		if err != nil {
			t.Fatal(err)
		}
		if got := slices.Contains(f.to.Corrupt(), next); got != corrupt {
			t.Errorf("the target lists the log as corrupt: %t, want %t", got, corrupt)
		}
	}
}

// TestClosedSegmentsAreCopiedOnce checks that the last step of a move, during which appends wait, does
// not write or sync the closed segments again.
func TestClosedSegmentsAreCopiedOnce(t *testing.T) {
	_, l := repairLog(t, 1)
	target := memfs.New()
	f := beginMove(t, l, target)
	if _, err := f.Copy(func(int) error { return nil }); err != nil {
		t.Fatal(err)
	}
	target.OnCall(func(c memfs.Call) error {
		if strings.Contains(c.Name, "/"+seglog.FileName(0, "")) {
			t.Errorf("unexpected call: %s %s", c.Op, c.Name)
		}
		return nil
	})
	defer target.OnCall(nil)
	if err := cmp.Or(f.Freeze(), f.Prepare()); err != nil {
		t.Fatal(err)
	}
}
