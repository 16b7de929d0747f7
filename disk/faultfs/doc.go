// Package faultfs wraps a vfs.FS to inject delays and errors. A test or benchmark adds and removes
// rules while the file system is in use.
//
// A rule selects calls by kind, name and count. It can delay them, block them until released, fail
// them, or fail them after a partial write. The files expose no descriptor, so every read passes
// through this package.
//
// Direct writes and reservations are available if the underlying file system has them. A synchronous
// write passes the rules for OpWrite and then those for OpSync, before it writes anything.
//
// This package does not model crashes (disk/memfs does) or the effects of a failed Sync. A call
// that a rule fails never reaches the underlying file system, so the bytes stay unchanged and
// unsynced. The memfs hook drops them instead.
package faultfs
