package simfs_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moldau/moldau/disk/simfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/simhook/simcore"
)

const page = vfs.PageBytes

func (n *node) openDirect(mode vfs.DirectMode) vfs.DirectFile {
	n.Helper()
	f, err := n.fsys.OpenDirect(log, mode)
	n.must(err)
	return f
}

// writePages writes pages of the letter n.
func writePages(f vfs.DirectFile, pages int, off int64) error {
	p := vfs.Aligned(pages * page)
	copy(p, strings.Repeat("n", len(p)))
	_, err := f.WriteAt(p, off)
	return err
}

// inProcess runs do on a goroutine that a crash may end, and returns its panic.
func inProcess(do func()) string {
	ended := make(chan string)
	go func() {
		defer func() { ended <- fmt.Sprint(recover()) }()
		do()
	}()
	return <-ended
}

// outcomes returns the distinct results of run for many seeds.
func outcomes(t *testing.T, run func(n *node) string) string {
	seen := map[string]bool{}
	for seed := range uint64(100) {
		seen[run(one(t, seed))] = true
	}
	return strings.Join(slices.Sorted(maps.Keys(seen)), ", ")
}

func TestKillCutsWriteAtAnyPage(t *testing.T) {
	for want, write := range map[string]func(n *node, f vfs.File){
		"0, 4096, 8192":       func(n *node, _ vfs.File) { n.must(writePages(n.openDirect(vfs.Synchronous), 2, 0)) },
		"0, 4096, 8192, 8200": func(n *node, f vfs.File) { n.write(f, strings.Repeat("n", 8100), 100) },
	} {
		got := outcomes(t, func(n *node) string {
			f := n.put(log, "")
			n.fence.Arm(simcore.Trap{Ops: []simcore.Op{simfs.OpWrite}, Where: simcore.Within})
			inProcess(func() { write(n, f) })
			return fmt.Sprint(len(n.peek(log)))
		})
		if got != want {
			t.Errorf("lengths %s, want %s", got, want)
		}
	}
}

func TestSynchronousWriteIsAlsoASync(t *testing.T) {
	trap := func(where simcore.Where) func(n *node) {
		return func(n *node) {
			n.fence.Arm(simcore.Trap{Ops: []simcore.Op{simfs.OpSync}, Where: where})
		}
	}
	for i, c := range []struct {
		arm  func(n *node)
		want string
	}{
		{func(*node) {}, "returned new"},
		{trap(simcore.Before), "killed new, killed old, killed torn"},
		{trap(simcore.After), "killed new"},
		{func(n *node) { n.Once(simfs.SyncError, nil) }, "failed new, failed old, failed torn"},
		{func(n *node) { n.Once(simfs.LostWrite, nil) }, "returned old"},
	} {
		got := outcomes(t, func(n *node) string {
			n.put(log, strings.Repeat("o", page))
			f, result := n.openDirect(vfs.Synchronous), "killed"
			c.arm(n)
			inProcess(func() { result = map[bool]string{true: "returned", false: "failed"}[writePages(f, 1, 0) == nil] })
			n.boot()
			n.reboot(simcore.PowerLoss)
			switch strings.Count(n.peek(log), "n") {
			case 0:
				return result + " old"
			case page:
				return result + " new"
			}
			return result + " torn"
		})
		if got != c.want {
			t.Errorf("case %d: %s, want %s", i, got, c.want)
		}
	}
}

func TestSynchronousWriteRepairsOnlyItsRange(t *testing.T) {
	n := one(t, 1)
	f := n.put(log, strings.Repeat("o", 2*page))
	n.Once(simfs.LostWrite, nil)
	n.write(f, strings.Repeat("l", 2*page), 0)
	n.write(f, strings.Repeat("u", 2*page), 0)
	n.must(writePages(n.openDirect(vfs.Synchronous), 1, 0))
	if got := n.Damages(); len(got) != 1 || got[0].Off != page {
		t.Errorf("damage after the write: %v", got)
	}
	n.must(f.Sync())
	if got := n.damages(); got != "" {
		t.Errorf("damage after the sync: %s", got)
	}
}

func TestReservedWriteCanFindDiskFull(t *testing.T) {
	for reserve, want := range map[bool]string{false: "false", true: "false, true"} {
		got := outcomes(t, func(n *node) string {
			f := n.put(log, "")
			if reserve {
				n.must(f.(vfs.Reserver).Reserve(0, page))
			}
			n.Once(simfs.WriteError, nil)
			return fmt.Sprint(errors.Is(writePages(n.openDirect(vfs.Volatile), 1, 0), vfs.ErrNoSpace))
		})
		if got != want {
			t.Errorf("reserved %v: full %s, want %s", reserve, got, want)
		}
	}
}

func TestDirectIsDrawnForEachMount(t *testing.T) {
	for setting, want := range map[simfs.Availability][2]int64{simfs.Sometimes: {130, 170}, simfs.Always: {200, 200}, simfs.Never: {0, 0}} {
		marks := simcore.NewMarks(nil)
		d := simfs.New(simfs.Config{Timebase: simcore.ProcessTime{}, Streams: simcore.NewStreams(1), Marks: marks, Direct: setting})
		var direct int64
		for range 200 {
			if d.Mount(nil).CheckDirect("/") == nil {
				direct++
			}
		}
		if direct < want[0] || direct > want[1] || marks.Fired("disk.direct") != direct || marks.Fired("disk.nodirect") != 200-direct {
			t.Errorf("setting %d: %d direct mounts, marks %v", setting, direct, marks.All())
		}
	}
}

func TestMisuseCountsDuringDelays(t *testing.T) {
	type call func(n *node, f vfs.File)
	direct := func(n *node, _ vfs.File) { n.must(writePages(n.openDirect(vfs.Volatile), 1, 0)) }
	read := func(_ *node, f vfs.File) { _, _ = f.ReadAt(make([]byte, 1), 0) }
	write := func(n *node, f vfs.File) { n.write(f, "x", page) }
	truncate := func(n *node, f vfs.File) { n.must(f.Truncate(0)) }
	peek := func(n *node, _ vfs.File) { n.peek(log) }
	for i, c := range []struct {
		first, second call
		want          string
	}{
		{direct, read, "during a direct write"},
		{direct, write, "during a direct write"},
		{direct, truncate, "during a direct write"},
		{read, direct, "during a read"},
		{write, direct, "during a write"},
		{direct, peek, "<nil>"},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := one(t, 1)
			f := n.put(log, "old")
			n.SetFaults(simfs.Faults{Latency: time.Second})
			go c.first(n, f)
			synctest.Wait()
			if got := inProcess(func() { c.second(n, f) }); !strings.Contains(got, c.want) {
				t.Errorf("case %d: got %s, want %s", i, got, c.want)
			}
			time.Sleep(time.Minute) // virtual time
		})
	}
}

func TestCrashedProcessCannotMisuse(t *testing.T) {
	n := one(t, 1)
	n.put(log, "")
	f, fence := n.openDirect(vfs.Volatile), n.fence
	p, free, err := n.fsys.Allocate(page)
	n.must(err)
	fence.Arm(simcore.Trap{Ops: []simcore.Op{simfs.OpWrite}, Do: func() {
		fence.Crash(simcore.Kill)
		free()
	}})
	for range 2 {
		if got := inProcess(func() { _, _ = f.WriteAt(p, 0) }); got != "<nil>" {
			t.Error(got)
		}
	}
}
