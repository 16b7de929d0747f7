// Package compact implements the decisions of log compaction: which segments to clean, which
// records to retain, and how to write the retained batches. It follows Apache Kafka's log cleaner,
// except that it leaves no offset gaps (docs/adr/0030-cleaned-logs-have-no-gaps.md).
//
// This package reads no files and no clock. The caller passes it the log's batches twice:
//
//	dirty part  ──► Index ──► Keys: each key's newest offset
//	whole log   ──► Filter ──► the batches of the new segments
//
// Within the offsets that Keys covers, compaction retains:
//   - the newest record of each key;
//   - a tombstone, until the delete horizon set by its first cleaning has passed;
//   - a transaction marker, until no record of the transaction is left and a delete horizon has
//     passed;
//   - the last batch of each active producer, or its last six outside transactions, emptied if their
//     records are removed.
//
// Aborted records are removed immediately. If the caller does not pass the start of the log, all
// tombstones and markers are retained (Rules.Tail). So are those that another replica has not
// compacted (Rules.KeepFrom).
package compact
