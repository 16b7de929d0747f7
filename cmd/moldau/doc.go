// Command moldau runs a Moldau node and its services. It is also a command-line
// client for any cluster that supports the Kafka protocol.
//
// This package only assembles the commands. The packages below cmd/internal/cli implement
// them, on top of internal/client/admin and cmd/internal/node. The tests in this package
// run whole command lines.
//
// The exit status is 0 on success, 1 on failure and 2 for an invalid command
// line. See docs/reference/cli.md for all commands and flags.
package main

//go:generate go test -run TestDocsAreCurrent . -write-docs
