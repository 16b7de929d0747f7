package logdir

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/moldau/moldau/broker/seglog"
	"github.com/moldau/moldau/disk/memfs"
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
