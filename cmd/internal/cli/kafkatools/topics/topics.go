// Package topics implements kafka-topics, which creates, describes, alters and deletes topics.
package topics

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
	"github.com/moldau/moldau/internal/java/regex"
)

// Tool returns kafka-topics.
func Tool() tool.Tool {
	return tool.Tool{Name: "kafka-topics", Class: "org.apache.kafka.tools.TopicCommand", Summary: "Create, list, describe, alter and delete topics.", Run: run}
}

func parser() options.Parser {
	return options.Parser{Options: []options.Option{
		tool.BootstrapServer(), tool.CommandConfig(),
		options.Flag("list", "list topics"),
		options.Flag("describe", "show the configuration and the partitions of topics"),
		options.Flag("create", "create a topic"),
		options.Flag("alter", "add partitions to topics"),
		options.Flag("delete", "delete topics"),
		options.String("topic", "TOPIC", "topic name; a regular expression except with --create"),
		options.String("topic-id", "ID", "ID of the topic to describe"),
		options.Int("partitions", "N", "number of partitions"),
		options.Int("replication-factor", "N", "number of replicas of each partition"),
		options.String("replica-assignment", "1:2,2:3,...", "broker IDs of the replicas of each partition"),
		options.String("config", "NAME=VALUE", "property of the new topic").Repeated(),
		options.String("delete-config", "NAME", "has no effect; use kafka-configs").Repeated(),
		options.Flag("if-exists", "succeed if no topic matches"),
		options.Flag("if-not-exists", "succeed if the topic already exists"),
		options.Flag("exclude-internal", "omit internal topics"),
		options.Flag("topics-with-overrides", "describe only topics with properties that differ from the defaults"),
		options.Flag("under-replicated-partitions", "describe only partitions with replicas outside the ISR"),
		options.Flag("unavailable-partitions", "describe only partitions without a leader"),
		options.Flag("under-min-isr-partitions", "describe only partitions whose ISR is below min.insync.replicas"),
		options.Flag("at-min-isr-partitions", "describe only partitions whose ISR equals min.insync.replicas"),
		options.Int("partition-size-limit-per-response", "N", "number of partitions to request at a time").Default("2000"),
	}}
}

func actions() []string { return []string{"list", "describe", "create", "alter", "delete"} }

// partitionFilters returns the options that select partitions by their health.
func partitionFilters() []string {
	return []string{"under-replicated-partitions", "under-min-isr-partitions", "at-min-isr-partitions", "unavailable-partitions"}
}

func check(c *tool.Call) error {
	if c.Count(actions()...) != 1 {
		return options.Errorf("Command must include exactly one action: --list, --describe, --create, --alter or --delete")
	}
	if c.Has("delete-config") {
		c.Warnf("delete-config option is no longer supported and deprecated since version 4.0. The config will be fully removed in future releases.")
	}
	only := func(option string, allowed ...string) error {
		return c.Exclude(option, slices.DeleteFunc(actions(), func(a string) bool { return slices.Contains(allowed, a) })...)
	}
	err := cmp.Or(
		options.Reject(!c.Has("bootstrap-server"), "--bootstrap-server must be specified"),
		options.Reject(c.Count("describe", "if-exists") == 2 && !c.Has("topic", "topic-id"), "--topic or --topic-id is required to describe a topic"),
		options.Reject(!c.Has("list", "describe", "topic"), `Missing required argument "[topic]"`),
		options.Reject(c.Count("alter", "config") == 2, `Option combination "[[bootstrap-server], [config]]" can't be used with option "[alter]" (To alter topic configurations, the kafka-configs tool can be used.)`),
		options.Reject(c.Has("alter") && !c.Has("partitions"), `Missing required argument "[partitions]"`),
		only("config", "create"), only("partitions", "alter", "create"), only("replication-factor", "create"), only("replica-assignment", "alter", "create"),
	)
	if c.Has("create") {
		err = cmp.Or(err, c.Exclude("replica-assignment", "partitions", "replication-factor"))
	}
	for _, filter := range partitionFilters() {
		err = cmp.Or(err, only(filter, "describe"), c.Exclude(filter, "topics-with-overrides"))
	}
	return cmp.Or(err, only("topics-with-overrides", "describe"), only("if-exists", "alter", "delete", "describe"), only("if-not-exists", "create"), only("exclude-internal", "list", "describe"))
}

func run(c *tool.Call) error {
	if err := c.Parse(parser()); err != nil {
		return err
	}
	if err := check(c); err != nil {
		return err
	}
	client, err := c.Admin()
	if err != nil {
		return err
	}
	action := list
	switch {
	case c.Has("create"):
		action = create
	case c.Has("alter"):
		action = alter
	case c.Has("describe"):
		action = describe
	case c.Has("delete"):
		action = remove
	}
	return c.Report("Error while executing topic command : ", action(c, client))
}

