// Package dump prints the files of a Kafka log directory as text, or as JSON with one object per
// line. It supports segments with their batches and records, the three indexes, producer and
// metadata snapshots, and the small text files. It decodes the records of Kafka's internal topics.
// It also supports Moldau's own files: the Raft log and votes, the journal, the marks and a
// partition's recorded recovery result.
//
// Corruption is reported with its position, and the dump continues after it where possible. The
// text format uses the field names of Kafka's dump tool, so that it is familiar to operators and
// scripts.
//
// The package only reads, through vfs.FS. It can run while the broker is running, although the
// newest batch may then appear torn. It does not repair files, and it checks each file separately.
// Recovery is responsible for the consistency of a whole log.
//
// Memory use is limited by the largest batch in the file, by the size of a journal block and by the
// decompression limit of package batch. A batch's length is checked against the remaining bytes before
// memory is allocated.
package dump
