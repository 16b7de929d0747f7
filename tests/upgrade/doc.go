// Package upgrade tests that data of the releases opens unchanged, and that an upgrade can be rolled
// back until it is finalized.
//
// testdata/COMMIT.tar.gz is a sample that the programs of that commit wrote. It contains a node's
// data directory, with the state topics of the Schema Registry and Connect, and the state directory
// of a Streams application. The sample of bcc8939c adds encrypted logs with their master key, an
// object store with tiered logs and a backup, and the state of a SQL server. This command created it:
//
//	go test ./tests/upgrade -run TestWriteSample -write-sample
//
// A sample is never rewritten: a new release adds a new one.
package upgrade
