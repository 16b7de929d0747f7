// Package engine runs the tasks of a stream processing topology. It performs no I/O of its own. Its
// inputs are messages and time; its outputs are messages, store changes and offsets to commit. It
// handles only bytes, and package streams adds the types.
//
//	Plan    the built topology: sub-topologies with their sources and stores
//	Task    one sub-topology for one partition; the caller adds messages,
//	        calls Work, and makes the output durable
//	Store   the state of a task: uncommitted changes on top of a KV
//	KV      committed state, in memory or on disk
//
// To commit, the caller performs these steps in order:
//
//  1. Call Drain. Then call Flush and produce all messages that it returns.
//  2. Commit the Offsets, in the same transaction if there is one.
//  3. Call Committed, which writes the changes and the changelog offsets to the KVs. A KV therefore
//     never holds uncommitted data, and after a crash a task resumes from the offset of its KV.
//
// If a step fails, the caller discards the task and opens a new one.
package engine
