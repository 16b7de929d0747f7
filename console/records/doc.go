// Package records reads, searches and decodes the records of a topic for display. A search covers
// all partitions, runs newest first or forward from a position, and reports results and progress as
// it runs.
//
// The package sends its own Fetch requests for each partition instead of using a consumer. A search
// therefore stops at exact offsets, holds few responses in memory, and leaves no state in the cluster.
//
// A search never omits anything in silence. If it cannot read a partition, or cannot evaluate its filter
// for a record, it fails or names the omission; see Reader.Partial.
//
// This package keeps no state between searches and does not depend on HTTP.
package records
