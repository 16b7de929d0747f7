//go:build unix

package node

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"testing"
)

// If a node cannot open its files because another user owns them, the error names the owner and the
// fix.
func TestOwnerHint(t *testing.T) {
	dir, self := t.TempDir(), os.Getuid()
	file := dir + "/moldau.lock"
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	denied := func(path string) error {
		return fmt.Errorf("lock: %w", &fs.PathError{Op: "open", Path: path, Err: syscall.EACCES})
	}
	const other = 54321
	hint := fmt.Sprintf(" belongs to %s, but the node runs as 54321: as root, run chown -R 54321 %s", userName(self), dir)
	for name, c := range map[string]struct {
		err  error
		self int
		want string
	}{
		"a file":                {denied(file), other, "; " + file + hint},
		"one that is not there": {denied(dir + "/new"), other, "; " + dir + hint},
		"its own":               {denied(file), self, ""},
		"outside":               {denied("/etc"), other, ""},
		"another error":         {fs.ErrNotExist, other, ""},
	} {
		if got := ownerHint(c.err, []string{"/data", dir}, c.self); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
