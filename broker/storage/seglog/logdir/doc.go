// Package logdir implements the disk worker of one log directory. It writes, syncs, reads and
// removes the files of the directory's partitions. State machines never import it. A shard submits
// their operations and receives the completions through a Sink.
//
// This package makes no decisions about offsets, rolls, retention or leadership (packages seglog
// and replica do), and it never waits for the network. Open runs package recovery once and starts
// the worker from the result. DESIGN.md describes each code path and defines the terms used here.
//
//	shards ── Submit(ops of a turn) ─────► append lane ──► file or tail, indexes ──► Written
//	                                          │ dirty partitions
//	                                          ▼
//	                                       committer ── few files: fdatasync in sync lanes
//	                                          │         many: one journal commit
//	                                          ▼
//	                                       Durable, Truncated, LogStarted
//	                                          │ closed segments, full journal blocks, marks
//	                                          ▼
//	                                       background lane
//
// The append lane owns the end of each partition: segments, positions, index entries and producer
// state. The committer owns the journal and the durable end offset D. Readers see the segments
// through an immutable list that the append lane publishes. A partition's operations are executed
// in the order of submission.
//
// Files that are specific to Moldau are named moldau.*. The log directory holds the journal blocks
// (moldau.journal-N), the marks (moldau.marks) and reserved space for rewriting them
// (moldau.reserve). A partition directory may hold the replica's standing (moldau.standing) and
// bytes truncated from a damaged log (moldau.damaged-*). All other files have Kafka's format byte
// for byte, and after a clean shutdown the directory is a valid Kafka log directory.
//
// A full disk does not take the log directory offline. Records that do not fit are rejected. The
// small writes needed to free space or to follow a leader can use a reserve (durable.Reserve) and
// the last part of the journal (cutsPart), and wait if that is full too (fulljournal.go). Running
// out of file descriptors does not take the log directory offline either (descriptors.go).
//
// Invariants:
//   - Durable and Truncated are reported only after the syncs that they depend on. A
//     durable.Promise names each of those syncs.
//   - A failed sync takes the log directory offline. Only a sync that lacked space is repeated, after
//     its bytes have been written again.
//   - D never exceeds the written end offset.
//   - The synced-through mark S never exceeds D.
package logdir
