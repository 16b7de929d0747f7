package cluster

import (
	"context"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

func finalizeCommand(a *clikit.App) *cobra.Command {
	var opts admin.FinalizeOptions
	c := &cobra.Command{
		Use: "finalize", Short: "Complete an upgrade, which enables its features and prevents a rollback", Args: cobra.NoArgs,
		Long: `Raise the cluster level. Every broker and controller must support the level, including
stopped nodes. Upgrade the services first, because the command does not check them.
The level cannot be lowered, and older releases cannot run in the cluster afterwards.

After Moldau's controllers have replaced Kafka's under running brokers, the command also
gives the topics the controllers' moldau.durability, and waits until the brokers have synced.`,
		Example: "  moldau cluster finalize --dry-run\n  moldau cluster finalize",
	}
	c.Flags().Int16Var(&opts.Level, "level", 0, "level to finalize instead of the newest")
	c.Flags().BoolVar(&opts.DryRun, "dry-run", false, "check that all nodes support the level, and change nothing")
	c.RunE = func(*cobra.Command, []string) error {
		if c.Flags().Changed("level") && opts.Level < 1 {
			return clikit.Usagef("invalid value %d for --level: must be positive", opts.Level)
		}
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			done, err := client.Finalize(ctx, opts)
			err = clikit.Hint(err, kerr.InvalidUpdateVersion, "upgrade each node that is named; if it no longer exists, "+
				"run 'moldau broker decommission ID' and, for a controller, 'moldau cluster quorum unregister ID'")
			return a.Print(done, err, func() error {
				switch {
				case done.Switch && done.DryRun:
					a.Printlnf("the switch from Kafka's controllers can be finalized")
				case done.Switch:
					a.Printlnf("finalized the switch from Kafka's controllers")
				case done.Level == done.Previous:
					a.Printlnf("the cluster is already at level %d", done.Level)
				case done.DryRun:
					a.Printlnf("level %d can be finalized", done.Level)
				default:
					a.Printlnf("finalized level %d", done.Level)
				}
				return nil
			})
		})
	}
	return c
}
