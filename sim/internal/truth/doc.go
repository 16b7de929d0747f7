// Package truth compares the memory and the files of brokers with the true history of their logs.
//
// A Ledger records every batch at the moment when a leader appends it, including the batches of
// internal topics. Compaction, retention, truncation and crashes do not change that record. The
// batches of a partition form a tree, because leaders of different epochs may continue the same
// prefix. A replica's log is the path from the root to one batch, its tip.
//
// The Ledger makes seven kinds of checks:
//
//   - Beliefs (beliefs.go, decisions.go). When a node acts on what it believes about a peer, the
//     peer must really have reached that state.
//   - Derived state (producers.go, coordinators.go). The state in memory must equal the state that
//     this package derives from the path. Replicas with the same tip therefore agree.
//   - Files (files.go, cleaned.go, passes.go). Snapshots and indexes must match the path. Each record
//     that the cleaner has removed or kept must have a reason.
//   - Durability (durable.go). A recovery after a power loss must find what a replica counts as durable.
//   - Progress (progress.go). A replica must not stay behind the state that the rules allow.
//   - Groups (ownership.go, removals.go, responses.go). No partition may have two owners. Each member
//     and offset that a coordinator removes must have a cause, and each response must match its state.
//     The members of a settled group must have all that they subscribe to (assignments.go), and the log
//     must explain each error that clients only retry (rejections.go).
//   - Backups (backups.go). A restore point must hold a path of each partition, with all earlier commits.
//
// This package runs in the guest, because a history of all states would be too large. It imports
// none of the broker's code. See docs/adr/0069-truth.md.
package truth
