// Package transactions is a model checker for transactions. It visits every reachable state of a
// small world and checks that no transaction is partially committed, lost, visible after an abort,
// or open indefinitely.
//
// A world consists of the production state machine of broker/coordinator/txn, the producer tables of a few
// partitions (broker/storage/seglog), and producers that compete for one transactional ID. Requests are
// retried or delayed, responses are lost, the coordinator moves and loses uncommitted records, and
// transactions time out. Each kind of event has a budget. The search is breadth-first, so a
// counterexample has the fewest possible steps.
//
// This package is not a simulation and has no followers, disks or groups. Package scenario covers
// those.
//
// A state is represented by its history. The search does not copy the state machines but replays
// all steps, and it treats two states as equal if their encodings have the same SHA-256 hash.
// Millions of states take minutes, but the production code needs no support for cloning.
package transactions
