// Package election implements kafka-leader-election, which elects partition leaders.
package election

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// Tool returns kafka-leader-election.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-leader-election", Class: "org.apache.kafka.tools.LeaderElectionCommand", Summary: "Elect the leaders of partitions.", Run: run}
}

func parser() options.Parser {
	return options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.String("admin.config", "FILE", "deprecated name of --command-config"),
		options.String("election-type", "TYPE", "preferred, or unclean, which can lose records of a partition that has no leader"),
		options.String("topic", "NAME", "topic of the partition"),
		options.Int("partition", "N", "index of the partition"),
		options.Flag("all-topic-partitions", "select all partitions that need an election"),
		options.String("path-to-json-file", "FILE", `partitions to select: {"partitions": [{"topic": "t", "partition": 0}]}`),
	}}
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	absent := slices.DeleteFunc([]string{"bootstrap-server", "election-type"}, func(name string) bool { return c.Has(name) })
	kind := strings.ToUpper(c.String("election-type"))
	err := cmp.Or(
		options.Reject(len(absent) > 0, "Missing required option(s): %s", strings.Join(absent, ", ")),
		c.Exclude("admin.config", "command-config"),
		options.Reject(c.Count("topic", "all-topic-partitions", "path-to-json-file") != 1, "One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file"),
		options.Reject(c.Has("topic") && !c.Has("partition"), "Missing required option(s): partition"),
		options.Reject(c.Has("partition") && !c.Has("topic"), "Option partition is only allowed if topic is used"),
		options.Reject(kind != "PREFERRED" && kind != "UNCLEAN", "Cannot parse argument '%s' of option election-type", c.String("election-type")),
	)
	if err != nil {
		return err
	}
	req, err := request(c, kind)
	if err != nil {
		return err
	}
	if c.Has("admin.config") {
		c.Deprecated("admin.config")
	}
	properties, err := tool.LoadProperties(cmp.Or(c.String("admin.config"), c.String("command-config")))
	if err != nil {
		return err
	}
	client, err := c.AdminWith(properties)
	if err != nil {
		return err
	}
	resp, err := adminclient.Send[*kmsg.ElectLeadersResponse](client, adminclient.Controller(), adminclient.AtLeastIf(req.ElectionType != 0, 1, req))
	if err == nil {
		err = adminclient.CodeError(resp.ErrorCode, nil)
	}
	switch {
	case err == nil:
		return report(c, kind, resp)
	case adminclient.Is(err, kerr.RequestTimedOut):
		c.Println("Timeout waiting for election results")
	case adminclient.Is(err, kerr.ClusterAuthorizationFailed):
		err = tool.Failf("Not authorized to perform leader election")
		c.Println(err.Error())
	}
	return err
}

func request(c *tool.Call, kind string) (*kmsg.ElectLeadersRequest, error) {
	req := &kmsg.ElectLeadersRequest{}
	if kind == "UNCLEAN" {
		req.ElectionType = 1
	}
	if c.Has("all-topic-partitions") {
		return req, nil
	}
	partitions := []adminclient.Partition{{Topic: c.String("topic"), Index: c.Int("partition")}}
	if c.Has("path-to-json-file") {
		file, err := tool.ReadJSON(c.String("path-to-json-file"))
		if err != nil {
			return nil, err
		}
		partitions = nil
		for _, item := range file.Field("partitions").List() {
			partitions = append(partitions, item.Partition())
		}
		if err := file.Err(); err != nil {
			return nil, err
		}
	}
	if twice := java.Duplicates(partitions); twice != nil {
		return nil, tool.Failf("Replica election data contains duplicate partitions: %s", java.List(java.Partitions(twice)))
	}
	req.Topics = []kmsg.ElectLeadersRequestTopic{} // nil would select all partitions
	for topic, indexes := range adminclient.ByTopic(partitions) {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: indexes})
	}
	return req, nil
}

func report(c *tool.Call, kind string, resp *kmsg.ElectLeadersResponse) error {
	var elected, unchanged, failed []adminclient.Partition
	reasons := map[adminclient.Partition]error{}
	for _, t := range resp.Topics {
		for _, result := range t.Partitions {
			p := adminclient.Partition{Topic: t.Topic, Index: result.Partition}
			switch reasons[p] = adminclient.CodeError(result.ErrorCode, result.ErrorMessage); {
			case reasons[p] == nil:
				elected = append(elected, p)
			case adminclient.Is(reasons[p], kerr.ElectionNotNeeded):
				unchanged = append(unchanged, p)
			default:
				failed = append(failed, p)
			}
		}
	}
	if elected != nil {
		c.Printf("Successfully completed leader election (%s) for partitions %s\n", kind, java.Join(java.Partitions(elected), ", "))
	}
	if unchanged != nil {
		c.Printf("Valid replica already elected for partitions %s\n", java.Join(java.Partitions(unchanged), ", "))
	}
	for _, p := range java.Partitions(failed) {
		c.Printf("Error completing leader election (%s) for partition: %s: %s\n", kind, p, java.Describe(reasons[p]))
	}
	if failed != nil {
		return tool.Failf("%d replica(s) could not be elected", len(failed))
	}
	return nil
}
