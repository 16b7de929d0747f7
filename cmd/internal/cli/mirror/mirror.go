// Package mirror implements moldau mirror: the service, its status, and the commands for a cutover.
package mirror

import (
	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
)

// Command returns the command. def is the definition of the mirror service.
func Command(a *clikit.App, def *service.Definition) *cobra.Command {
	c := clikit.Parent(def.Name, "Copy topics from another cluster, and switch clients over", commands(a, def)...)
	c.AddCommand(makerCommand(a))
	return c
}
