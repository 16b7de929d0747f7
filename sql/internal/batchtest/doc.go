// Package batchtest compares the results of generated queries with those of PostgreSQL. It has only
// tests.
//
// A seed determines a query, the records of its topics, and the faults of its tasks. PostgreSQL runs
// the equivalent batch query over all rows of the streams and the final rows of the tables. The
// equivalent query differs only by the documented rules:
//
//   - A comparison with NULL is false, and the sum of no values is 0.
//   - A persistent query drops a row whose grouping value is NULL.
//   - A persistent table has no row whose only key column is NULL.
//   - A persistent query has no row for an aggregate without GROUP BY until it reads a row.
//   - A persistent query keeps an empty group over a declared table.
//
// The generator avoids queries whose results depend on the order of records in different partitions.
// It also avoids two cases that a table cannot represent: a NULL from an outer join in the key
// column of a persistent query, and a FULL JOIN of tables that both have NULL keys.
//
// The tests of replays generate queries with watermarks, and compare them in each of several deliveries
// of their input. They include OVER across partitions, outer joins without GRACE PERIOD, windows over
// DISTINCT, and joins of a stream with the earlier rows of an aggregate, a ranking or a join.
//
// The tests of changes generate queries over tables, and replace their filters while they run. The keys have
// several encodings and schema versions, and the rows pass through huge doubles, infinities and NaN.
//
// TestDefaults runs queries with the standard rules, which have none of those differences for NULL, and Streams
// topologies. It uses real processes and sets no property of either. Its input topics accept every timestamp, and its
// broker keeps offsets for only a minute. PostgreSQL receives no record that the test has made bad, late, or from the
// future. Only windows with final results get late records, because only their results show that they have closed. The
// flag -seeds selects its seeds.
//
// SEEDS=FIRST-LAST selects the seeds of the other tests. The flag -replays sets the number of replayed queries.
package batchtest
