// Package fetcher replicates records for a broker's follower replicas. It keeps one connection to
// each leader, over which it fetches records and reports durable ends.
//
//	shard ─ Moved: replica positions ─────▶ peer ─ Fetch, DurableReport ─▶ leader
//	shard ◀─ FollowAnswers ─ link's reader: checks offsets, CRC ◀─ responses ─┘
//
// Each leader is served by two goroutines. The peer goroutine owns the table of replicas, decides
// when to send and writes requests. The link's reader reads and verifies responses and passes them
// to the shards. Fetch sessions are incremental, so an idle replica costs only its entry in the
// table.
//
// After a response with records, the next fetch waits until the records are written (not synced),
// so that one request covers all replicas. A slow or failed disk delays the other replicas only
// once, for stragglerWait. A new request releases a request that is waiting at the leader. If a log
// directory has a large write backlog, fetching pauses for that directory only.
//
// A request also permits a stream: the leader then continues a replica that has caught up, and sends
// several responses to one Fetch. Such a replica costs only a DurableReport for each sync. It is
// requested again when the leader, the replica or the loss of the connection ends the stream.
//
// A stream can carry references to the object store instead of records (package relay). The link's receiver, a
// third goroutine, holds a partition's responses from such a reference on, and passes them on in order.
//
// This package makes no replication decisions. The replica state machine decides what to request
// and whether a response still applies (package replica, rules F1 to F5). Each response carries the
// Ask that it belongs to.
//
// A link's reader owns the record of what was requested on that link, in request order. The fetcher
// sends messages to shards, and shards call Moved, which never blocks.
package fetcher
