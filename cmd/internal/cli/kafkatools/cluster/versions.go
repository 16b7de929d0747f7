package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// versionsTimeout is the default of request.timeout.ms for kafka-broker-api-versions.
const versionsTimeout = 5 * time.Second

// VersionsTool returns kafka-broker-api-versions.
func VersionsTool() tool.Tool {
	return tool.Tool{
		Name: "kafka-broker-api-versions", Class: "org.apache.kafka.tools.BrokerApiVersionsCommand",
		Summary: "Print the request versions that each broker supports.", Run: runVersions,
	}
}

func runVersions(c *tool.Call) error {
	if err := c.Parse(options.Parser{Options: []options.Option{tool.BootstrapServer(), tool.CommandConfig()}}); err != nil {
		return err
	}
	if err := c.Require("bootstrap-server"); err != nil {
		return err
	}
	properties, err := tool.LoadProperties(c.String("command-config"))
	if err != nil {
		return err
	}
	client, err := c.AdminWith(properties)
	if err != nil {
		return err
	}
	timeout, _ := properties.Millis("request.timeout.ms", versionsTimeout) // LoadProperties has checked the value
	client.SetTimeout(timeout)
	client.FailFast() // health checks use this tool
	cluster, err := client.Cluster()
	if err != nil {
		return err
	}
	for _, n := range cluster.Nodes {
		c.Printf("%s:%d (id: %d rack: %s isFenced: false) -> ", n.Host, n.Port, n.ID, java.Nullable(n.Rack))
		if resp, err := adminclient.Do[*kmsg.ApiVersionsResponse](client, adminclient.To(n.ID), adminclient.VersionsRequest()); err != nil {
			c.Printf("ERROR: %s\n", java.Describe(err))
		} else {
			c.Printf("(\n\t%s\n)\n", strings.Join(formatVersions(resp.ApiKeys), ",\n\t"))
		}
	}
	return nil
}

// formatVersions returns a line for each request that the broker or Kafka's client knows.
func formatVersions(supported []kmsg.ApiVersionsResponseApiKey) (lines []string) {
	apis, byKey := adminclient.APIs(), map[int]string{}
	for key, api := range apis {
		if api.ForClients {
			byKey[key] = fmt.Sprintf("%s(%d): UNSUPPORTED", api.Name, key)
		}
	}
	for _, v := range supported {
		key, versions := int(v.ApiKey), fmt.Sprint(v.MinVersion)
		if v.MaxVersion != v.MinVersion {
			versions += fmt.Sprint(" to ", v.MaxVersion)
		}
		if key < 0 || key >= len(apis) {
			byKey[key] = fmt.Sprintf("UNKNOWN(%d): %s", key, versions)
			continue
		}
		usable := fmt.Sprint("usable: ", min(apis[key].Newest, v.MaxVersion))
		if apis[key].Newest < v.MinVersion {
			usable = "unusable: node too new"
		} else if v.MaxVersion < apis[key].Oldest {
			usable = "unusable: node too old"
		}
		byKey[key] = fmt.Sprintf("%s(%d): %s [%s]", apis[key].Name, key, versions, usable)
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		lines = append(lines, byKey[key])
	}
	return lines
}
