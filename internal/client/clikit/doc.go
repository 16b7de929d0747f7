// Package clikit holds the parts that all commands of the moldau binary share: the
// standard streams, the global flags, the connection to the cluster, table and
// JSON output, and the handling of usage errors and exit statuses.
//
// Each package below cmd/internal/cli implements one top-level command.
// A command parses its flags, calls a library such as internal/client/admin or
// cmd/internal/node, and prints the result. Package cmd/moldau assembles the commands.
//
// Commands, flags, exit statuses, JSON fields and table columns are released and
// must not change. After editing any help text, run go generate ./cmd/moldau to
// update docs/reference/cli.md.
package clikit
