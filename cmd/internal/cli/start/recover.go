package start

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/cmd/internal/node"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

// RecoverCommand returns the command that recovers the metadata quorum. It takes the flags of the
// start command, because it needs the node's directories, keys and credentials.
func RecoverCommand(a *clikit.App) *cobra.Command {
	var s options
	var r broker.Recovery
	c := &cobra.Command{
		Use: "recover", Short: "Make a stopped voter the only voter, after the majority was permanently lost", Args: cobra.NoArgs,
		Long: `Make a stopped voter the only voter, after the majority of the voters was permanently lost.
If the other voters can be started, do that instead, because it loses nothing.

Stop all nodes. Run this command on a surviving voter, with the flags that start that node.
Without --execute, it only shows the plan. It fails while another controller responds.
If it is interrupted, run it again. Then start this node first.

Changes that only the lost voters had are lost. Each partition waits for all of its replicas
that are not in --lost-brokers, and then elects the one with the longest log.`,
		Example: "  moldau cluster quorum recover --config server.properties\n  moldau cluster quorum recover --config server.properties --lost-brokers 2,3 --execute",
	}
	s.addFlags(c)
	c.Flags().Int32SliceVar(&r.LostBrokers, "lost-brokers", nil, "IDs of the brokers whose records are permanently lost")
	c.Flags().BoolVar(&r.Execute, "execute", false, "execute the plan, and accept the loss")
	c.RunE = func(c *cobra.Command, _ []string) error {
		properties, err := s.properties(c)
		if err != nil {
			return err
		}
		cfg, report, _, err := loadSettings(properties)
		if err != nil {
			return err
		}
		if !a.JSON() {
			r.OnPlan = func(plan *broker.RecoveryPlan) { printRecovery(a, plan) }
		}
		ctx, stop := clikit.Interruptible()
		defer stop()
		process := node.Process{Config: cfg, Warnings: append(s.warnings, report.Warnings...), Stderr: a.Err}
		plan, err := process.RecoverQuorum(ctx, r)
		if err != nil {
			return fmt.Errorf("cannot recover the quorum: %w", err)
		}
		return a.Print(plan, nil, func() error {
			switch {
			case !plan.Needed:
				a.Printlnf("node %d is already the only voter; start it", plan.NodeID)
			case r.Execute:
				a.Printlnf("node %d is the only voter; start it, and then start the other nodes with --join", plan.NodeID)
			default:
				a.Printlnf("nothing was changed; add --execute to execute this plan")
			}
			return nil
		})
	}
	return c
}

func printRecovery(a *clikit.App, plan *broker.RecoveryPlan) {
	a.Printlnf("node %d will be the only voter of cluster %s", plan.NodeID, clikit.Printable(plan.ClusterID))
	for _, voter := range plan.Removed {
		a.Printlnf("fence %s", clikit.Printable(voter))
	}
	a.Printlnf("the newest entry has term %d and index %d", plan.Term, plan.Index)
	a.Printlnf("lost: any change after metadata offset %d, such as new topics, configurations, ACLs and users", plan.Offset)
	if len(plan.Exposed) > 0 {
		a.Printlnf("lost: any acknowledged records that only the lost brokers had, in the topics %s; new records then reuse their offsets", strings.Join(plan.Exposed, ", "))
		a.Printlnf("a backup may have those records; after the recovery, run: moldau backup restore --topic TOPIC --at TIME --as NAME")
	}
	if plan.Unidentified {
		a.Printlnf("warning: execute the recovery on only one voter; " +
			"below cluster level 4, nodes cannot detect a second recovery, and would lose changes")
		a.Printlnf("the node will wait until all brokers have started with this version; " +
			"list the lost brokers in moldau.upgrade.absent.nodes")
	}
	if len(plan.Tiered) > 0 {
		a.Printlnf("the object store may have uploads that this metadata misses, and consumers get errors at their offsets; after the recovery, run: moldau store rebuild %s", strings.Join(plan.Tiered, " "))
	}
	if plan.KeyRing > 0 {
		a.Printlnf("take key ring %d from the object store", plan.KeyRing)
	}
	a.Printlnf("pause retention; after checking the topics' configurations, run: moldau config alter broker --delete moldau.retention.paused")
	if len(plan.Unknown) > 0 {
		a.Printlnf("lost: the metadata of these directories, which stay on disk: %s", clikit.Printable(strings.Join(plan.Unknown, ", ")))
	}
	if len(plan.Offline) > 0 {
		a.Printlnf("offline until an unclean election, because no complete replica survives: %s", strings.Join(plan.Offline, ", "))
	}
	if len(plan.Awaited) > 0 {
		a.Printlnf("the partitions get leaders when these brokers have started: %s; if one of them has lost its records, add it to --lost-brokers", admin.JoinIDs(plan.Awaited))
	}
}
