// Package osfs implements vfs.FS on the host's file system.
//
// Sync is fdatasync on Linux and F_FULLFSYNC on Darwin, the only calls after which data survives a
// power loss. On Linux, Lock is an open file description lock, which excludes other processes,
// Java's FileChannel.lock and other locks of this process. flock would not exclude Java, and a
// plain fcntl lock would not exclude this process. wasip1 has no file locks, so there Lock excludes
// only callers of the same FS, and Usage is not supported.
//
// On Linux, an FS is a vfs.DirectFS for directories on ext4 and XFS. Direct files use O_DIRECT, with
// O_DSYNC if they are synchronous, and Reserve is fallocate with FALLOC_FL_KEEP_SIZE. Package
// iothread executes the synchronous writes.
//
// On Linux, an FS is also a vfs.StoredReader, and its files implement vfs.Occupier.
//
// A full disk and an exhausted quota are reported as vfs.ErrNoSpace, and running out of descriptors
// as vfs.ErrNoFiles. Other errors come from the operating system and match the io/fs errors with
// errors.Is.
//
// An FS has no state, except for those threads and the locks under wasip1. A File owns its descriptor,
// and Close waits while WithFd is using it.
package osfs
