package groups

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

// ShareTool returns kafka-share-groups.
func ShareTool() tool.Tool {
	return tool.Tool{
		Name: "kafka-share-groups", Class: "org.apache.kafka.tools.consumer.group.ShareGroupCommand",
		Summary: "List, describe and delete share groups, and reset their offsets.", Run: runShare,
	}
}

func checkShare(c *tool.Call) error {
	reset := c.Has("reset-offsets")
	return cmp.Or(
		c.Require("bootstrap-server"), checkDescribe(c),
		options.Reject(c.Has("delete") && !c.Has("group", "all-groups"), "Option [delete] takes the options [group] or [all-groups]"),
		options.Reject(c.Count("delete", "group", "all-groups") == 3, "Option [delete] takes either [group] or [all-groups], not both."),
		options.Reject(c.Count("delete", "topic") == 2, "Option [delete] does not take the option: [topic]"),
		options.Reject(c.Has("delete-offsets") && c.Count("group", "topic") != 2, "Option [delete-offsets] takes the following options: [group], [topic]"),
		checkMode(c, true),
		options.Reject(reset && !c.Has("group"), "Option [reset-offsets] takes the option: [group]"),
		options.Reject(reset && !c.Has("topic", "all-topics"), "Option [reset-offsets] takes one of these options: [all-topics], [topic]"),
		options.Reject(reset && !c.Has(scenarios()...), "Option [reset-offsets] takes one of these options: [to-datetime], [to-earliest], [to-latest]"),
		c.AtMostOne(scenarios()...), c.Exclude("group", "all-groups", "list"), c.Exclude("topic", "list", "describe"),
		options.Reject(countActions(c) != 1, "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets."),
		oneGroup(c, "delete-offsets", "reset-offsets"),
	)
}

func runShare(c *tool.Call) error {
	if err := c.Parse(options.Parser{Options: slices.Concat(commonOptions(), topicOptions(), scenarioOptions()[:shareScenarioOptions])}); err != nil {
		return err
	}
	if err := checkShare(c); err != nil {
		return err
	}
	return flavor{
		noun: "share", states: []string{"Dead", "Empty", "Stable"},
		includes: func(g adminclient.GroupListing) bool { return g.Type == shareType },
	}.run(c, shareAction)
}

func shareAction(s *session) error {
	switch {
	case s.Has("list"):
		return s.list()
	case s.Has("reset-offsets"):
		return s.resetShareGroup(s.String("group"))
	case s.Has("delete-offsets"):
		s.deleteShareOffsets(s.String("group"), s.Strings("topic"))
		return nil
	}
	ids, err := s.selected()
	if err != nil {
		return err
	}
	if s.Has("describe") {
		return s.describeShareGroups(ids)
	}
	check, err := s.emptyGroupCheck("is not a share group")
	if err == nil {
		s.deleteGroups(ids, check)
	}
	return err
}

type shareGroup = kmsg.ShareGroupDescribeResponseGroup

func (s *session) shareGroup(id string) (shareGroup, error) {
	resp, err := adminclient.Do[*kmsg.ShareGroupDescribeResponse](s.client, adminclient.GroupCoordinator(id), &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{id}})
	if err != nil {
		return shareGroup{}, err
	}
	return adminclient.Only(resp.Groups)
}

type shareOffsets = map[adminclient.Partition]kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition

func (s *session) shareOffsets(id string) (shareOffsets, error) {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: id}}}
	resp, err := adminclient.Send[*kmsg.DescribeShareGroupOffsetsResponse](s.client, adminclient.GroupCoordinator(id), req)
	if err != nil {
		return nil, err
	}
	group, err := adminclient.Only(resp.Groups)
	found := shareOffsets{}
	for _, t := range group.Topics {
		for _, p := range t.Partitions {
			partition := adminclient.Partition{Topic: t.Topic, Index: p.Partition}
			if err := adminclient.CodeError(p.ErrorCode, p.ErrorMessage); err != nil {
				s.Warnf("WARN skipping %s: %v", partition, err)
				continue
			}
			found[partition] = p
		}
	}
	return found, cmp.Or(err, adminclient.CodeError(group.ErrorCode, group.ErrorMessage))
}

func (s *session) describeShareGroups(ids []string) error {
	var groups []shareGroup
	for _, id := range slices.Sorted(slices.Values(ids)) {
		g, err := s.shareGroup(id)
		if err != nil {
			return java.Future(err)
		}
		groups = append(groups, g)
	}
	show := s.printShareOffsets
	if s.Has("members") {
		show = s.printShareMembers
	} else if s.Has("state") {
		show = s.printShareState
	}
	for _, g := range groups {
		if s.Has("members", "state") && g.GroupState == "Dead" {
			s.printError("Share group '%s' does not exist.", g.GroupID)
		} else if s.Has("members", "state") && g.GroupState == "Empty" {
			s.Warnf("\nShare group '%s' has no active members.", g.GroupID)
		}
		if err := show(g); err != nil {
			return err
		}
	}
	return nil
}

