package auditlog

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/audit"
)

// Log rotation either renames the audit file, or copies and truncates it. The hash chain continues
// in the new file. To continue it after a restart, the writer saves the last hash in a separate
// file.

const (
	// openFlags opens the file for appending, because another process may truncate it.
	openFlags = os.O_RDWR | os.O_APPEND
	// lastHashSuffix is appended to the audit file's name to name the file with the last hash.
	lastHashSuffix = ".last"
	// hashLen is the length of a hash in hex.
	hashLen = 64
)

// reopenIfRenamed switches to a new file if the current one was renamed. If no new file exists, the
// rotation tool may be about to create it. The first such call therefore only sets l.missing, and
// the next call creates the file.
func (l *writer) reopenIfRenamed() error {
	path := l.file.Name()
	now, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) && !l.missing {
		l.missing = true
		return nil
	}
	l.missing = false
	if err == nil {
		own, err := l.file.Stat()
		if err != nil || os.SameFile(now, own) {
			return err
		}
	}
	file, err := os.OpenFile(path, openFlags|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("the file was renamed and a new one cannot be created: %w", err)
	}
	old := l.file
	l.file = file
	return old.Close()
}

// saveLastHash saves the hash of the last line. It overwrites the file in place, so a crash leaves
// either the old or the new hash.
func (l *writer) saveLastHash() {
	if l.chain.Last() == "" {
		return
	}
	file, err := os.OpenFile(l.file.Name()+lastHashSuffix, os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil {
		_, err = file.WriteString(l.chain.Last() + "\n")
		err = errors.Join(err, file.Close())
	}
	if err != nil && !l.logged {
		l.logger.Warn("cannot save the last hash of the audit log; after a rotation and a restart, verification will report missing lines", "error", err)
	}
	l.logged = err != nil
}

// loadChain continues the chain from the saved hash, or starts a new chain if no hash is saved.
func loadChain(path string) (c audit.Chain, err error) {
	b, err := os.ReadFile(path + lastHashSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return c, err
	}
	hash := strings.TrimSpace(string(b))
	if len(hash) != hashLen || strings.Trim(hash, "0123456789abcdef") != "" {
		return c, fmt.Errorf("%s does not contain a hash: write the last hash of the audit log to it, or remove the file to start a new chain", path+lastHashSuffix)
	}
	return audit.After(hash), nil
}

// errRenamed stops the copy of a file that has been rotated.
var errRenamed = errors.New("the audit file was renamed")

// isRenamed reports whether path now names a different file than the open one.
func isRenamed(file *os.File, path string) (bool, error) {
	now, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) { // the writer creates the new file with its next line
		return false, nil
	}
	if err != nil {
		return false, err
	}
	own, err := file.Stat()
	return err == nil && !os.SameFile(now, own), err
}

// openAfter opens the file that contains the lines after the given hash, positioned at the first
// such line. This is the current audit file, or a rotated file that was not copied completely.
func openAfter(path, last string) (*os.File, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	missing := seekAfter(file, last)
	now, err := file.Stat()
	if err == nil && (missing != nil || now.Size() == 0 && last != "") {
		if part := findRotated(path, last); part != nil {
			return part, file.Close()
		}
	}
	if err := errors.Join(missing, err); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// findRotated searches the rotated files for the line after the given hash. Rotated files have
// names that start with the audit file's name.
func findRotated(path, last string) *os.File {
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil {
		return nil
	}
	for _, e := range entries {
		if !e.Type().IsRegular() || e.Name() == filepath.Base(path) || !strings.HasPrefix(e.Name(), filepath.Base(path)) {
			continue
		}
		file, err := os.Open(filepath.Join(filepath.Dir(path), e.Name()))
		if err != nil {
			continue
		}
		if seekAfter(file, last) == nil && isNext(file, last) {
			return file
		}
		_ = file.Close()
	}
	return nil
}

// isNext reports whether the line at the current position follows the line with the given hash.
func isNext(file io.ReadSeeker, last string) bool {
	at, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return false
	}
	line, err := bufio.NewReader(file).ReadBytes('\n')
	if err != nil {
		return false
	}
	before, own := audit.Hashes(line)
	_, err = file.Seek(at, io.SeekStart)
	return err == nil && own != "" && before == last
}
