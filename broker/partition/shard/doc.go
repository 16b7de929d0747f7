// Package shard runs the state machines of partitions. Each shard is one goroutine with a bounded
// inbox. It owns the replicas that are assigned to it and the coordinators of the internal
// partitions among them.
//
// In each turn, a shard takes all queued messages and steps the state machines. At the end of the
// turn it passes all operations to the disk workers, in one call per log directory. Group commits
// on disk and coalesced responses on connections therefore follow naturally from the load. No
// record bytes pass through a shard except the batches that coordinators write. A shard never
// touches a disk or a socket, and blocks only on its inbox.
//
//	api ─ Produce, Fetch, Query, Call ─▶ inbox ─▶ loop ─▶ state machines
//	disk workers ─ completions ───────▶ inbox      │
//	Manager ─ open, role, config, close ▶ inbox    ├─▶ operations to disk workers
//	                                               └─▶ responses to api
//
// The Manager follows the metadata image. It opens and closes this broker's replicas and assigns
// each to the least loaded shard. It publishes an image only when the replicas in that image are
// open. It does not wait for a stalled log directory, whose replicas open when the directory
// recovers.
//
// This package does not implement the protocol (see package api) or make decisions about records or
// groups (see packages replica, coord and group).
//
// Invariants:
//   - Only a Handle's shard accesses its state machine.
//   - Each request gets exactly one response.
//   - A shard handles the messages of one sender in the order in which they were sent.
package shard
