// Package cleaner implements the log cleaner, which compacts a broker's leader and follower
// replicas. It chooses the next log, throttles the disk I/O, and decides when to roll a small log's
// active segment so that the log can shrink.
//
// Package seglog/compact decides which records are retained. Package seglog/logdir owns the files
// and reads, writes and exchanges them. The cleaner never accesses a replica's state machine, and
// only requests rolls.
//
//	every backoff ── views of all compacted logs ── the dirtiest one that is due ── CleanView.Clean
package cleaner
