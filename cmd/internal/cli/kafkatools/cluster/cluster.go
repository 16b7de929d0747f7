// Package cluster implements kafka-cluster, kafka-broker-api-versions and kafka-log-dirs.
package cluster

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-cluster.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-cluster", Class: "org.apache.kafka.tools.ClusterTool", Summary: "Show the cluster ID and the nodes, and unregister brokers.", Run: run}
}

func command(name, summary string, own ...options.Option) options.Parser {
	return options.Parser{
		Name: name, Summary: summary,
		Options: slices.Concat([]options.Option{
			tool.BootstrapServer().Alias("b"), tool.BootstrapController().Alias("C"), tool.CommandConfig().Alias("c"),
			options.String("config", "FILE", "deprecated name of --command-config"),
		}, own),
		Exclusive: []options.Group{{Names: []string{"bootstrap-server", "bootstrap-controller"}, Required: true}},
	}
}

func run(c *tool.Call) error {
	err := c.Parse(options.Parser{Argparse: true, HelpStatus: 1, Commands: []options.Parser{
		command("cluster-id", "Print the cluster ID."),
		command("unregister", "Remove a broker from the cluster.", options.Int("id", "ID", "broker to remove").Alias("i").Required()),
		command("list-endpoints", "List the brokers or the controllers.", options.Flag("include-fenced-brokers", "also list brokers that are offline")),
	}})
	if err != nil {
		return err
	}
	if c.Count("config", "command-config") == 2 {
		return options.Errorf("--config and --command-config cannot be specified together.")
	}
	if c.Has("config") {
		c.Deprecated("config")
	}
	properties, err := tool.LoadProperties(cmp.Or(c.String("config"), c.String("command-config")))
	if err != nil {
		return err
	}
	client, err := c.AdminWith(properties)
	switch {
	case err != nil:
		return err
	case c.Command == "unregister":
		return unregister(c, client)
	case c.Command == "list-endpoints":
		return listEndpoints(c, client)
	}
	cluster, err := client.Cluster()
	if err == nil {
		c.Println("Cluster ID: " + cluster.ID)
	}
	return err
}

func unregister(c *tool.Call, client *adminclient.Client) error {
	switch err := client.Change(adminclient.Controller(), &kmsg.UnregisterBrokerRequest{BrokerID: c.Int("id")}); {
	case err == nil:
		c.Printf("Broker %d is no longer registered.\n", c.Int("id"))
	case adminclient.Is(err, kerr.UnsupportedVersion):
		c.Println("The target cluster does not support the broker unregistration API.")
	default:
		return err
	}
	return nil
}

func listEndpoints(c *tool.Call, client *adminclient.Client) error {
	describe, kind := client.Cluster, "broker"
	switch {
	case c.Count("include-fenced-brokers", "bootstrap-controller") == 2:
		return options.Errorf("The option --include-fenced-brokers is only supported with --bootstrap-server option")
	case c.Has("include-fenced-brokers"):
		describe = client.ClusterWithFenced
	case c.Has("bootstrap-controller"):
		kind = "controller"
	}
	cluster, err := describe()
	if err != nil {
		return err
	}
	rackWidth := 0
	for _, n := range cluster.Nodes {
		if n.Rack != nil {
			rackWidth = max(rackWidth, len([]rune(*n.Rack)))
		}
	}
	table := tool.Table{Columns: []tool.Column{
		tool.Fixed("ID", 10), tool.Growing("HOST", 0), tool.Fixed("PORT", 10), tool.Fixed("RACK", cmp.Or(rackWidth, 10)),
		tool.Fixed("STATE", 10).If(kind == "broker"), tool.Fixed("ENDPOINT_TYPE", 15),
	}}
	for _, n := range java.Order(cluster.Nodes, java.DefaultCapacity, func(n adminclient.Node) int32 { return n.ID }) {
		state := "unfenced"
		if n.Fenced {
			state = "fenced"
		}
		table.Add(n.ID, n.Host, n.Port, java.Nullable(n.Rack), state, kind)
	}
	c.Printf("%s", &table)
	return nil
}
