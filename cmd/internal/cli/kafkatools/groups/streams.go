package groups

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/options"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// StreamsTool returns kafka-streams-groups.
func StreamsTool() tool.Tool {
	return tool.Tool{
		Name: "kafka-streams-groups", Class: "org.apache.kafka.tools.streams.StreamsGroupCommand",
		Summary: "List, describe and delete streams groups, and reset their offsets.", Run: runStreams,
	}
}

func checkStreams(c *tool.Call) error {
	reset, input, all := c.Has("reset-offsets"), c.Has("input-topic", "all-input-topics"), c.Has("delete-all-internal-topics")
	return cmp.Or(
		c.Require("bootstrap-server"), checkDescribe(c), needsGroups(c, "delete"),
		options.Reject(c.Has("delete") && input, "Kafka Streams does not support topic-specific offset deletion from a streams group."),
		options.Reject(c.Has("delete-offsets") && !(input && c.Has("group")), "Option [delete-offsets] takes the [group] and one of these options: [all-input-topics], [input-topic]"),
		options.Reject(c.Has("delete-offsets") && len(c.Strings("group")) > 1, "Option [delete-offsets] supports only one [group] at a time, but found: %s", java.List(c.Strings("group"))),
		checkMode(c, true), needsGroups(c, "reset-offsets"), c.AtMostOne(scenarios()...),
		options.Reject(all && !c.Has("reset-offsets", "delete"), "Option [delete-all-internal-topics] takes one of these options: [delete], [reset-offsets]"),
		options.Reject(all && reset && !c.Has("execute"), "Option [delete-all-internal-topics] takes [execute] when [reset-offsets] is used."),
		options.Reject(!all && c.Has("delete-internal-topic") && !(reset && c.Has("execute")), "Option [delete-internal-topic] takes [reset-offsets] when [execute] is used."),
		options.Reject(c.Has("dry-run", "execute") && !reset, "Only Option [reset-offsets] accepts [execute] or [dry-run]"),
		c.Exclude("list", "members", "offsets"), c.Exclude("group", "all-groups", "list"), c.Exclude("input-topic", "list", "describe"),
		options.Reject(countActions(c) != 1, "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, or --delete-offsets."),
	)
}

func runStreams(c *tool.Call) error {
	err := c.Parse(options.Parser{Options: slices.Concat(commonOptions(), scenarioOptions(), []options.Option{
		options.Flag("to-current", "keep the committed offsets"),
		options.Flag("export", "print the new offsets as CSV"),
		options.String("input-topic", "TOPIC[:0,1,...]", "select an input topic, or some of its partitions").Repeated(),
		options.Flag("all-input-topics", "select all input topics"),
		options.String("delete-internal-topic", "TOPIC", "delete this internal topic after a reset").Repeated(),
		options.Flag("delete-all-internal-topics", "delete the internal topics after a reset or a deletion"),
	})})
	if err != nil {
		return err
	}
	if err := checkStreams(c); err != nil {
		return err
	}
	return flavor{
		noun: "streams", states: []string{"Assigning", "Dead", "Empty", "NotReady", "Reconciling", "Stable"}, failureStatus: 1,
		includes: func(g adminclient.GroupListing) bool { return g.Type == streamsType },
	}.run(c, streamsAction)
}

func streamsAction(s *session) error {
	switch {
	case s.Has("list"):
		return s.list()
	case s.Has("delete-offsets") && !s.Has("all-input-topics"):
		return s.deleteTopicOffsets(s.Strings("input-topic"))
	case s.Has("delete-offsets"):
		partitions, err := s.inputPartitions(s.String("group"))
		if err == nil {
			s.deleteOffsets(partitions, map[adminclient.Partition]error{})
		}
		return err
	}
	ids, err := s.selected()
	switch {
	case err != nil:
		return err
	case s.Has("describe"):
		return s.describeStreamsGroups(ids)
	case s.Has("delete"):
		return s.deleteStreamsGroups(ids)
	}
	plans, err := s.resetAll(ids, func(id string) (string, error) {
		group, err := s.streamsGroup(id)
		return group.State, err
	}, s.resetStreamsGroup)
	if err == nil {
		s.printPlans(plans, []tool.Column{tool.Fixed("GROUP", 30), tool.Fixed("TOPIC", 30), tool.Fixed("PARTITION", 10), tool.Fixed("NEW-OFFSET", 15)})
	}
	return err
}

type streamsGroup = kmsg.StreamsGroupDescribeResponseGroup

