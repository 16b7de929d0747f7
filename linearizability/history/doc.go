// Package history defines the record that a run produces for the checkers. A history contains each
// client's requests and responses with their times, and the faults that were injected.
//
// A history is not the trace, which logs every broker event for people to read. This package uses
// no broker types: topic IDs are strings, error codes are numbers and record values are hashes. The
// recorder creates Ops and passes them to a Writer. Load reads the whole History, which must not be
// modified afterward.
//
// # Format, version 9
//
// A history is a JSON file with one object per line. Each object has exactly one member, whose name
// is the type of the line:
//
//	{"header":{"format":"moldau-history","version":10,...}}   the first line
//	{"topic":{...}}      a topic ID and its guarantees
//	{"op":{...}}         one operation on one partition, register or group
//	{"event":{...}}      a fault or a mark
//	{"end":{"at":...,"lines":...}}   the last line; without it the history is truncated
//
// Unknown members are rejected, because a field that the recorder writes and no checker reads
// indicates a bug in one of them. Adding a member requires a new version.
//
// # Requirements for the recorder
//
//  1. Times are true time: nanoseconds since the start of the simulation, measured by a clock that
//     faults do not affect. Header.EpochMs is the wall time at true time 0.
//  2. An operation is one attempt on one partition. A request for several partitions becomes
//     several operations with the same times and the same Request.
//  3. Each record in a run has a unique value hash. Two produce operations with the same value are
//     two attempts at the same append.
//  4. The Outcome of a single attempt follows Classify. A client call that may have retried has
//     definitely failed only if every attempt has.
//  5. An operation that its client abandoned has OutcomeMaybe, and Return is the time at which it
//     was abandoned. It may take effect later. An operation that is still pending at the end of the
//     run has Return Never.
//  6. A read contains the records that were delivered to the client. Records of the first batch
//     that are below the requested position are omitted.
//  7. A run ends with reads marked Final, made when no operation is in flight. They cover every
//     partition from its log start offset to its high watermark, and they state both offsets. If
//     the leader changes, they start again. A deleted topic needs no final reads.
//  8. A client is one member of one group at a time.
//  9. EventDamage is recorded if and only if a fault destroyed more data than the guarantee must
//     survive. It excuses loss, and it names the partition if possible. EventUnclean also excuses
//     loss. Depending on durability and acks, so do EventLeader and, unless Header.Elections is
//     set, EventPowerLoss. After EventReplaced, an earlier EventDamage of that node's replica no
//     longer explains the node's responses. After EventRepaired, it explains no node's responses.
//  10. EventReadError and EventFlip describe single reads. They excuse concurrent responses, but
//     never data loss.
//  11. EventReplica is recorded at the end for each replica that no fault affected, after all
//     replicas are in sync or have had time to catch up. Scans marked Final then show the content
//     of each replica.
//  12. EventPromised is recorded for each kind of event or operation without which a checker would
//     have no input. If a declared kind is missing, there is no verdict.
//  13. A durable-end operation uses the metadata of the leader that it names. That leader was
//     queried for its in-sync replicas at Invoke or later.
//  14. EventLog is optional, because only a simulator sees all appends. Without it, the checkers know no
//     sizes, markers and uploads, and they accept any deletion by retention.bytes, any loss in an unclean
//     election, and any stable offset in a read_committed lookup of a partition with transactions.
package history
