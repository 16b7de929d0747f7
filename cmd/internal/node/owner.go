package node

import (
	"errors"
	"fmt"
	"io/fs"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
)

// ownerHint returns a suffix for a permission error that explains how to fix it. It applies if the
// file is in a log directory and belongs to another user, for example after the node was once
// started as root. Otherwise ownerHint returns "".
func ownerHint(err error, directories []string, self int) string {
	var denied *fs.PathError
	if !errors.Is(err, fs.ErrPermission) || !errors.As(err, &denied) {
		return ""
	}
	for _, dir := range directories {
		inside, err := filepath.Rel(dir, denied.Path)
		if err != nil || inside == ".." || strings.HasPrefix(inside, "../") {
			continue
		}
		path, owner, ok := denied.Path, 0, false
		if owner, ok = ownerOf(path); !ok { // the file was about to be created
			path = filepath.Dir(path)
			owner, ok = ownerOf(path)
		}
		if ok && owner != self {
			return fmt.Sprintf("; %s belongs to %s, but the node runs as %s: as root, run chown -R %s %s", path, userName(owner), userName(self), userName(self), dir)
		}
	}
	return ""
}

func userName(id int) string {
	if u, err := user.LookupId(strconv.Itoa(id)); err == nil {
		return u.Username
	}
	return strconv.Itoa(id)
}
