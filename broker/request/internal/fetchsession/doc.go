// Package fetchsession holds the state of incremental fetch sessions (KIP-227).
//
// Consumers share a [Cache], which limits the number of sessions and their memory. A consumer's
// session outlives its connection. Only one fetch at a time uses a session, and no fetch waits for one.
// A fetch examines only the session's active partitions. The others are idle until the request, the metadata or
// their replica changes.
//
// A [Follower] session belongs to one connection, and [Followers] allows one connection per broker.
// The session tracks which partitions have changed, so that idle partitions cost nothing.
//
// This package decides which partitions a fetch reads and which partitions its response lists.
// Package api decodes the requests, queries the shards, reads the logs and encodes the responses.
//
// # Streams
//
// The leader continues a partition of an in-sync follower without further requests, which is a stream. Each
// [FollowerPart] is in one of three states, and each arrow is a method in follower_state.go:
//
//	               request                  startStream
//	flowSuspended ────────► flowRequested ──────────────► flowStreaming
//	   ▲     ▲                 │     ▲                      │     │
//	   │     └──── suspend ────┘     └────── request ───────┘     │
//	   └─────────────────────────── endStream ────────────────────┘
//
// [Follower.Respond] starts or continues a stream after a response with records if all of these hold:
//
//   - The replica offers a stream, which it does for ISR members (replica.offerStream).
//   - The follower's request grants a window, and that window is not full.
//   - The response has all records up to the leader's LEO.
//
// Any other response with records, an error or a diverging epoch suspends the partition. A response with only
// offsets changes no state, but ends a stream that the replica no longer offers.
package fetchsession
