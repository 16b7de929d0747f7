// Package simfs implements vfs.FS for simulated nodes. It is an in-memory disk that can lose power,
// fail, fill up, hang, corrupt data and misdirect writes.
//
//	Disk (one per node, outlives its processes): faults, random streams, ledger of damage
//	  ├─ disk/memfs: contents, and the state that would survive a power loss
//	  └─ FS (one per incarnation, with its fence; implements vfs.FS) ─► files
//	Atlas (one per run): which bytes of which file on which node are damaged
//
// A crash of the fence swaps the contents. A kill keeps everything that was written. A power loss
// keeps the synced data and a random part of the rest (see package memfs). Later writes by the dead
// incarnation go to its old contents, which are no longer visible.
//
// A trap within a write fires after a random number of its pages. Whether a mount supports direct
// writes and reservations is drawn too. For the fence and the faults, a synchronous write is a write
// and then a sync. The misuse that memfs detects counts from the start of a call to its end,
// including delays, but not in a crashed incarnation or in reads through Peek.
//
// The ledger tracks, per file and across renames, every byte that differs from what was last
// written to it, until an overwrite is synced or the file is removed. Checkers use it to excuse
// data that a single damaged replica could not keep. The fault injector consults the Atlas first,
// so that a fault that destroys a replica leaves enough replicas for the durability guarantee.
//
// This package does not model queues, seek times (delays are drawn independently for each call) or
// corruption of file system metadata.
//
// One mutex per Disk guards the faults and the ledger. It is never held while a call waits, and it
// is acquired before the memfs mutex.
package simfs
