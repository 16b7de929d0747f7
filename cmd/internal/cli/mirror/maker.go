package mirror

import (
	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/serve"
	"github.com/moldau/moldau/cmd/internal/node/resident"
	"github.com/moldau/moldau/cmd/internal/node/services"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/mirror"
)

// makerCommand returns the command that runs the MirrorMaker 2 mode.
func makerCommand(a *clikit.App) *cobra.Command {
	var f serve.Flags
	var targets []string
	c := &cobra.Command{
		Use: "maker FILE", Short: "Copy topics as MirrorMaker 2 does, configured by mm2.properties", Args: cobra.ExactArgs(1),
		Long: `Run the flows of a MirrorMaker 2 configuration file between any Kafka clusters.

Topic names, heartbeats, checkpoints and stored offsets are MirrorMaker's, so the command
continues where a stopped MirrorMaker has ended. Records are copied exactly once, and group
offsets are translated exactly. Use 'moldau mirror status' on a target to see the lag.`,
		Example: `  moldau mirror maker mm2.properties
  moldau mirror maker mm2.properties --clusters backup`,
	}
	c.Flags().StringSliceVar(&targets, "clusters", nil, "run only the flows and heartbeats that write to these clusters")
	c.Flags().StringVar(&f.Listen, "listen", "", "address for metrics and health checks, as host:port or https://host:port (listeners, default 127.0.0.1:8086)")
	c.Flags().StringArrayVar(&f.Set, "set", nil, "set a property, as name=value (repeatable)")
	c.RunE = func(c *cobra.Command, args []string) error {
		if c.Flags().Changed("brokers") {
			return clikit.Usagef("--brokers does not apply: set ALIAS.bootstrap.servers in %s", args[0])
		}
		given, err := services.ReadProperties(args[0])
		if err != nil {
			return err
		}
		overrides, err := f.Properties(a, &service.Definition{}, true)
		if err != nil {
			return err
		}
		if given, err = services.Resolve(append(given, overrides[1:]...)); err != nil { // the first element is --brokers
			return err
		}
		def, settings, warnings, err := mirror.LoadMaker(given, targets)
		if err != nil {
			return err
		}
		resident.Trim()
		process := serve.NewProcess(a, def)
		process.Unlisted = true // the flows write their status to their targets
		return process.Run(def, settings, warnings)
	}
	return c
}