// streamsGroup describes a group. Its Topology is never nil.
func (s *session) streamsGroup(id string) (g streamsGroup, err error) {
	resp, err := adminclient.Do[*kmsg.StreamsGroupDescribeResponse](s.client, adminclient.GroupCoordinator(id), &kmsg.StreamsGroupDescribeRequest{Groups: []string{id}})
	if err == nil {
		g, err = adminclient.Only(resp.Groups)
	}
	if g.Topology == nil {
		g.Topology = &kmsg.StreamsGroupDescribeResponseGroupTopology{}
	}
	return g, err
}

func sourceTopics(g streamsGroup) (topics []string) {
	for _, sub := range g.Topology.Subtopologies {
		topics = append(topics, sub.SourceTopics...)
	}
	return topics
}

// inputPartitions returns the partitions of source topics for which a group has offsets.
func (s *session) inputPartitions(id string) ([]adminclient.Partition, error) {
	g, err := s.streamsGroup(id)
	if err != nil {
		return nil, rethrown(err)
	}
	committed, err := s.client.CommittedOffsets(id)
	sources := sourceTopics(g)
	return slices.DeleteFunc(adminclient.Sorted(committed), func(p adminclient.Partition) bool { return !slices.Contains(sources, p.Topic) }), rethrown(err)
}

func (s *session) resetStreamsGroup(id string) (offsets, error) {
	committed, err := s.client.CommittedOffsets(id)
	if err != nil {
		return nil, rethrown(err)
	}
	var partitions []adminclient.Partition
	switch {
	case s.Has("all-input-topics"):
		partitions, err = s.inputPartitions(id)
	case s.Has("input-topic"):
		if partitions, err = s.partitionsOf(s.Strings("input-topic")); err == nil {
			err = s.checkPartitions(partitions)
		}
	case !s.Has("from-file"):
		err = errNoScope()
	}
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(partitions, func(p adminclient.Partition) bool { _, ok := committed[p]; return !ok }) {
		s.printError("One or more topics are not part of the group '%s'.", id)
		return nil, nil // the internal topics stay, because their offsets were not reset
	}
	targets, err := s.reset(id, partitions, committed)
	if err != nil || !s.Has("execute") {
		return targets, err
	}
	internal := s.Strings("delete-internal-topic")
	if s.Has("delete-all-internal-topics") {
		internal = s.internalTopics(id)
	}
	if err := s.client.DeleteTopics(internal); adminclient.Is(err, kerr.UnknownTopicOrPartition) {
		s.printError("Deleting internal topics for group '%s' failed because the topics do not exist.", id)
	} else if err != nil {
		s.printError("Deleting internal topics for group '%s' failed due to %s", id, java.Describe(err))
	}
	return targets, nil
}

// isInternalTopic reports whether a topic has a name that Kafka Streams generates for an application.
func isInternalTopic(topic, application string) bool {
	const suffixes = `-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic)$`
	return strings.HasPrefix(topic, application+"-") && regexp.MustCompile(suffixes).MatchString(topic)
}

// internalTopics returns the repartition and changelog topics of a group that are safe to delete.
func (s *session) internalTopics(id string) (topics []string) {
	g, err := s.streamsGroup(id)
	if err != nil {
		s.printError("Retrieving internal topics failed due to %s", java.Describe(err))
	}
	sources := sourceTopics(g)
	for _, sub := range g.Topology.Subtopologies {
		for _, t := range slices.Concat(sub.RepartitionSourceTopics, sub.StateChangelogTopics) {
			switch {
			case slices.Contains(sources, t.Topic):
			case isInternalTopic(t.Topic, id):
				topics = append(topics, t.Topic)
			default:
				s.printError("The internal topic '%s' is not inferred as internal and thus will not be deleted with the group '%s'.", t.Topic, id)
			}
		}
	}
	return java.Distinct(topics)
}

func (s *session) deleteStreamsGroups(ids []string) error {
	check, err := s.emptyGroupCheck("does not exist or is not a streams group")
	if err != nil {
		return err
	}
	internal := map[string][]string{} // the topology is deleted together with its group
	for _, id := range ids {
		if s.Has("delete-all-internal-topics") && check(id) == nil {
			internal[id] = s.internalTopics(id)
		}
	}
	var cleaned, failures []string
	for _, id := range s.deleteGroups(ids, check) {
		if err := s.client.DeleteTopics(internal[id]); err != nil {
			failures = append(failures, "* Internal topics of the streams group '"+id+"' could not be deleted due to: "+java.Describe(err))
		} else if len(internal[id]) > 0 {
			cleaned = append(cleaned, id)
		}
	}
	if failures != nil {
		s.Printf("Deletion of some associated internal topics failed:\n%s\n", strings.Join(failures, "\n"))
	} else if cleaned != nil {
		s.Printf("Deletion of associated internal topics of the streams groups (%s) was successful.\n", quoted(cleaned))
	}
	return nil
}
