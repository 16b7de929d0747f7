// Package upgrade tests that the data of every release opens and continues, and that an upgrade from the latest
// release can be rolled back until it is finalized.
//
// A sample is an archive in testdata that the programs of a release wrote. Its name has the release's commit, its
// kind, and "killed" if the processes did not stop cleanly. The table in sample_test.go lists all samples. The sample
// of version 0.1.0 is in internal/testkit/firstrelease.
//
// A sample is never rewritten. For a new release, add its rows to that table, add a part for each new format, and
// create the missing files:
//
//	go test ./tests/upgrade -run TestWriteSamples -write-samples
//
// Some states depend on another server or on the date, such as the position in a database or a delegation token. Their
// tests run the binary of the latest release, as do the tests of a rollback. With heavy tests enabled, they also build
// and run version 0.4.0.
package upgrade
