// Package controller implements the controller's state machine. It turns requests and timer ticks
// into metadata records and responses.
//
// The state machine is pure: it uses no goroutines, locks, clocks, files or sockets. The caller
// (package quorum on the active controller) owns the Machine, calls it from one goroutine, and has
// these duties:
//
//  1. After winning an election and passing a barrier, call Activate with the committed image.
//     Append any returned records as one atomic batch.
//  2. Call Handle for every request. Append Decision.Records as one atomic batch at the next
//     offsets, in call order. Send the reply when the records are committed. A reply may depend on
//     records that an earlier call returned, so a reply without records also waits until everything
//     appended before it is committed.
//  3. Call Tick after Handle and at the time that the previous Tick requested. Append each returned
//     list as one batch.
//  4. After losing leadership or failing to append, call Resign and respond to all pending requests
//     with NOT_CONTROLLER.
//
// A list of records that starts with BeginTransaction may be split into batches at any point. Every
// other list is one batch, within metarecord.BatchBytesMax and BatchRecordsMax.
//
// The state has two parts. The speculative image is the committed image plus all records returned
// since. The soft state is not replicated. It holds each broker's last heartbeat, metadata offset
// and stalled log directories. Safety depends only on the records; losing soft state only costs
// time.
//
// Invariants:
//   - Leader epochs and partition epochs never decrease.
//   - Every election bumps the leader epoch, and every change bumps the partition epoch.
//   - A partition's leader, if it has one, is in the ISR.
//   - The ISR and the eligible leader replicas (ELR) are disjoint.
//
// Rule numbers such as C1 and K2 refer to docs/replication.md.
package controller
