// Package clientmetrics implements kafka-client-metrics, which manages metrics subscriptions.
package clientmetrics

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/lang"
)

const subscription = kmsg.ConfigResourceTypeClientMetrics

// Tool returns kafka-client-metrics.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-client-metrics", Class: "org.apache.kafka.tools.ClientMetricsCommand", Summary: "Manage subscriptions to the metrics of clients.", Run: run}
}

func parser() options.Parser {
	return options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.Flag("list", "list subscriptions"),
		options.Flag("describe", "show the properties of subscriptions"),
		options.Flag("alter", "create or change a subscription; an empty value restores a default"),
		options.Flag("delete", "delete a subscription"),
		options.String("name", "NAME", "name of the subscription"),
		options.Flag("generate-name", "use a random name"),
		options.String("interval", "MS", "time between two pushes"),
		options.String("match", "SELECTOR=REGEX,...", "clients to select, such as client_id=billing-.*").Split(),
		options.String("metrics", "PREFIX,...", "prefixes of metric names, or * for all").Split(),
	}}
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	settings := []string{"generate-name", "interval", "match", "metrics"}
	_, intervalErr := strconv.ParseInt(cmp.Or(c.String("interval"), "0"), 10, 32)
	err := cmp.Or(
		options.Reject(c.Count("alter", "delete", "describe", "list") != 1, "Command must include exactly one action: --alter, --delete, --describe or --list."),
		options.Reject(!c.Has("bootstrap-server"), "--bootstrap-server must be specified."),
		c.Exclude("delete", settings...), c.Exclude("describe", settings...), c.Exclude("list", "name"), c.Exclude("list", settings...),
		options.Reject(c.Has("alter") && c.Count("name", "generate-name") != 1, "One of --name or --generate-name must be specified with --alter."),
		options.Reject(intervalErr != nil, "Invalid interval value. Enter an integer, or leave empty to reset."),
		options.Reject(c.Has("delete") && !c.Has("name"), "A client metrics resource name must be specified with --delete."),
	)
	if err != nil {
		return err
	}
	client, err := c.Admin()
	switch {
	case err != nil:
		return err
	case c.Has("alter"):
		err = alter(c, client)
	case c.Has("delete"):
		err = remove(c, client)
	default:
		err = show(c, client)
	}
	return c.Report("Error while executing client metrics command : ", err)
}

func alter(c *tool.Call, client *adminclient.Client) error {
	name := c.String("name")
	for c.Has("generate-name") && (name == "" || name[0] == '-') { // a leading dash looks like an option
		var id [16]byte
		_, _ = rand.Read(id[:]) // never fails
		name = java.UUID(id)
	}
	var changes []adminclient.ConfigChange
	for _, p := range [][2]string{{"interval", "interval.ms"}, {"metrics", "metrics"}, {"match", "match"}} {
		if value := strings.Join(c.Strings(p[0]), ","); value != "" {
			changes = append(changes, adminclient.SetConfig(p[1], value))
		} else if c.Has(p[0]) {
			changes = append(changes, adminclient.DeleteConfig(p[1]))
		}
	}
	err := client.AlterConfigs(subscription, name, changes...)
	if err == nil {
		c.Printf("Altered client metrics config for %s.\n", name)
	}
	return err
}

func remove(c *tool.Call, client *adminclient.Client) error {
	name := c.String("name")
	configs, err := client.Configs(subscription, name)
	if err != nil {
		return err
	}
	var changes []adminclient.ConfigChange
	for _, e := range configs[name] {
		changes = append(changes, adminclient.DeleteConfig(e.Name))
	}
	if err = client.AlterConfigs(subscription, name, changes...); err == nil {
		c.Printf("Deleted client metrics config for %s.\n", name)
	}
	return err
}

func show(c *tool.Call, client *adminclient.Client) error {
	names, err := client.ConfigResources(subscription)
	switch {
	case err != nil:
		return err
	case c.Has("list"):
		c.Println(strings.Join(names, "\n"))
		return nil
	case c.Has("name") && !slices.Contains(names, c.String("name")):
		c.Printf("The client metric resource %s doesn't exist and doesn't have dynamic config.\n", c.String("name"))
		return nil
	case c.Has("name"):
		names = c.Strings("name")
	}
	configs, err := client.Configs(subscription, names...)
	if err != nil {
		return err
	}
	for _, name := range names {
		c.Printf("Client metrics configs for %s are:\n", name)
		for _, e := range java.Order(configs[name], java.DefaultCapacity, func(e adminclient.ConfigEntry) int32 { return lang.Hash(e.Name) }) {
			c.Printf("  %s=%s\n", e.Name, java.Nullable(e.Value))
		}
	}
	return nil
}
