package logdir

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"path"
	"sync"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/disk/vfs/vfstest"
)

// TestDamagedLogOutlivesThePower checks that the bytes that recovery truncates from a damaged log
// are saved and survive any power loss.
func TestDamagedLogOutlivesThePower(t *testing.T) {
	if missing := missingDamagedBytes(t, func(f vfs.FS) vfs.FS { return f }); missing != "" {
		t.Error(missing)
	}
	for _, place := range []vfstest.Place{"durable.(*Files).CopyTail Sync", "durable.(*Files).CopyTail SyncDir"} {
		if missingDamagedBytes(t, func(f vfs.FS) vfs.FS { return vfstest.NewLeaveOut(f, place, nil) }) == "" {
			t.Errorf("skipping %s was not detected", place)
		}
	}
}

// missingDamagedBytes recovers a log that is corrupt in the middle, with a power loss at each call
// and afterwards. It describes the data that is lost.
func missingDamagedBytes(t *testing.T, wrap func(vfs.FS) vfs.FS) string {
	w, l, bad := rottedInTheMiddle(t)
	fsys := w.fs.(*memfs.FS)
	if err := syncAll(fsys); err != nil {
		t.Fatal(err)
	}
	w.cfg.FS = wrap(fsys)
	var mu sync.Mutex
	var clones []*memfs.FS
	take := func() {
		mu.Lock()
		defer mu.Unlock()
		for seed := range uint64(8) {
			clones = append(clones, fsys.CrashClone(rand.New(rand.NewPCG(seed, uint64(len(clones))))))
		}
	}
	fsys.OnCall(func(memfs.Call) error { take(); return nil })
	again(t, w, false, func(*Dir) {})
	fsys.OnCall(nil)
	take()
	for i, clone := range clones {
		files, err := contents(clone, testRoot+"/t0-0")
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range l.history {
			if b.first != bad+1 && !bytes.Contains(files, b.data) { // that batch is the corrupt one
				return fmt.Sprintf("power loss %d of %d: the batch at %d is nowhere", i, len(clones), b.first)
			}
		}
	}
	return ""
}

// contents returns the contents of all files in a directory.
func contents(fsys vfs.FS, dir string) (all []byte, err error) {
	list, err := fsys.List(dir)
	for _, info := range list {
		b, readErr := vfs.ReadFile(fsys, dir+"/"+info.Name, info.Size)
		all, err = append(all, b...), cmp.Or(err, readErr)
	}
	return all, err
}

// syncAll makes the files of a stopped process durable, as the kernel eventually does.
func syncAll(fsys vfs.FS) error {
	folders := []string{"/"}
	for len(folders) > 0 {
		list, err := fsys.List(folders[0])
		if err != nil {
			return err
		}
		for _, info := range list {
			name := path.Join(folders[0], info.Name)
			if info.Dir {
				folders = append(folders, name)
				continue
			}
			f, err := fsys.Open(name)
			if err == nil {
				err = cmp.Or(f.Sync(), f.Close())
			}
			if err != nil {
				return err
			}
		}
		if err := fsys.SyncDir(folders[0]); err != nil {
			return err
		}
		folders = folders[1:]
	}
	return nil
}
