// Package exec builds a streams topology from the plan of a query, and evaluates pull queries on the
// entries of its stores.
//
// Keys and values in the topology are rows, and a key is the prefix of its value. Consecutive
// operators without state run as one streams.Transform, and reuse their rows. Stores and
// repartition topics hold only the columns that are used, in the binary encoding of package row.
//
// With Rules.Batches, the unit of work is the commit instead of the row. See batch.go and
// docs/adr/0123-work-per-commit.md.
//
// A topology holds compiled expressions and buffers that its tasks share. Build one topology for
// each goroutine that runs tasks.
package exec
