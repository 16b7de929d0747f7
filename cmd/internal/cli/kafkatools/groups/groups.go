// Package groups implements kafka-groups, kafka-consumer-groups, kafka-share-groups,
// kafka-streams-groups and kafka-streams-application-reset.
package groups

import (
	"cmp"
	"slices"
	"strings"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/lang"
)

// Group types, as the tools print them.
const (
	classicType  = "Classic"
	consumerType = "Consumer"
	shareType    = "Share"
	streamsType  = "Streams"
)

// Tool returns kafka-groups.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-groups", Class: "org.apache.kafka.tools.GroupsCommand", Summary: "List groups of all types.", Run: runGroups}
}

func runGroups(c *tool.Call) error {
	err := c.Parse(options.Parser{Options: []options.Option{
		tool.BootstrapServer().Required(), tool.CommandConfig(),
		options.Flag("list", "list groups"),
		options.String("group-type", "TYPE", "select one type: classic, consumer, share or streams"),
		options.String("protocol", "NAME", "select one protocol type, such as connect"),
		options.Flag("consumer", "select all kinds of consumer groups"),
		options.Flag("share", "select share groups"),
		options.Flag("streams", "select streams groups"),
	}})
	if err != nil {
		return err
	}
	kind := canonical(c.String("group-type"), classicType, consumerType, shareType, streamsType)
	filters := []string{"consumer", "group-type", "protocol", "share", "streams"}
	err = cmp.Or(
		options.Reject(!c.Has("list"), "Command must include exactly one action: --list."),
		options.Reject(c.Has("group-type") && kind == "", "--group-type must be a valid group type."),
		c.Exclude("consumer", filters...), c.Exclude("share", filters...), c.Exclude("streams", filters...),
	)
	if err != nil {
		return err
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	groups, err := listGroups(client, func(g adminclient.GroupListing) bool {
		return (kind == "" || g.Type == kind) && (!c.Has("protocol") || g.Protocol == c.String("protocol")) &&
			(!c.Has("consumer") || isConsumerProtocol(g)) && (!c.Has("share") || g.Type == shareType) && (!c.Has("streams") || g.Type == streamsType)
	})
	if err != nil {
		return c.Report("Error while executing groups command : ", err)
	}
	width := 20
	for _, g := range groups {
		width = max(width, len([]rune(g.ID)), len([]rune(g.Protocol)))
	}
	c.Printf("%-*s %-*s %-*s\n", width, "GROUP", width, "TYPE", width, "PROTOCOL")
	for _, g := range groups {
		c.Printf("%-*s %-*s %-*s \n", width, g.ID, width, g.Type, width, g.Protocol)
	}
	return nil
}

// isConsumerProtocol reports whether a group belongs to consumers. A group without a protocol only
// stores offsets.
func isConsumerProtocol(g adminclient.GroupListing) bool {
	return g.Protocol == "consumer" || g.Protocol == ""
}

// listGroups returns the selected groups in the order in which Kafka prints them.
func listGroups(client *adminclient.Client, selected func(adminclient.GroupListing) bool) ([]adminclient.GroupListing, error) {
	groups, err := client.ListGroups()
	groups = slices.DeleteFunc(groups, func(g adminclient.GroupListing) bool { return !selected(g) })
	return java.Order(groups, java.DefaultCapacity, func(g adminclient.GroupListing) int32 { return lang.Hash(g.ID) }), err
}

// canonical returns the name that equals text apart from case and surrounding spaces, or "".
func canonical(text string, names ...string) string {
	for _, name := range names {
		if strings.EqualFold(strings.TrimSpace(text), name) {
			return name
		}
	}
	return ""
}
