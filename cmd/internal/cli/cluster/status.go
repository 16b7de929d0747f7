package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/cmd/internal/cli/doctor"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/health"
)

// status returns the command function that describes the cluster and checks its health.
func status(a *clikit.App) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, _ []string) error {
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			cluster, err := client.DescribeCluster(ctx, admin.ClusterOptions{Exposed: config.Exposed, Versions: true})
			if err != nil && (a.JSON() || errors.Is(ctx.Err(), context.Canceled)) {
				return err
			}
			ctx, stop := clikit.Interruptible() // each check has its own deadline
			defer stop()
			facts := doctor.Gather(ctx, a, c, client.Kafka(), false)
			report := health.Evaluate(facts, false)
			if err != nil {
				if facts.Unreachable == "" { // the findings may explain the error
					doctor.Print(a, report)
				}
				return err
			}
			addServices(cluster, facts)
			result := struct {
				*admin.Cluster
				Health health.Report `json:"health"`
			}{cluster, report}
			return a.Print(result, ctx.Err(), func() error {
				err := printStatus(a, cluster)
				doctor.Print(a, report)
				return err
			})
		})
	}
}

// addServices adds the instances that report their health to those that are members of a group.
func addServices(cluster *admin.Cluster, facts *health.Facts) {
	members := len(cluster.Services)
	for _, s := range facts.Services() {
		i := slices.IndexFunc(cluster.Services[:members], func(m admin.Service) bool { return m.Kind == s.Kind && m.URL == s.URL })
		if i < 0 {
			i = len(cluster.Services)
			cluster.Services = append(cluster.Services, admin.Service{Kind: s.Kind, URL: s.URL})
		}
		cluster.Services[i].Down = s.Down()
	}
	slices.SortStableFunc(cluster.Services, func(a, b admin.Service) int { return cmp.Compare(a.Kind, b.Kind) })
}
