package version

import (
	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/node/buildinfo"
	"github.com/moldau/moldau/internal/client/clikit"
)

// Command returns the version command.
func Command(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return printVersion(a) },
	}
}

// AddFlag adds --version to the root command. Without the flag, the root command prints its help.
func AddFlag(a *clikit.App, root *cobra.Command) {
	requested := root.Flags().Bool("version", false, "print the version")
	root.RunE = func(*cobra.Command, []string) error {
		if *requested {
			return printVersion(a)
		}
		return root.Help()
	}
}

func printVersion(a *clikit.App) error {
	v := buildinfo.Read()
	if a.JSON() {
		return a.PrintJSON(v)
	}
	commit := ""
	if v.Revision != "" {
		commit = ", commit " + v.ShortRevision()
	}
	a.Printlnf("moldau %s (%s, %s, Kafka %s%s)", v.Version, v.Go, v.Platform, v.Kafka, commit)
	return nil
}
