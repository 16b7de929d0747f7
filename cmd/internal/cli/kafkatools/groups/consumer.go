package groups

import (
	"cmp"
	"errors"
	"regexp/syntax"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// ConsumerTool returns kafka-consumer-groups.
func ConsumerTool() tool.Tool {
	return tool.Tool{
		Name: "kafka-consumer-groups", Class: "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand",
		Summary: "List, describe and delete consumer groups, and reset their offsets.", Run: runConsumer,
	}
}

func topicOptions() []options.Option {
	return []options.Option{
		options.String("topic", "TOPIC[:0,1,...]", "select a topic, or some of its partitions").Repeated(),
		options.Flag("all-topics", "select all partitions for which the group has offsets"),
	}
}

func checkConsumer(c *tool.Call) error {
	err := cmp.Or(
		options.Reject(!c.Has("validate-regex", "bootstrap-server"), `Missing required argument "[bootstrap-server]"`),
		checkDescribe(c), needsGroups(c, "delete"),
		options.Reject(c.Count("delete", "topic") == 2, "The consumer does not support topic-specific offset deletion from a consumer group."),
		options.Reject(c.Has("delete-offsets") && c.Count("group", "topic") != 2, "Option [delete-offsets] takes the following options: [group], [topic]"),
		checkMode(c, false),
	)
	if err == nil && c.Has("reset-offsets") && !c.Has("dry-run", "execute") {
		c.Warnf("WARN: No action will be performed as the --execute option is missing. In version 5.0, this command will require either --dry-run or --execute to be specified. " +
			"You should add the --dry-run option explicitly if you are scripting this command and want to keep the current default behavior without prompting.")
	}
	return cmp.Or(err, needsGroups(c, "reset-offsets"), c.AtMostOne(scenarios()...), c.Exclude("group", "all-groups", "list"), c.Exclude("topic", "list", "describe"),
		options.Reject(countActions(c) != 1, "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets, --validate-regex"),
		oneGroup(c, "delete-offsets"),
	)
}

func runConsumer(c *tool.Call) error {
	err := c.Parse(options.Parser{Options: slices.Concat(commonOptions(), topicOptions(), scenarioOptions(), []options.Option{
		options.Flag("to-current", "keep the committed offsets"),
		options.Flag("export", "print the new offsets as CSV"),
		options.String("type", "TYPE,...", "with --list, show and optionally select types: classic or consumer").OptionalValue().Needs("list"),
		options.String("validate-regex", "REGEX", "check the syntax of a subscription pattern"),
	})})
	if err != nil {
		return err
	}
	if err := checkConsumer(c); err != nil {
		return err
	}
	if pattern := c.String("validate-regex"); c.Has("validate-regex") {
		var invalid *syntax.Error
		if _, err := syntax.Parse(pattern, syntax.Perl); errors.As(err, &invalid) {
			c.Printf("The regular expression `%s` is invalid: %s.\n", pattern, invalid.Code)
		} else {
			c.Printf("The regular expression `%s` is valid.\n", pattern)
		}
		return nil
	}
	return flavor{
		noun: "consumer", includes: isConsumerProtocol,
		states: []string{"Assigning", "CompletingRebalance", "Dead", "Empty", "PreparingRebalance", "Reconciling", "Stable"},
	}.run(c, consumerAction)
}

func consumerAction(s *session) error {
	switch {
	case s.Has("list"):
		return s.list()
	case s.Has("delete-offsets"):
		return s.deleteTopicOffsets(s.Strings("topic"))
	}
	ids, err := s.selected()
	switch {
	case err != nil:
		return err
	case s.Has("describe"):
		return s.describeConsumerGroups(ids)
	case s.Has("delete"):
		s.deleteGroups(ids, func(string) error { return nil })
		return nil
	}
	plans, err := s.resetAll(ids, func(id string) (string, error) {
		group, err := s.client.ConsumerGroup(id)
		return group.State, err
	}, s.resetConsumerGroup)
	if err == nil {
		s.printPlans(plans, resetColumns())
	}
	return err
}

func (s *session) resetConsumerGroup(group string) (offsets, error) {
	committed, err := s.client.CommittedOffsets(group)
	if err != nil {
		return nil, rethrown(err)
	}
	var partitions []adminclient.Partition
	switch {
	case s.Has("all-topics"):
		partitions = adminclient.Sorted(committed)
	case s.Has("topic"):
		partitions, err = s.partitionsOf(s.Strings("topic"))
	case !s.Has("from-file"):
		err = errNoScope()
	}
	if err == nil {
		err = s.checkPartitions(partitions)
	}
	if err != nil {
		return nil, err
	}
	return s.reset(group, partitions, committed)
}

// deleteTopicOffsets deletes the offsets of topics, each of which may name some of its partitions.
func (s *session) deleteTopicOffsets(topics []string) error {
	partitions, whole, err := parseTopics(topics)
	if err != nil {
		return err
	}
	described, err := s.client.Topics(whole)
	if err != nil {
		return java.Future(err)
	}
	unknown := map[adminclient.Partition]error{}
	for _, t := range described {
		if t.Err != nil {
			unknown[adminclient.Partition{Topic: t.Name, Index: -1}] = t.Err
		}
		for _, p := range t.Partitions {
			partitions = append(partitions, p.Partition)
		}
	}
	s.deleteOffsets(partitions, unknown)
	return nil
}

// deleteOffsets deletes offsets and prints the outcome, together with the given earlier failures.
func (s *session) deleteOffsets(partitions []adminclient.Partition, failures map[adminclient.Partition]error) {
	group := s.String("group")
	results, err := s.client.DeleteOffsets(group, partitions)
	for _, p := range java.Partitions(partitions) {
		err, failures[p] = cmp.Or(err, results[p]), results[p]
	}
	var code *kerr.Error
	switch {
	case err == nil:
		s.Printf("Request succeeded for deleting offsets from group %s.\n", group)
	case adminclient.Is(err, kerr.InvalidGroupID, kerr.GroupIDNotFound, kerr.GroupAuthorizationFailed, kerr.NonEmptyGroup):
		s.printError("%v", err)
	case adminclient.Is(err, kerr.GroupSubscribedToTopic, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition):
		s.printError("Encountered some partition-level error, see the follow-up details.")
	case errors.As(err, &code):
		s.printError("Encountered some unknown error: %s", code.Message)
	default:
		s.printError("Encountered some unknown error: %v", err)
	}
	table := tool.Table{Columns: []tool.Column{tool.Growing("TOPIC", 15), tool.Fixed("PARTITION", 10), tool.Fixed("STATUS", 15)}}
	all := adminclient.Sorted(failures)
	slices.SortStableFunc(all, func(a, b adminclient.Partition) int {
		return cmp.Compare(a.Topic+optional(a.Index), b.Topic+optional(b.Index))
	})
	for _, p := range all {
		status := "Successful"
		if failures[p] != nil {
			status = "Error: " + java.Describe(failures[p])
		}
		table.Add(p.Topic, optional(p.Index), status)
	}
	s.Printf("\n%s", &table)
}
