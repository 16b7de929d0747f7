// Package vigil decides when a Raft voter starts an election because the leader is lost (ADR 0023).
//
// Raft's own timers detect a silent leader after one to three timeouts, at a different time on each
// voter, and a voter rejects elections until its own timer has fired. With this package, a voter
// always knows how long the leader has been silent and responds to pre-vote requests accordingly.
//
//	following ── timeout, and its turn ──► requesting pre-votes ── majority grants ──► candidate
//	    ▲                                     │          ▲
//	    └────── message from the leader ──────┘          └─ rejected: retry with backoff
//
// This package does not run elections. Raft handles votes, terms and logs, and its own timers
// remain as a fallback. Pre-vote requests that are early, frequent or unsupported by other voters
// are harmless.
//
// The leader timeout adapts to the gaps between the leader's messages. The timing of elections adapts separately,
// to slow votes and to elections without a winner.
//
// Invariants:
//   - A voter grants a pre-vote only if the leader timeout has passed for that voter too. A single
//     voter that cannot receive messages therefore causes no election.
//   - Time during which this process was paused does not count, so a pause of the whole host causes
//     no election.
//   - Voters start elections in a fixed order, and a voter that has granted a pre-vote waits. Votes
//     are therefore not split.
//
// A Watch is not safe for concurrent use.
package vigil
