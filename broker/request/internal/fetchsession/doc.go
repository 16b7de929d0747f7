// Package fetchsession holds the state of incremental fetch sessions (KIP-227).
//
// Consumers share a [Cache], which limits the number of sessions and their memory. A consumer's
// session outlives its connection. Only one fetch at a time uses a session, and no fetch waits for one.
//
// A [Follower] session belongs to one connection, and [Followers] allows one connection per broker.
// The session tracks which partitions have changed, so that idle partitions cost nothing.
//
// This package decides which partitions a fetch reads and which partitions its response lists.
// Package api decodes the requests, queries the shards, reads the logs and encodes the responses.
package fetchsession
