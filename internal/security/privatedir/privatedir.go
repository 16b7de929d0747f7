// Package privatedir keeps the other users of a host out of a directory with data.
package privatedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// others holds the permissions of users who are neither the owner nor in the group.
const others fs.FileMode = 0o007

// Restrict removes the permissions of other users from a directory, if it exists. That also closes
// everything below it.
//
// A process may not change a directory that belongs to another user, such as the root of a volume.
// Restrict then closes the entries, and returns an error because their names remain visible.
func Restrict(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() || info.Mode()&others == 0 {
		return nil // the directory's user reports why it is inaccessible
	}
	if info.Mode()&fs.ModeSticky != 0 { // such as /tmp, which other programs need
		return fmt.Errorf("%s is shared with other users: use a directory of its own", dir)
	}
	err = os.Chmod(dir, info.Mode()&^others)
	if err == nil {
		return nil
	}
	entries, _ := os.ReadDir(dir) // the error below has the remedy
	for _, entry := range entries {
		info, missing := entry.Info()
		if missing == nil && info.Mode()&fs.ModeSymlink == 0 {
			_ = os.Chmod(filepath.Join(dir, entry.Name()), info.Mode()&^others) // it may have another owner too
		}
	}
	return fmt.Errorf("other users can list %s: as its owner, run chmod o-rwx on it: %w", dir, errors.Unwrap(err))
}

// Create creates a directory and its parents, closed to other users.
func Create(dir string) error { return os.MkdirAll(dir, 0o750) }
