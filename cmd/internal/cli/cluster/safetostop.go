package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/admin/safestop"
	"github.com/moldau/moldau/internal/client/clikit"
)

const (
	// obstaclesShownMax is the number of obstacles that the text output lists.
	obstaclesShownMax = 20
	// safeToStopRetry is the pause between two checks with --wait.
	safeToStopRetry = 500 * time.Millisecond
)

func safeToStopCommand(a *clikit.App) *cobra.Command {
	var wait time.Duration
	c := &cobra.Command{
		Use: "safe-to-stop ID", Short: "Check that a node can be stopped without an outage", Args: cobra.ExactArgs(1),
		Long: `Exit with status 0 only if the metadata quorum keeps its majority without the node,
and every partition keeps its minimum number of in-sync replicas. The remaining nodes
must reach each other. A voter counts if it has its vote and a current log, and if its
syncs and round trips take at most about a second. A demoted broker counts as in sync
if it keeps up with its leaders.`,
		Example: "  moldau cluster safe-to-stop 2 --wait 5m",
	}
	c.Flags().DurationVar(&wait, "wait", 0, "repeat the check for this long until the node is safe to stop")
	c.RunE = func(_ *cobra.Command, args []string) error {
		id, err := moving.ParseID(args[0])
		if err != nil {
			return err
		}
		return moving.WithClient(a, func(ctx context.Context, client *admin.Client) error {
			obstacles, err := awaitSafe(ctx, client, id, time.Now().Add(wait))
			if err != nil {
				return fmt.Errorf("cannot determine whether node %d is safe to stop: %w", id, err)
			}
			return printObstacles(a, id, obstacles)
		})
	}
	return c
}

// awaitSafe checks a node until it is safe to stop, waiting cannot help, or the deadline has passed.
func awaitSafe(ctx context.Context, client *admin.Client, id int32, deadline time.Time) ([]safestop.Obstacle, error) {
	for {
		bounded, cancel := client.Bound(ctx)
		obstacles, err := client.StopObstacles(bounded, id)
		cancel()
		permanent := slices.ContainsFunc(obstacles, func(o safestop.Obstacle) bool { return o.Permanent })
		if err == nil && len(obstacles) == 0 || permanent || !time.Now().Before(deadline) {
			return obstacles, err
		}
		select {
		case <-ctx.Done():
			return obstacles, err
		case <-time.After(safeToStopRetry):
		}
	}
}

func printObstacles(a *clikit.App, id int32, obstacles []safestop.Obstacle) error {
	result := struct {
		Node      int32               `json:"node"`
		Safe      bool                `json:"safe"`
		Obstacles []safestop.Obstacle `json:"obstacles"`
	}{id, len(obstacles) == 0, obstacles}
	err := a.Print(result, nil, func() error {
		for _, o := range obstacles[:min(len(obstacles), obstaclesShownMax)] {
			a.Printlnf("%s", o.Reason)
		}
		if more := len(obstacles) - obstaclesShownMax; more > 0 {
			a.Printlnf("and %d more; --format json lists all", more)
		}
		if result.Safe {
			a.Printlnf("node %d is safe to stop", id)
		}
		return nil
	})
	if err == nil && !result.Safe {
		return fmt.Errorf("node %d is not safe to stop", id)
	}
	return err
}
