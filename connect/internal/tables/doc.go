// Package tables implements the built-in Iceberg catalog of a Connect cluster. Users read it through
// Iceberg's REST API. Only the Iceberg sinks of the same cluster write to it, within their worker's process.
//
//	WAREHOUSE/owner/owner.json                            the cluster that may write
//	WAREHOUSE/catalog/UUID/VERSION-RANDOM.metadata.json   the last versions of a table's metadata
//	WAREHOUSE/tables/UUID/                                its data files and manifests
//
// A compacted topic holds the name of each table's current metadata file. A commit stores a new file
// first, and then writes its name in a transaction. Any worker may commit. It first claims the topic's
// transactional ID and reads the topic to its end, so the write of a worker with an older view is fenced.
//
// No path contains a name that a user has chosen. This package does not read or write data files.
package tables
