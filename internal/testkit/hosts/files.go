package hosts

import (
	"fmt"
	"path/filepath"
)

// Isolate gives the host its own version of directories such as /etc. They start with the machine's files,
// and no change is visible outside the host. A host that is added later copies the directories of Clients.
func (h *Host) Isolate(directories ...string) {
	h.t.Helper()
	for _, dir := range directories {
		scratch := h.t.TempDir()
		upper, work := filepath.Join(scratch, "upper"), filepath.Join(scratch, "work")
		// Not every file system can hold the changes of an overlay.
		h.Run("mount", "--no-mtab", "-t", "tmpfs", "changes", scratch)
		h.Run("mkdir", "-m", "755", upper, work)
		h.Run("mount", "--no-mtab", "-t", "overlay", "-o", fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", dir, upper, work), "isolated", dir)
		h.Run("umount", "--no-mtab", "--lazy", scratch) // so that the directory can be removed
	}
}

// Bind makes a file or a directory of the machine appear at a path of the host. The path must be below a
// directory of Isolate, because Bind creates it.
func (h *Host) Bind(source, target string) {
	h.t.Helper()
	const script = `if [ -d "$1" ]; then mkdir -p "$2"; else install -D /dev/null "$2"; fi && mount --no-mtab --bind "$1" "$2"`
	h.Run("sh", "-c", script, "bind", source, target)
}
