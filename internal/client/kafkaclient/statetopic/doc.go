// Package statetopic reads a compacted topic in which a service stores its state.
//
// A [Reader] passes each committed record to a function, in the order of its
// partition. The reader holds no state except its position; the caller builds the
// state and writes the records. A service typically calls [New], then
// [Reader.Prepare] to create the topic, then [Reader.Run] in a goroutine.
//
// There are two ways to wait for the state to be current. Neither reports success
// before the reader has reached its target.
//
//   - [Reader.CatchUp] reads to the end offsets that the partition leaders report.
//     It needs no write permission. However, a deposed partition leader can report
//     an end offset that misses acknowledged records.
//   - [Reader.Barrier] writes a record and waits until the reader has applied it.
//     A deposed partition leader cannot acknowledge a write, so the state then
//     includes all earlier records. A service uses a barrier at startup. A newly
//     elected leader uses another barrier after [Fence] and before it makes decisions.
//
// Compaction can overtake a reader that falls behind for longer than
// delete.retention.ms. It removes a tombstone that the reader has not seen, and the
// reader then keeps a deleted entry. Set [Config.Rebuilder] to protect against this.
//
// A topic that is recreated or truncated, as in a failback, makes the state wrong.
// The reader then fails with [ErrReplaced], and the service must start again
// with [Config.Reloading]. A Moldau cluster also remembers the topic's name, so that
// a service that starts after a deletion waits instead of creating an empty topic.
package statetopic
