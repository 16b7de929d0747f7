// Package peerhealth decides which node is at fault when a cluster is half broken (ADR 0120).
// DESIGN.md has all states and rules.
//
//	broker ── Reach ── Report ──► controller ── Links ──► brokers that should not lead
//	          Meter ──┘    ◄── Verdict          Slow, Record ──► brokers to demote
//	broker ── Isolation ──► sends its clients away
//	voter  ── Contacts ── Testimony ── Comparison ──► the active controller steps back
//
// It has the state machines and their messages. They use no goroutines, clocks or sockets, and none
// is safe for concurrent use. Packages prober, controller and quorum drive them.
//
// No guarantee depends on these decisions. A wrong one costs a clean election or a retry.
package peerhealth
