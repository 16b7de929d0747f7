//go:build unix

package node

import (
	"os"
	"syscall"
)

// ownerOf returns the user ID of a file's owner.
func ownerOf(path string) (id int, ok bool) {
	info, err := os.Stat(path)
	if err != nil {
		return 0, false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int(stat.Uid), true
}
