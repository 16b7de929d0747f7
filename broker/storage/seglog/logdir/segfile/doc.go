// Package segfile reads the files of one segment and maintains its offset index and time index.
//
// A Reader queries the batches in a segment's .log: which bytes a fetch may send, which record has
// a timestamp, where a truncation falls, and whether the bytes are valid. It uses the Index to find
// a starting position but never trusts it. If an entry leads to invalid data, the Reader searches
// again from the start of the file.
//
// This package never writes a .log, never syncs, and knows nothing about the workers of a log
// directory.
package segfile
