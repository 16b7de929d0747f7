// Package quorum implements a node's controller role. It runs Raft and the controller state machine
// on one event loop, handles the requests of the controller listener, and serves the committed
// metadata log to observers.
//
// Package controller makes the decisions, package raftmeta stores the log, and package server
// frames requests and calls Dispatch.
//
//	Dispatch ─ inbox ─┬─ machine.Handle ─ records ─ raft ─ FSM ─ image published
//	                  │                                     │
//	     responses ◄──┴──────── commit ◄───── inbox ◄───────┘
//
// The loop goroutine owns the state machine, the uncommitted proposals, the parked fetches and the
// observers. Invariants:
//   - A response that depends on records is sent after they are committed and an image that
//     contains them is published.
//   - Several proposals can be in flight. They commit in the order in which they were decided, or
//     they all fail with the loss of leadership.
//   - Losing leadership discards the speculative image. Pending requests get NOT_CONTROLLER,
//     although their records may have been committed.
//   - Observers see only committed records. They fetch from the active controller, or from a voter
//     that knows of no active controller.
//   - A standby also passes heartbeats to the state machine, so that it knows which brokers have
//     failed when it becomes active.
//
// Successive Raft instances may run on the same stores. A single voter's instance has short
// timeouts. Before a second server is added, it is replaced by an instance with a cluster's
// timeouts. Entries that the new instance applies again are already in the image.
package quorum
