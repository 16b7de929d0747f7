// in: broker/cluster/raftmeta

package raftmeta

import "github.com/moldau/moldau/disk/vfs"

func says(fsys vfs.FS, f vfs.File) {
	_ = f.Sync() // the vote outlives the process
	// rebuildable
	_ = fsys.SyncDir("d")
	_ = f.Truncate(0)
}

func silent(fsys vfs.FS, f vfs.File) {
	_ = f.Truncate(0)
	_ = f.Sync()

	// want-above "which guarantee"
	_ = f.Truncate(0)
	_ = fsys.SyncDir("d")

	// want-above "which guarantee"
	_ = f.Truncate(0)
	_ = vfs.ReplaceFile(fsys, "d", "f", nil)

	// want-above "which guarantee"
}

// documented makes f durable, which its caller guarantees.
func documented(f vfs.File) {
	_ = f.Truncate(0)
	_ = f.Sync()
}

func synchronous(fsys vfs.DirectFS, buffered vfs.File) {
	f, _ := fsys.OpenDirect("f", vfs.Synchronous)
	_, _ = buffered.WriteAt(nil, 0)
	_, _ = f.WriteAt(nil, 0)

	// want-above "which guarantee"
}
