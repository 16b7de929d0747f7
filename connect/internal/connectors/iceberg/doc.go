// Package iceberg implements the Iceberg sink: a client of the REST catalog API, and a reader and writer of
// the Parquet data files, manifests and manifest lists of table format version 2.
//
// Each task buffers rows and commits its own snapshots. A commit also sets one table property for
// each Kafka partition, which holds the partition's tabular.Position. The catalog accepts the commit
// only if the branch has not changed since the task read those properties. The task skips the rows
// that the positions include, so a repeated, late or concurrent commit never adds a row twice.
//
// In upsert mode, a snapshot has the last row of each changed key, and position deletes for the old rows,
// which a search finds in the files of an inventory. If that is impossible, it has equality deletes.
//
// After its commits, a task works on a backlog of tables. It plans a compaction from an inventory, prepares
// it in the background, and commits it between its other commits if the inputs are still valid.
//
// A commit also merges the sink's small manifests. Snapshots expire in a separate request, and the sink
// deletes their files only after the catalog has confirmed that request.
//
// The table of a topic has a topicSink, which derives the columns from the records, and feeds the same sink.
//
// A primitive value is a byte slice in Iceberg's single-value serialization throughout this package.
package iceberg
