// Package upgrade tests that data of the releases opens unchanged, and that an upgrade can be rolled
// back until it is finalized.
//
// testdata/COMMIT.tar.gz is a sample that the programs of that commit wrote:
//
//   - dc31c2af (0.2.0) has a node's data directory, with the state topics of the Schema Registry and
//     Connect, and the state directory of a Streams application.
//   - bcc8939c (0.3.0) adds encrypted logs with their master key, an object store with tiered logs and
//     a backup, and the state of a SQL server.
//   - 80d7faff (0.4.0) adds what writeVersion04 lists. In 80d7faff-killed, the node and the services
//     were killed, and some records are only in the journal.
//
// This command created the samples of 0.4.0:
//
//	go test ./tests/upgrade -run TestWriteSample -write-sample
//
// A sample is never rewritten: a new release adds a new one. The tests of states that a sample cannot
// combine, such as a recovered quorum, run the release's binary, as do the tests of a rollback.
package upgrade
