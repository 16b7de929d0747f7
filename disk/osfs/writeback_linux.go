package osfs

import "golang.org/x/sys/unix"

// StartWriteBack asks the kernel to begin writing the changed pages among the first n bytes of a file. It
// guarantees nothing, so it returns no error. As with the kernel's own write-back, the next Sync of the file
// reports a failed write.
func (*FS) StartWriteBack(name string, n int64) {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	// The flags that wait would consume an error that the next Sync must report.
	_ = unix.SyncFileRange(fd, 0, n, unix.SYNC_FILE_RANGE_WRITE)
	_ = unix.Close(fd)
}
