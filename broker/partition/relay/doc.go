// Package relay carries replicated records through the object store, for topics with
// moldau.replication.path=store (ADR 0126).
//
//	leader's Sender ── reference, and later the end of the upload ──► follower's Receiver
//	      └── upload ──►  one bundle for all partitions and followers  ── ranges ────┘
//
// The store is only a transport. The leader's log and its view of the followers do not depend on it. A
// follower applies downloaded records like those of a delayed response (rule F2), and requests lost ones again.
//
// Packages bundle and receive make the decisions. This package runs them, and sends the requests to the store.
package relay
