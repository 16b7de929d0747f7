// Package memfs implements an in-memory vfs.FS that models what survives a power loss. Crash tests
// and the simulator run on it.
//
// In addition to its current contents, every file keeps the contents as of its last completed Sync
// and the writes and truncations since. Every directory keeps its entries as of its last completed
// SyncDir and the changes since. CrashClone builds a new file system from the synced state and a
// random part of the rest.
//
//	        current contents            what readers see now
//	file  { base contents               covered by the last Sync
//	        ops: write, truncate, ...   made since, in order
//
//	        current entries
//	dir   { base entries                covered by the last SyncDir
//	        changes: link, unlink, rename
//
// A crash may leave the following unsynced state, in the terms of package vfs:
//
//   - In a file, each 512-byte sector may have its contents from after any of the ops since the
//     Sync. A 4,096-byte page is usually consistent and sometimes torn. The file may have any
//     length that it had since the Sync.
//   - In a directory, any subset of the changes may survive, except that a change never survives
//     without the earlier changes to the same name. A rename is one change, so the file is never
//     lost between its two names. The synced contents of a file may be lost if its name was not
//     synced.
//
// A Sync that the hook fails drops its dirty data, as Linux does: the contents stay readable, later
// Syncs succeed, and a crash restores the old contents.
//
// An FS is a vfs.DirectFS. A volatile direct write is an op like any other. A synchronous write
// moves only its own pages into the base. If the hook fails its OpSync, it stays unsynced.
// Reservations take capacity, survive Clone, and may vanish in CrashClone. CloneWithin models a
// kill that interrupts a write at a page boundary.
//
// Misuse violates an invariant: a misaligned direct write, a change of its buffer, a concurrent
// write, truncation or read of its range, and a write from freed memory.
//
// This package does not model bit rot, misdirected writes or slow disks. Wrappers do that
// (disk/faultfs, and disk/simfs through a file's Damager).
//
// One mutex guards each FS. A clone shares the pages that neither side modifies, so thousands of
// clones are cheap.
package memfs
