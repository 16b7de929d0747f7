// Package command turns a Go program into a Connect worker with its own connectors:
//
//	func main() { command.Main(counter.Source()) }
//
// The worker has the flags and properties of "moldau connect", including the subcommand "run" for
// standalone mode. It also has the built-in connectors and the plugins in moldau.plugin.path.
package command

import (
	"github.com/moldau/moldau/cmd/worker"
	"github.com/moldau/moldau/connect/sdk"
)

// Main runs a worker with the process's arguments, and exits the process when the worker stops.
func Main(connectors ...*sdk.Connector) { worker.Main(connectors...) }
