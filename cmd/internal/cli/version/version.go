package version

import (
	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/node/buildinfo"
	"github.com/moldau/moldau/internal/clikit"
)

// Command returns the version command.
func Command(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			v := buildinfo.Read()
			if a.JSON() {
				return a.PrintJSON(v)
			}
			a.Printlnf("moldau %s (%s, %s, Kafka %s)", v.Version, v.Go, v.Platform, v.Kafka)
			return nil
		},
	}
}
