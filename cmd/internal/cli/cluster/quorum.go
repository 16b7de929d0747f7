package cluster

import (
	"cmp"
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/cmd/internal/cli/start"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
)

func quorumCommand(a *clikit.App) *cobra.Command {
	c := &cobra.Command{Use: "quorum", Short: "Show the metadata quorum or change its voters", Args: cobra.NoArgs, RunE: show(a, printQuorum)}
	c.AddCommand(
		changeCommand(a, "add ID", "Promote a controller that has joined the cluster to a voter", (*admin.Client).AddVoter),
		changeCommand(a, "remove ID", "Remove a voter from the quorum", (*admin.Client).RemoveVoter),
		changeCommand(a, "replace ID", "Restore the vote of a controller whose disk was emptied or replaced", (*admin.Client).ReplaceVoter),
		unregisterCommand(a),
		start.RecoverCommand(a),
	)
	return c
}

func printQuorum(a *clikit.App, cluster *admin.Cluster) error {
	q := cluster.Quorum
	if q == nil {
		return cluster.QuorumErr
	}
	a.Printlnf("leader %d  epoch %d  high watermark %d", q.LeaderID, q.LeaderEpoch, q.HighWatermark)
	var rows [][]string
	add := func(role string, replicas []admin.QuorumReplica) {
		for _, r := range replicas {
			rows = append(rows, []string{clikit.Itoa(r.ReplicaID), role, r.DirectoryID, ifKnown(r.LogEndOffset), ifKnown(r.Lag), r.Endpoint})
		}
	}
	add("voter", q.Voters)
	add("observer", q.Observers)
	return a.Table([]string{"NODE", "ROLE", "DIRECTORY", "LOG-END-OFFSET", "LAG", "ADDRESS"}, rows)
}

// ifKnown formats n, or returns "" if n is negative.
func ifKnown(n int64) string {
	if n < 0 {
		return ""
	}
	return clikit.Itoa(n)
}

// changeCommand returns a command that changes one voter. It prints the
// completed steps even if a later step fails.
func changeCommand(a *clikit.App, use, short string, change func(*admin.Client, context.Context, int32) (admin.VoterChange, error)) *cobra.Command {
	return &cobra.Command{
		Use: use, Short: short, Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 32)
			if err != nil || id < 0 {
				return clikit.Usagef("invalid value %q for ID: must be a node ID", args[0])
			}
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				done, err := change(client, ctx, int32(id))
				err = clikit.Hint(err, admin.ErrAlreadyVoter, "if its disk was emptied, run: moldau cluster quorum replace "+clikit.Itoa(id))
				err = clikit.Hint(err, admin.ErrNotObserver, "start it with --join and --controller-listen first")
				if done == (admin.VoterChange{}) {
					return err
				}
				return cmp.Or(err, a.Print(done, nil, func() error {
					if v := done.Removed; v != nil {
						a.Printlnf("node %d with directory %s is no longer a voter", v.ReplicaID, v.DirectoryID)
					}
					if v := done.Added; v != nil {
						a.Printlnf("node %d is a voter, with directory %s", v.ReplicaID, v.DirectoryID)
					}
					return nil
				}))
			})
		},
	}
}

func unregisterCommand(a *clikit.App) *cobra.Command {
	return &cobra.Command{
		Use: "unregister ID", Short: "Remove the registration of a stopped controller that is not a voter", Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			id, err := moving.ParseID(args[0])
			if err != nil {
				return err
			}
			return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
				return a.Print(map[string]int32{"unregistered": id}, client.UnregisterController(ctx, id), func() error {
					a.Printlnf("unregistered controller %d", id)
					return nil
				})
			})
		},
	}
}
