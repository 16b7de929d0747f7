package durable

import (
	"cmp"
	"fmt"
)

// DamagedPrefix is the prefix of the files that save bytes of a damaged log.
const DamagedPrefix = "moldau.damaged-"

// DamagedName returns the name of the file that saves a segment's bytes from position.
func DamagedName(base, position int64) string {
	return fmt.Sprintf("%s%020d-%d", DamagedPrefix, base, position)
}

// FreeName returns want, with a number appended if that name is taken.
func FreeName(taken map[string]bool, want string) string {
	file := want
	for n := 1; taken[file]; n++ {
		file = fmt.Sprintf("%s.%d", want, n)
	}
	return file
}

// copyBytes is the buffer size of CopyTail.
const copyBytes = 1 << 20

// CopyTail copies a file's bytes from position into the file saved, in the same directory. It
// guarantees that the copy and its name are durable before the log is truncated, because no other
// replica may have these bytes.
func (d *Files) CopyTail(dir, file, saved string, position, size int64) (err error) {
	from, err := d.FS.OpenRead(dir + "/" + file)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, from.Close()) }()
	to, err := d.FS.Create(dir + "/" + saved)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, to.Close()) }()
	buf := make([]byte, min(copyBytes, size-position))
	again := make([]byte, len(buf))
	for at := position; at < size; {
		n := min(int64(len(buf)), size-at)
		if err := ReadTwice(from, buf[:n], again[:n], at); err != nil {
			return err
		}
		if _, err := to.WriteAt(buf[:n], at-position); err != nil {
			return err
		}
		at += n
	}
	if err := to.Sync(); err != nil {
		return err
	}
	return d.FS.SyncDir(dir)
}
