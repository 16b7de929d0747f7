// Package ledger puts a cluster under load, remembers everything that the cluster has acknowledged, and checks that
// all of it is still there.
//
// The ledger holds records that were acknowledged or read, transactions with their group offsets, committed offsets,
// deletions of records, and created and deleted topics. Its idempotent producers stay alive across faults, so their
// retries also test the deduplication.
//
// A test can call Check after each of many faults, because a check forgets the records that were deleted or compacted.
// Package linearizability checks more properties, but needs the complete history of a run that has ended.
package ledger
