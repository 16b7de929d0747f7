// Package worker is the command line of a Connect worker with custom connectors. Programs call it
// through package connect/command, which cannot import the commands below cmd/internal.
package worker

import (
	"os"
	"path/filepath"

	"github.com/moldau/moldau/cmd/internal/cli/connector"
	"github.com/moldau/moldau/cmd/internal/cli/serve"
	"github.com/moldau/moldau/connect"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Main runs a worker with the process's arguments, and exits the process when the worker stops.
func Main(connectors ...*sdk.Connector) {
	a := clikit.New(os.Stdin, os.Stdout, os.Stderr, os.Getenv)
	def := connect.ServiceWith(connectors...)
	root := serve.Command(a, &def)
	root.Use = filepath.Base(os.Args[0])
	root.AddCommand(connector.RunCommand(a, connectors...))
	a.Setup(root)
	os.Exit(a.Execute(root, os.Args[1:]))
}