// matching returns the topics that --topic selects, sorted by name.
func matching(c *tool.Call, client *adminclient.Client) ([]adminclient.Topic, error) {
	topics, err := client.ListTopics(!c.Has("exclude-internal"))
	if err != nil || !c.Has("topic") {
		return topics, err
	}
	matches, err := tool.TopicPattern(c.String("topic"))
	if err != nil {
		return nil, err
	}
	topics, err = regex.Select(topics, matches, func(t adminclient.Topic) string { return t.Name })
	if err != nil {
		return nil, err
	}
	if len(topics) == 0 && c.String("topic") != "" && !c.Has("list", "if-exists") {
		return nil, tool.Failf("Topic '%s' does not exist as expected", c.String("topic"))
	}
	return topics, nil
}

func list(c *tool.Call, client *adminclient.Client) error {
	topics, err := matching(c, client)
	if err == nil {
		c.Println(strings.Join(adminclient.Names(topics), "\n"))
	}
	return err
}

func remove(c *tool.Call, client *adminclient.Client) error {
	topics, err := matching(c, client)
	if err != nil {
		return err
	}
	return client.DeleteTopics(adminclient.Names(topics))
}

func create(c *tool.Call, client *adminclient.Client) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: c.String("topic"), NumPartitions: -1, ReplicationFactor: -1}
	assignment, err := parseAssignment(c.String("replica-assignment"))
	if err != nil {
		return err
	}
	for i, replicas := range assignment {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	if topic.Configs, err = parseConfigs(c.Strings("config")); err != nil {
		return err
	}
	if strings.ContainsAny(topic.Topic, "._") {
		c.Println("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.")
	}
	if n := c.Int("replication-factor"); c.Has("replication-factor") {
		if n < 1 || n > math.MaxInt16 {
			return tool.Failf("The replication factor must be between 1 and %d inclusive", math.MaxInt16)
		}
		topic.ReplicationFactor = int16(n)
	}
	if c.Has("partitions") {
		if topic.NumPartitions = c.Int("partitions"); topic.NumPartitions < 1 {
			return tool.Failf("The partitions must be greater than 0")
		}
	}
	switch err := client.Change(adminclient.Controller(), &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}}); {
	case err == nil:
		c.Printf("Created topic %s.\n", topic.Topic)
	case !c.Has("if-not-exists") || !adminclient.Is(err, kerr.TopicAlreadyExists):
		return err
	}
	return nil
}

// parseConfigs parses NAME=VALUE pairs. The last value of a name applies. The broker validates both.
func parseConfigs(pairs []string) (configs []kmsg.CreateTopicsRequestTopicConfig, err error) {
	for _, pair := range pairs {
		parts := java.Split(strings.TrimSpace(pair), "=")
		if len(parts) != 2 {
			return nil, tool.Failf(`requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".`)
		}
		name, value := strings.TrimSpace(parts[0]), strings.TrimSpace(parts[1])
		configs = slices.DeleteFunc(configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == name })
		configs = append(configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	return configs, nil
}

// parseAssignment returns the replicas of each partition in a text such as "1:2,2:3".
func parseAssignment(text string) (assignment [][]int32, err error) {
	if text == "" {
		return nil, nil
	}
	for i, part := range java.Split(text, ",") {
		replicas, err := java.ParseInts(part, ":")
		if err != nil {
			return nil, err
		}
		if twice := java.Duplicates(replicas); twice != nil {
			return nil, tool.Failf("Partition replica lists may not contain duplicate entries: %s", java.Join(java.Ints(twice), ","))
		}
		if assignment = append(assignment, replicas); len(replicas) != len(assignment[0]) {
			return nil, tool.Failf("Partition %d has different replication factor: %s", i, java.List(replicas))
		}
	}
	return assignment, nil
}

// alter adds partitions. The assignment includes the existing partitions, whose entries are ignored.
func alter(c *tool.Call, client *adminclient.Client) error {
	assignment, err := parseAssignment(c.String("replica-assignment"))
	if err != nil {
		return err
	}
	topics, err := matching(c, client)
	if err != nil || len(topics) == 0 {
		return err
	}
	req := &kmsg.CreatePartitionsRequest{}
	for _, t := range topics {
		topic := kmsg.CreatePartitionsRequestTopic{Topic: t.Name, Count: c.Int("partitions")}
		if assignment != nil {
			topic.Assignment = []kmsg.CreatePartitionsRequestTopicAssignment{} // nil would let the controller choose
		}
		for _, replicas := range assignment[min(len(t.Partitions), len(assignment)):] {
			topic.Assignment = append(topic.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: replicas})
		}
		req.Topics = append(req.Topics, topic)
	}
	return client.Change(adminclient.Controller(), req)
}
