package logdir

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/storage/seglog"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestRecoverySyncsATruncatedSegment kills a process after a truncation. Recovery cannot know whether the
// new length is durable, so it must sync the segment before the freed offsets are reused.
func TestRecoverySyncsATruncatedSegment(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, func(c *Config) { c.DirectFilesMax = -1 })
	l := w.openWith(2, 1, 50)
	w.checkpoint(true) // recovery has nothing to scan above this point
	l.append(1, 50)
	l.awaitDurable()
	l.truncate(2)
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	var synced atomic.Bool
	fsys.OnCall(func(c memfs.Call) error {
		if c.Op == memfs.OpSync && strings.HasSuffix(c.Name, seglog.LogSuffix) {
			synced.Store(true)
		}
		return nil
	})
	if reopen(t, w); !synced.Load() {
		t.Error("recovery has not synced the truncated segment")
	}
}

// TestCheckpointListsATruncatedLogOnce writes a checkpoint between CutUngranted and Adopt.
func TestCheckpointListsATruncatedLogOnce(t *testing.T) {
	s := cleanedOnce(t)
	s.l.epoch = 9
	s.l.append(1, 100)
	s.w.settle()
	if err := s.w.d.background.call(s.w.d.background.writeCleaned); err != nil {
		t.Fatal(err)
	}
	cfg := s.w.cfg
	cfg.FS = s.fs.Clone()
	d, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = d.Close(false, 0) }()
	writeBoth := func() error {
		d.cleanedChanged.Store(true)
		return errors.Join(d.background.writeWatermarks(), d.background.writeCleaned())
	}
	if err := errors.Join(d.CutUngranted(s.l.id, 8), d.background.call(writeBoth)); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{seglog.HighWatermarkFile, seglog.CleanerFile} {
		raw, _ := vfs.ReadFile(cfg.FS, cfg.Path+"/"+file, 1<<10)
		if entries, err := seglog.ParseOffsets(raw); err != nil || len(entries) != 1 {
			t.Errorf("%s is %q: %v", file, raw, err)
		}
	}
}

// TestTruncationDuringABackgroundSync checks that the next background sync reports the remaining records.
func TestTruncationDuringABackgroundSync(t *testing.T) {
	w := newWorld(t, memfs.New(), nil)
	w.open()
	defer func() { _ = w.d.Close(false, 0) }()
	w.create(1, cachedOptions())
	l := w.logs[0]
	l.append(1, 100)
	l.append(1, 100)
	l.awaitWritten()
	if err := w.d.lane.call(func(l *lane) { l.snapshots(wantSync) }); err != nil {
		t.Fatal(err)
	}
	l.truncate(1)
	w.checkpoint(false)
	var durable int64
	if err := w.d.committer.call(func(*committer) error { durable = l.p.commit.durable; return nil }); err != nil || durable != 1 {
		t.Errorf("the log is durable up to %d, not 1: %v", durable, err)
	}
}

// TestKillInATruncationOfSeveralSegments kills the process before every call of the truncation.
// No gap between the segments may be left, because it would make the replica doubtful.
func TestKillInATruncationOfSeveralSegments(t *testing.T) {
	fsys := memfs.New()
	w := newWorld(t, fsys, nil)
	w.segmentBytes = 4 << 10
	w.open()
	w.create(1, syncOptions())
	l := w.logs[0]
	for len(l.p.segments()) < 4 {
		l.append(1, 1000)
		l.awaitDurable()
	}
	var mu sync.Mutex
	var killed []*memfs.FS
	fsys.OnCall(func(memfs.Call) error {
		mu.Lock()
		defer mu.Unlock()
		killed = append(killed, fsys.Clone())
		return nil
	})
	l.truncate(1)
	if err := w.d.Close(false, 0); err != nil {
		t.Fatal(err)
	}
	ends := map[int64]bool{}
	for i, clone := range killed {
		state, _ := recovered(t, clone, l)
		ends[state.End] = true
		if standing(state) != seglog.Intact {
			t.Errorf("a kill before call %d makes the replica %s: %+v", i, standing(state), state.Evidence)
		}
	}
	if !ends[1] || len(ends) < 2 {
		t.Errorf("the kills do not span the truncation: the log ends at %v", ends)
	}
}
