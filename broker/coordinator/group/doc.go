// Package group implements the group coordinator for one partition of __consumer_offsets. It
// handles:
//
//   - the membership of each group type, which a package below internal implements (ADR 0033);
//   - committed offsets (OffsetCommit, OffsetFetch), including offsets that are committed in a
//     transaction (TxnOffsetCommit, WriteTxnMarkers);
//   - administration (ListGroups, DescribeGroups, DeleteGroups, OffsetDelete).
//
// Machine implements coord.Machine. Its coord.Runtime appends the records, delays replies until the
// records are committed, and drops the Machine when the broker loses leadership.
//
// This package does not find coordinators, authorize clients or split requests. The caller routes
// each group's request to its partition (see coord.PartitionOf) and fills in the authorized
// operations. Records of unknown types are skipped during a load.
//
// # State
//
//	Machine ─ groups by ID ─ group ─ membership (core.Group)
//	   │                       ├─ offsets by topic and partition
//	   │                       └─ pending offsets of open transactions, by producer
//	   ├─ timers: one session per member, one phase per group, the expiry sweep
//	   └─ jobs: deletions and sweeps that did not fit into one batch
//
// The rest of this page describes offsets and classic groups. The packages of the other types
// document their own rules.
//
// State describes the lifecycle of a classic group. The log stores a group's offsets and its last complete
// generation. The generation is written when the leader sends the assignment, when a static member
// rejoins, and when the group becomes empty. A rebalance in progress exists only in memory. After a
// load, the group has the state from before the rebalance, with new sessions. Its members rejoin
// when they receive ILLEGAL_GENERATION or UNKNOWN_MEMBER_ID.
//
// # Transactions
//
// TxnOffsetCommit appends offsets to the log as part of the producer's transaction. The offsets
// stay pending until the transaction's marker is written to this partition. A commit marker makes
// them the group's committed offsets, and an abort marker discards them. If several offsets are
// written for one partition, the last committed offset in log order wins, regardless of the order
// in which the transactions end. A load rebuilds the pending offsets from the log.
//
// OffsetFetch never returns a pending offset. If the request sets require_stable, a partition with
// a pending offset gets UNSTABLE_OFFSET_COMMIT, and the client retries (KIP-447). Deleting an
// offset, a group or a topic also removes the pending offsets. An offset does not expire while its
// partition has a pending offset.
//
// # Invariants
//
//   - Each new generation has a higher number, and no member receives an assignment before it is
//     committed. Two coordinators therefore never hand out different assignments for the same
//     generation.
//   - Every group that is preparing or completing a rebalance has a timer. When the rebalance
//     timeout expires, the coordinator removes the members that did not rejoin or did not sync,
//     even if they still send heartbeats. The other members continue.
//   - Every request gets a response, even if its member is removed, is fenced, or sends another
//     request before the first response arrives.
//   - Replaying the records reproduces the in-memory state, except for rebalances and timers.
//   - One decision is one batch. Larger work is split into steps where possible (see job).
//     Otherwise the request is rejected, with INVALID_COMMIT_OFFSET_SIZE for a commit and
//     UNKNOWN_SERVER_ERROR for an assignment.
//   - Sessions and rebalance phases use the monotonic clock, which is paused while the log rejects
//     appends. Offset retention uses wall time.
//
// # Compatibility with Kafka
//
// The coordinator matches the following behavior of Apache Kafka 4.4.0:
//
//   - Offsets are written as OffsetCommitValue version 4 with the topic ID, even for a commit by
//     topic name. A commit with its own retention time (OffsetCommit versions 2 to 4) is written as
//     version 1, without the ID. Groups are written as GroupMetadataValue version 3. A group that
//     is created by a join is written once with generation 0 and no members. A group that becomes
//     empty keeps its protocol type and gets a new generation.
//   - OffsetCommit reports unknown topics and partitions (UNKNOWN_TOPIC_OR_PARTITION or
//     UNKNOWN_TOPIC_ID) before it checks the group. A commit with a generation to an unknown group
//     fails with ILLEGAL_GENERATION, or with GROUP_ID_NOT_FOUND from version 9. A commit with
//     generation -1 to an empty group succeeds regardless of the member ID. Any offset is accepted,
//     even a negative offset. The group ID may be empty.
//   - LeaveGroup for an unknown group returns an error per member from version 3, and a top-level
//     error in older versions. Heartbeat, SyncGroup and a JoinGroup with a member ID return
//     UNKNOWN_MEMBER_ID.
//   - From version 5, SyncGroup first checks that the protocol type and name are present, and
//     otherwise returns INCONSISTENT_GROUP_PROTOCOL.
//   - Before version 6, DescribeGroups reports an unknown group as Dead, without an error. It
//     returns member metadata and the protocol only for stable groups, and assignments for all
//     groups.
//   - If a static leader rejoins with JoinGroup version 8 or older, the response names its previous
//     member ID as the leader, so that it does not compute an assignment. In version 9, the
//     response sets SkipAssignment.
//   - A join that combines a member ID from MEMBER_ID_REQUIRED with an instance ID fails with
//     UNKNOWN_SERVER_ERROR.
//   - A heartbeat succeeds while the coordinator is loading.
//
// The coordinator deliberately differs from Kafka as follows:
//
//   - A fetch of stable offsets writes a record to confirm the leadership (ADR 0072).
//   - A rejected first join does not create the group.
//   - A request that is superseded by a newer request from the same member gets a response
//     (REBALANCE_IN_PROGRESS). The SyncGroup of a removed member also gets a response.
//   - If the last awaited member is rejected because the group is full, the join phase ends
//     immediately.
//   - The leader's preference breaks ties between protocols.
//   - If a group's tombstones do not fit into one batch, DeleteGroups writes several batches
//     instead of failing.
//   - Names that are too long for a record are rejected. First joins are rejected if the group has
//     too many unused member IDs.
//   - The total member metadata of all groups in a partition is limited. A join that exceeds the
//     limit is rejected as if the group were full.
//   - An offset that is committed to a group that has long been empty is kept for the full
//     retention time, not only until the next sweep.
//   - A failed append reloads all groups of the partition from the log.
//   - If a topic is deleted and recreated with the same name, the old topic's offsets are not
//     returned for the new topic.
package group
