// Package catalog defines the contents of a backup and decides what the next one uploads. It does
// no I/O.
//
//	point ─▶ Head ─┬─▶ pages of metadata records
//	               └─▶ pages of Logs ─▶ Extents: record batches, as they are on disk
//
// Every arrow is a Ref: a range of an immutable object, with its checksum. A cut shares the pages
// and extents that did not change with the cut before it.
//
// Invariant: the cut with sequence number n names only objects that cut n-1 names, or that were
// written for sequence number n. An object that a cut does not name, and whose sequence number is
// not above that cut's, is therefore never named again.
package catalog
