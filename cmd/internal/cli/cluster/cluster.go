package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/protocol/clusterlevel"
)

// Command returns the cluster command.
func Command(a *clikit.App) *cobra.Command {
	c := &cobra.Command{Use: "cluster", Short: "Create a cluster, show its status and manage its metadata quorum", Args: cobra.NoArgs, RunE: status(a)}
	c.AddCommand(
		safeToStopCommand(a),
		&cobra.Command{Use: "status", Short: "Show a summary of the cluster's health", Args: cobra.NoArgs, RunE: status(a)},
		&cobra.Command{
			Use: "nodes", Short: "List nodes with their roles and versions", Args: cobra.NoArgs,
			RunE: show(a, printNodes),
		},
		rebalanceCommand(a),
		quorumCommand(a),
		finalizeCommand(a),
	)
	return c
}

// show returns a command function that describes the cluster. With --format
// json, every such command prints the whole description.
func show(a *clikit.App, print func(*clikit.App, *admin.Cluster) error) func(*cobra.Command, []string) error {
	return func(*cobra.Command, []string) error {
		return a.WithAdmin(func(ctx context.Context, client *admin.Client) error {
			cluster, err := client.DescribeCluster(ctx, admin.ClusterOptions{Exposed: config.Exposed, Versions: true})
			return a.Print(cluster, err, func() error { return print(a, cluster) })
		})
	}
}

func printStatus(a *clikit.App, cluster *admin.Cluster) error {
	a.Printlnf("cluster %s", cluster.ClusterID)
	printControllers(a, cluster)
	printLevel(a, cluster)
	live := 0
	for _, b := range cluster.Brokers {
		if !b.Fenced {
			live++
		}
	}
	p := cluster.Partitions
	a.Printlnf("%d of %d brokers in service", live, len(cluster.Brokers))
	a.Printlnf("%d partitions of %d topics: %d under-replicated, %d without a leader", p.All, p.Topics, p.UnderReplicated, p.WithoutLeader)
	for _, b := range cluster.Brokers {
		if len(b.Exposed) > 0 {
			a.Printlnf("warning: broker %d accepts unauthenticated connections from the network: %s", b.ID, strings.Join(b.Exposed, ", "))
		}
	}
	for _, s := range cluster.Services {
		role := ""
		if s.Leader {
			role = " (leader)"
		}
		if s.Down {
			role = " (down)"
		}
		a.Printlnf("service %s at %s%s", s.Kind, clikit.Printable(cmp.Or(s.URL, "an unknown address")), role)
	}
	return printNodes(a, cluster)
}

func printControllers(a *clikit.App, cluster *admin.Cluster) {
	switch q := cluster.Quorum; {
	case errors.Is(cluster.QuorumErr, admin.ErrQuorumDenied):
		a.Printlnf("controllers: %v", cluster.QuorumErr)
	case q == nil:
		a.Printlnf("controllers: %v; the following is the last state known to one broker", cluster.QuorumErr)
	default:
		a.Printlnf("controller %d is active in epoch %d, voters %s", q.LeaderID, q.LeaderEpoch, admin.JoinIDs(q.VoterIDs()))
		for i := range q.Voters {
			if v := &q.Voters[i]; v.ReplicaID != q.LeaderID && q.Emptied(v) {
				a.Printlnf("node %d cannot vote because its directory was emptied; to restore its vote, run: moldau cluster quorum replace %d", v.ReplicaID, v.ReplicaID)
			}
		}
	}
}

// printLevel prints the cluster's feature levels, and explains a level that is
// lower than the broker or this binary supports.
func printLevel(a *clikit.App, cluster *admin.Cluster) {
	if cluster.MetadataVersion == nil || cluster.Level == nil { // Kafka and Moldau 0.1.0 report no level
		return
	}
	a.Printlnf("metadata.version %d, level %d", *cluster.MetadataVersion, *cluster.Level)
	switch {
	case cluster.PendingLevel > 0:
		a.Printlnf("finalization of level %d is pending; when all nodes and services are upgraded, run: moldau cluster finalize",
			cluster.PendingLevel)
	case *cluster.Level < clusterlevel.Version05:
		a.Printlnf("this version needs level %d: %s", clusterlevel.Version05, clusterlevel.UpgradeStep)
	case *cluster.Level < clusterlevel.Newest:
		a.Printlnf("level %d can be finalized when all nodes run this version of moldau or later", clusterlevel.Newest)
	}
}

// nodeRow is a row in the table of nodes.
type nodeRow struct{ address, rack, broker, controller, controllerAddress, version string }

func printNodes(a *clikit.App, cluster *admin.Cluster) error {
	nodes := map[int32]nodeRow{}
	for _, b := range cluster.Brokers {
		row := nodeRow{address: net.JoinHostPort(b.Host, clikit.Itoa(b.Port)), broker: "in service"}
		row.version = clikit.Printable(b.Version)
		if b.Rack != nil {
			row.rack = *b.Rack
		}
		if b.Fenced {
			row.broker = "fenced"
		}
		nodes[b.ID] = row
	}
	if q := cluster.Quorum; q != nil {
		for _, v := range q.Voters {
			row := nodes[v.ReplicaID]
			row.controller, row.controllerAddress = "voter", v.Endpoint
			switch {
			case v.ReplicaID == q.LeaderID:
				row.controller = "active"
			case q.Emptied(&v):
				row.controller = "emptied"
			}
			nodes[v.ReplicaID] = row
		}
	}
	var rows [][]string
	for _, id := range slices.Sorted(maps.Keys(nodes)) {
		n := nodes[id]
		row := []string{clikit.Itoa(id), n.address, n.rack, n.broker, n.controller, n.controllerAddress, n.version}
		rows = append(rows, row)
	}
	return a.Table([]string{"NODE", "ADDRESS", "RACK", "BROKER", "CONTROLLER", "CONTROLLER-ADDRESS", "VERSION"}, rows)
}
