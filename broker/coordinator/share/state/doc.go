// Package state implements the share coordinator for one partition of __share_group_state
// (KIP-932). The coordinator is a state machine that package coord runs. It stores the durable
// state of share partitions: the start offset, and the delivery state of the records above it.
//
// A share partition is the view that one share group has of one topic partition. The group
// coordinator initializes and deletes its state. The leader of the topic partition reads and writes
// the state.
//
// Every change is stored as a complete ShareSnapshot record, so the topic is compacted. The
// coordinator also replays Kafka's ShareUpdate records.
//
// Invariants:
//   - A read with a leader epoch fences all earlier leaders of the topic partition.
//   - An initialization fences all writes that are based on the earlier state.
//   - A write only advances the state, except that a new leader's first write may remove the state of
//     records that its log has lost. A repeated or delayed write changes nothing.
//   - Every successful write appends a record. A leader relies on this to learn that neither it nor
//     the coordinator has been replaced.
package state
