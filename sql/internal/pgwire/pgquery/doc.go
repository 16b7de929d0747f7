// Package pgquery runs a SELECT that ends, with PostgreSQL's syntax, types and results.
//
// A query compiles to closures. Each of them passes its rows to a callback, so filters, projections and
// aggregates keep no input rows. Sorting, window functions and the right side of a join keep theirs in
// memory, up to a limit for the whole query. The package reads tables only through a Session.
//
// The columns of all sources of a SELECT are one slice, in which each source overwrites its own range.
// A condition is applied at the deepest source or join that has all its columns. An equality between the
// sides of a join, or between a subquery and its enclosing query, becomes the key of a hash table. Inner joins
// are ordered when they first run, by the estimated sizes of their inputs. Outer and lateral joins keep their
// written order.
//
// What the package does not implement is an error, never an approximation.
package pgquery