func (s *session) printShareOffsets(g shareGroup) error {
	found, err := s.shareOffsets(g.GroupID)
	if err != nil {
		return rethrown(err)
	}
	if len(found) == 0 {
		s.Printf("\nShare group '%s' has no offset information.\n", g.GroupID)
		return nil
	}
	table := tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("TOPIC", 15), tool.Fixed("PARTITION", 10),
		tool.Fixed("LEADER-EPOCH", 13).If(s.Has("verbose")), tool.Fixed("START-OFFSET", 13), tool.Fixed("LAG", 0),
	}}
	for _, p := range adminclient.Sorted(found) {
		if o := found[p]; o.StartOffset < 0 {
			table.Add(g.GroupID, p.Topic, p.Index, missing, missing, missing)
		} else {
			table.Add(g.GroupID, p.Topic, p.Index, optional(o.LeaderEpoch), o.StartOffset, optional(o.Lag))
		}
	}
	s.Printf("\n%s", &table)
	return nil
}

func (s *session) printShareMembers(g shareGroup) error {
	table := tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("CONSUMER-ID", 15), tool.Growing("HOST", 15), tool.Growing("CLIENT-ID", 15),
		tool.Fixed("#PARTITIONS", 12), tool.Fixed("MEMBER-EPOCH", 13).If(s.Has("verbose")), tool.Fixed("ASSIGNMENT", 0),
	}}
	slices.SortFunc(g.Members, func(a, b kmsg.ShareGroupDescribeResponseGroupMember) int { return cmp.Compare(a.MemberID, b.MemberID) })
	for _, m := range g.Members {
		var assigned []adminclient.Partition
		for _, t := range m.Assignment.TopicPartitions {
			assigned = append(assigned, adminclient.Expand(t.Topic, t.Partitions)...)
		}
		table.Add(g.GroupID, m.MemberID, m.ClientHost, m.ClientID, len(assigned), m.MemberEpoch, formatAssignment(assigned))
	}
	if table.Len() > 0 {
		s.Printf("\n%s", &table)
	}
	return nil
}

func (s *session) printShareState(g shareGroup) error {
	coordinator, err := s.coordinator(g.GroupID, "  ")
	if err != nil {
		return err
	}
	table := tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("COORDINATOR (ID)", 25), tool.Fixed("STATE", 15),
		tool.Fixed("GROUP-EPOCH", 12).If(s.Has("verbose")), tool.Fixed("ASSIGNMENT-EPOCH", 17).If(s.Has("verbose")), tool.Fixed("#MEMBERS", 0),
	}}
	table.Add(g.GroupID, coordinator, g.GroupState, g.GroupEpoch, g.AssignmentEpoch, len(g.Members))
	s.Printf("\n%s", &table)
	return nil
}

func (s *session) resetShareGroup(id string) error {
	switch g, err := s.shareGroup(id); {
	case err != nil && !adminclient.Is(err, kerr.GroupIDNotFound):
		s.Warnf("%v", err)
		return tool.Exit(1)
	case err == nil && g.GroupState != "Empty" && g.GroupState != "Dead":
		s.Warnf("Share group '%s' is not empty.", id)
		return tool.Exit(1)
	}
	partitions, err := s.partitionsOf(s.Strings("topic"))
	if !s.Has("topic") {
		var found shareOffsets
		found, err = s.shareOffsets(id)
		partitions = adminclient.Sorted(found)
	}
	if err == nil {
		err = s.checkPartitions(partitions)
	}
	if err != nil {
		return err
	}
	targets, err := s.targets(id, partitions, nil)
	if err == nil && s.Has("execute") {
		req := &kmsg.AlterShareGroupOffsetsRequest{GroupID: id}
		for topic, indexes := range adminclient.ByTopic(partitions) {
			t := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: topic}
			for _, p := range adminclient.Expand(topic, indexes) {
				t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: p.Index, StartOffset: targets[p]})
			}
			req.Topics = append(req.Topics, t)
		}
		err = s.client.Change(adminclient.GroupCoordinator(id), req)
	}
	if err == nil {
		s.printPlans([]plan{{id, targets}}, resetColumns())
	}
	return err
}

func (s *session) deleteShareOffsets(id string, topics []string) {
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	req := &kmsg.DeleteShareGroupOffsetsRequest{GroupID: id}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.DeleteShareGroupOffsetsRequestTopic{Topic: topic})
	}
	results := map[string]error{}
	resp, groupErr := adminclient.Send[*kmsg.DeleteShareGroupOffsetsResponse](s.client, adminclient.GroupCoordinator(id), req)
	first := groupErr
	if groupErr == nil {
		groupErr, first = adminclient.CodeError(resp.ErrorCode, resp.ErrorMessage), adminclient.FirstError(resp)
		for _, t := range resp.Topics {
			results[t.Topic] = adminclient.CodeError(t.ErrorCode, t.ErrorMessage)
		}
	}
	if adminclient.Is(first, kerr.InvalidGroupID, kerr.GroupIDNotFound, kerr.GroupAuthorizationFailed, kerr.NonEmptyGroup) {
		s.printError("%v", first)
	} else if first != nil && !adminclient.Is(first, kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition) {
		s.printError("Encounter some unknown error: %s", java.Describe(first))
	}
	table := tool.Table{Columns: []tool.Column{tool.Growing("TOPIC", 15), tool.Fixed("STATUS", 0)}}
	for _, topic := range topics {
		if err := cmp.Or(groupErr, results[topic]); err != nil {
			table.Add(topic, "Error: "+err.Error())
		} else {
			table.Add(topic, "Successful")
		}
	}
	s.Printf("\n%s", &table)
}
