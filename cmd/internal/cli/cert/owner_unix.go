//go:build unix

package cert

import (
	"os"
	"syscall"
)

// copyOwner gives a file the owner and group of another file, as far as the current user is
// permitted to.
func copyOwner(path string, of os.FileInfo) {
	if stat, ok := of.Sys().(*syscall.Stat_t); ok && os.Chown(path, int(stat.Uid), int(stat.Gid)) != nil {
		_ = os.Chown(path, -1, int(stat.Gid)) // only root can change the owner
	}
}
