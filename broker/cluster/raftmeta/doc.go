// Package raftmeta provides the storage and transport that hashicorp/raft needs to replicate the
// metadata log. It implements LogStore, StableStore and SnapshotStore on vfs, the FSM that applies
// committed entries to the metadata image, and a transport on the controller listener's port. The
// transport also starts an election when the leader is lost (see package vigil). This package makes
// no decisions about metadata. Package quorum runs it.
//
// All files are in the subdirectory __cluster_metadata-0 of the metadata log directory, which
// Apache Kafka also reads. Moldau's own files are named moldau.*, so Kafka ignores them:
//
//	moldau.stable                                term and vote, in two slots
//	moldau.keys                                  the node's keys, if the store is encrypted (see Protect)
//	moldau.fenced                                makes the next start rename the log to *.fenced (see Fence)
//	moldau.raft.<20-digit first index>           segments of the Raft log
//	<20-digit end>-<10-digit epoch>.checkpoint   a snapshot in Kafka's format
//	moldau.<snapshot name>.meta                  the snapshot's Raft index, term and configuration
//
// Invariants:
//   - StoreLogs, Set and a snapshot's Close return after the sync, so everything that Raft
//     considers stored survives any crash.
//   - The log has no gaps: each segment ends where the next starts. There is always a segment,
//     possibly empty, so a lost log is detected.
//   - An unacknowledged tail may be torn and is truncated. A bad entry that is followed by a later
//     write or a sync mark had been synced. That is corruption, and the store fails to open.
//   - A checkpoint written by Moldau exists only after its meta file does.
//   - A snapshot replaces the log only if it contains new entries. Raft never receives a snapshot
//     of entries that the node has, and the newest snapshot is the one that is kept.
//   - If several processes run as the same server, for example on copies of its directory, only one
//     participates, provided that the servers can reach each other (see claimState).
//   - Record offsets count only metadata records. Raft's own entries (no-ops and configurations)
//     have no offset.
package raftmeta
