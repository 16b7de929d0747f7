package configs

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// sourceNames holds the name of each source of a value, by its number in the protocol.
var sourceNames = [...]string{
	"UNKNOWN", "DYNAMIC_TOPIC_CONFIG", "DYNAMIC_BROKER_CONFIG", "DYNAMIC_DEFAULT_BROKER_CONFIG", "STATIC_BROKER_CONFIG",
	"DEFAULT_CONFIG", "DYNAMIC_BROKER_LOGGER_CONFIG", "DYNAMIC_CLIENT_METRICS_CONFIG", "DYNAMIC_GROUP_CONFIG",
}

func sourceName(source kmsg.ConfigSource) string {
	if source < 0 || int(source) >= len(sourceNames) {
		return sourceNames[0]
	}
	return sourceNames[source]
}

// resourceOf returns the resource type of an entity, and the source of the entity's own values.
func resourceOf(kind, name string) (kmsg.ConfigResourceType, kmsg.ConfigSource) {
	switch {
	case kind == topics:
		return kmsg.ConfigResourceTypeTopic, kmsg.ConfigSourceDynamicTopicConfig
	case kind == brokers && name == "":
		return kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicDefaultBrokerConfig
	case kind == brokers:
		return kmsg.ConfigResourceTypeBroker, kmsg.ConfigSourceDynamicBrokerConfig
	case kind == brokerLoggers:
		return kmsg.ConfigResourceTypeBrokerLogger, kmsg.ConfigSourceDynamicBrokerLoggerConfig
	case kind == clientMetrics:
		return kmsg.ConfigResourceTypeClientMetrics, kmsg.ConfigSourceClientMetricsConfig
	}
	return kmsg.ConfigResourceTypeGroupConfig, kmsg.ConfigSourceGroupConfig
}

// existing returns the names of all entities of a type.
func existing(client *adminclient.Client, kind string) (names []string, err error) {
	switch kind {
	case topics:
		all, err := client.ListTopics(true)
		return java.Strings(adminclient.Names(all)), err
	case brokers, brokerLoggers:
		cluster, err := client.Cluster()
		if err != nil {
			return nil, err
		}
		for _, id := range java.Ints(cluster.IDs()) {
			names = append(names, fmt.Sprint(id))
		}
		return append(names, ""), nil
	case clientMetrics:
		return client.ConfigResources(kmsg.ConfigResourceTypeClientMetrics)
	}
	listed, err := client.ListGroups()
	if err != nil {
		return nil, err
	}
	for _, g := range listed {
		names = append(names, g.ID)
	}
	configured, err := client.ConfigResources(kmsg.ConfigResourceTypeGroupConfig)
	if adminclient.Is(err, kerr.UnsupportedVersion, kerr.ClusterAuthorizationFailed) {
		return java.Strings(names), errIncomplete
	}
	return java.Strings(append(names, configured...)), err
}

// errIncomplete reports that a list omits the groups that only have properties.
var errIncomplete = errors.New("the list of groups is incomplete")

func describeResources(c *tool.Call, client *adminclient.Client, e entity) error {
	kind, names, all := e.kinds[0], e.names[:min(1, len(e.names))], c.Has("all")
	if len(names) == 0 || !all {
		known, err := existing(client, kind)
		switch {
		case err != nil && err != errIncomplete:
			return err
		case len(names) == 0:
			names = known
		case err == nil && !slices.Contains(known, names[0]):
			c.Printf("The %s '%s' doesn't exist and doesn't have dynamic config.\n", singular(kind), names[0])
			return nil
		}
	}
	for _, name := range names {
		switch {
		case name == "":
			c.Printf("Default configs for %s in the cluster are:\n", kind)
		case all:
			c.Printf("All configs for %s %s are:\n", singular(kind), name)
		default:
			c.Printf("Dynamic configs for %s %s are:\n", singular(kind), name)
		}
		resource, own := resourceOf(kind, name)
		configs, err := client.Configs(resource, name)
		if err != nil {
			return err
		}
		slices.SortFunc(configs[name], func(a, b adminclient.ConfigEntry) int { return cmp.Compare(a.Name, b.Name) })
		for _, entry := range configs[name] {
			if all || kind == brokerLoggers || entry.Source == own {
				c.Println(formatEntry(entry))
			}
		}
	}
	return nil
}

func formatEntry(entry adminclient.ConfigEntry) string {
	var synonyms []string
	for _, s := range entry.ConfigSynonyms {
		synonyms = append(synonyms, fmt.Sprintf("%s:%s=%s", sourceName(s.Source), s.Name, java.Nullable(s.Value)))
	}
	return fmt.Sprintf("  %s=%s sensitive=%t synonyms={%s}", entry.Name, java.Nullable(entry.Value), entry.IsSensitive, strings.Join(synonyms, ", "))
}

func alterResource(client *adminclient.Client, e entity, ch changes) error {
	name := e.names[0]
	resource, _ := resourceOf(e.kinds[0], name)
	if e.is(brokerLoggers) {
		loggers, err := client.Configs(resource, name)
		if err != nil {
			return err
		}
		unknown := without(slices.Concat(ch.deleted, ch.added()), func(logger string) bool {
			return slices.ContainsFunc(loggers[name], func(e adminclient.ConfigEntry) bool { return e.Name == logger })
		})
		if len(unknown) > 0 {
			return tool.Failf("Invalid broker logger(s): %s", strings.Join(unknown, ","))
		}
	}
	var list []adminclient.ConfigChange
	for _, property := range ch.deleted {
		list = append(list, adminclient.DeleteConfig(property))
	}
	for _, property := range ch.added() {
		list = append(list, adminclient.SetConfig(property, ch.set[property]))
	}
	return client.AlterConfigs(resource, name, list...)
}
