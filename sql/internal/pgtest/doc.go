// Package pgtest compares the results of queries over PostgreSQL's protocol with those of a real
// PostgreSQL, which has the collation C and the time zone UTC. It has only tests.
//
// Two results are the same if their columns have the same names and types, and their rows the same text.
// The exceptions are:
//
//   - Floats may differ by 1e-9 of their size.
//   - Rows may have any order unless the query sorts them completely.
//   - Where equal values with different texts meet in a group, such as 1.0 and 1.00, either may remain.
//   - PostgreSQL may fail in an operand that the result does not need, such as a constant in an unused
//     branch of CASE.
//
// The flag -queries sets the number of generated queries, and -seed the seed of the first.
package pgtest
