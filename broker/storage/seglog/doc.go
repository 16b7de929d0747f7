// Package seglog implements the I/O-free part of a partition log in Kafka's on-disk format. It
// tracks segments and their rolls, index entries, producer state, leader epochs and retention. It
// also defines the operations that a replica's state machine sends to its disk worker.
//
// This package opens no files and reads no clock. Times are passed in as values, and effects are
// returned as Ops. Package seglog/logdir performs the I/O, and state machines never import it.
package seglog
