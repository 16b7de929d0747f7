// Package replica implements the state machine of one partition replica. The state machine tracks
// the replica's role, log, durable end and high watermark, and the requests that wait for
// acknowledgement. It follows the replication contract in docs/replication.md; comments cite its
// rules by name.
//
// This package starts no goroutines and uses no files, sockets or clocks. The shard loop that owns
// a Replica passes events in and executes the resulting Ready (disk operations, acks and events) in
// slice order.
//
// DESIGN.md explains the offsets, the states and the files. The caller manages all connections.
//
// The state machine maintains these invariants:
//   - A follower's position is valid only for one leader epoch and one incarnation of its broker,
//     and only if it is on the leader's log. Other positions are discarded.
//   - Until the metadata image shows an ISR change, the high watermark waits for both the replicas
//     that are leaving and the replicas that are joining.
//   - A fetch response is applied only if the replica would still send the same request, or if it
//     continues the open stream at the assigned end.
//   - An elected replica starts to lead only when no truncation is in progress.
//
// The caller must follow these rules:
//  1. Send operations to the replica's disk queue in order, and deliver every Done in order.
//  2. Deliver a Failed once. The disk worker drops all operations that precede the corresponding
//     OpResume.
//  3. Build each Role from a single metadata image that contains this incarnation's registration
//     (rule L1).
//  4. Do not use the Slice of a Produce or an Answer after the call. The state machine passes it to
//     the disk worker or releases it.
//  5. Send each Proposal once and call ProposalDone once for it, with Unanswered set unless the
//     controller responded.
//  6. Pass only complete batches with valid checksums in an Answer.
package replica
