// Package behind computes consumer group lag, in records and in time. The time lag is the age of
// the oldest record that a group has not read.
//
// A Machine works in rounds. In each round the caller passes in the committed offsets, sends the
// resulting queries to the partition leaders, passes in their responses, and reads the lag of each
// group. A leader reports the end of the log and the timestamp of the record at each requested
// offset. The Machine also repeats queries for known records, because records may be deleted while
// a group is stalled.
//
// Timestamps alone are not enough. Producers choose them, so a record that is imported today may
// have last year's timestamp. The Machine therefore remembers each partition's end offset from
// earlier rounds. Regardless of its timestamp, a record was written between the last round in which
// the end offset had not passed it and the first round in which it had.
//
// This package does not read logs, find leaders or read a clock.
package behind
