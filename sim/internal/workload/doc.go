// Package workload implements the clients of a simulated run: producers, consumers, group members
// and admin clients that send raw Kafka protocol requests. Its Recorder writes every request and
// response to a history for the checkers.
//
//	actors ──> client ──> link (a connection) ──> transport.Network
//	   │          └ metadata: leaders, ids
//	   └────> Recorder ──> history lines and trace lines, one writer
//
// The code that all clients share is in sim/internal/actor. Its subpackages have the operators and the
// clients whose requests are not recorded.
//
// This package is not a client library. It retries as little as the checkers allow. It deliberately
// does what libraries avoid: it abandons and repeats requests, forgets sessions, and dies silently.
// It encodes batches with package records, not with the broker's code. Package linearizability
// checks the history. Errors that a history cannot express, such as an undecodable or unsolicited
// response, are reported to the Recorder as failures.
//
// Each actor owns everything that it creates, including its connections, and releases all of it
// before Run returns. Actors share the Recorder and the Topics, which hold the highest partition
// count that any actor has seen.
//
// Behavior depends only on the Env's random stream, its clock and the responses. Every wait has a
// timeout on the Env's clock. An operation's interval starts before its first byte is sent, and
// ends when its response arrives or it is abandoned.
package workload
