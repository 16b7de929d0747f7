// Package consume implements "moldau consume", which prints the records of
// topics.
//
// In a consumer group, the command commits the offset of a record only after
// the record has been written to the standard output.
package consume
