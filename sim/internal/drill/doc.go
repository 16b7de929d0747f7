// Package drill checks backups in a simulation. A Ledger writes records whose order and outcomes it
// knows. A drill restores a whole restore point on a new node, and compares what a consumer reads
// there with the Ledger:
//
//   - The restore succeeds.
//   - It has every write that was acknowledged before the backup began, and no write that was sent
//     after the backup was stored.
//   - It has every write that precedes one of its writes, across partitions and brokers.
//   - A compacted topic has the values that it had at that write.
//   - Each transaction is complete or absent, and none stays open.
//
// A partial restore point must restore and accept writes. The checker beliefs compares its logs with the truth.
//
// The Store also tells a run whether whole restore points have resumed after its faults.
//
// The checks use only Kafka's protocol and the names of the restore points.
package drill
