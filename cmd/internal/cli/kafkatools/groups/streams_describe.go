package groups

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// describeStreamsGroups prints a table for each group. A group without members has only a state.
func (s *session) describeStreamsGroups(ids []string) error {
	for _, id := range ids {
		g, err := s.streamsGroup(id)
		switch {
		case err != nil:
			err = java.Future(err)
		case s.Has("state"):
			err = s.printStreamsState(g)
		case len(g.Members) == 0:
		case s.Has("members"):
			s.printStreamsMembers(g)
		default:
			err = s.printStreamsOffsets(g)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *session) printStreamsState(g streamsGroup) error {
	coordinator, err := s.coordinator(g.Group, " ")
	if err != nil {
		return err
	}
	switch g.State {
	case "Dead":
		s.printError("Streams group '%s' does not exist.", g.Group)
	case "Empty":
		s.printError("Streams group '%s' has no active members.", g.Group)
	}
	table := tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("COORDINATOR (ID)", 25), tool.Fixed("STATE", 25),
		tool.Fixed("GROUP-EPOCH", 15).If(s.Has("verbose")), tool.Fixed("TARGET-ASSIGNMENT-EPOCH", 25).If(s.Has("verbose")), tool.Fixed("#MEMBERS", 0),
	}}
	table.Add(g.Group, coordinator, g.State, g.Epoch, g.AssignmentEpoch, len(g.Members))
	s.Printf("%s", &table)
	return nil
}

func (s *session) printStreamsMembers(g streamsGroup) {
	verbose := s.Has("verbose")
	table := tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Fixed("TARGET-ASSIGNMENT-EPOCH", 25).If(verbose), tool.Fixed("TOPOLOGY-EPOCH", 14).If(verbose), tool.Growing("MEMBER", 15),
		tool.Fixed("MEMBER-PROTOCOL", 15).If(verbose), tool.Fixed("MEMBER-EPOCH", 15).If(verbose),
		tool.Growing("PROCESS", 15), tool.Growing("CLIENT-ID", 15), tool.Fixed("ASSIGNMENTS", 0),
	}}
	for _, m := range g.Members {
		protocol, tasks := "streams", formatTasks("", m.Assignment)
		if m.IsClassic {
			protocol = "classic"
		}
		if verbose {
			tasks += formatTasks("TARGET-", m.TargetAssignment)
		}
		table.Add(g.Group, g.AssignmentEpoch, g.Topology.Epoch, m.MemberID, protocol, m.MemberEpoch, m.ProcessID, m.ClientID, tasks)
	}
	s.Printf("%s", &table)
}

// formatTasks formats an assignment as "ACTIVE: 0:[0,1]; STANDBY: 1:[0]; ".
func formatTasks(prefix string, a kmsg.StreamsAssignment) (text string) {
	roles := []string{"ACTIVE", "STANDBY", "WARMUP"}
	for i, tasks := range [][]kmsg.TaskIDs{a.ActiveTasks, a.StandbyTasks, a.WarmupTasks} {
		if len(tasks) > 0 {
			text += prefix + roles[i] + ": "
		}
		for _, t := range tasks {
			text += t.SubtopologyID + ":[" + java.Join(t.Partitions, ",") + "]; "
		}
	}
	return text
}

// activePartitions returns the partitions that the active tasks of a group read.
func activePartitions(g streamsGroup) (partitions []adminclient.Partition) {
	topics := map[string][]string{}
	for _, sub := range g.Topology.Subtopologies {
		topics[sub.SubtopologyID] = slices.Clone(sub.SourceTopics)
		for _, t := range sub.RepartitionSourceTopics {
			topics[sub.SubtopologyID] = append(topics[sub.SubtopologyID], t.Topic)
		}
	}
	for _, m := range g.Members {
		for _, task := range m.Assignment.ActiveTasks {
			for _, topic := range topics[task.SubtopologyID] {
				partitions = append(partitions, adminclient.Expand(topic, task.Partitions)...)
			}
		}
	}
	return java.Partitions(partitions)
}

func (s *session) printStreamsOffsets(g streamsGroup) error {
	partitions := activePartitions(g)
	starts, ends, err := bounds(s.client, partitions)
	if err != nil {
		return java.Future(err)
	}
	committed, err := s.client.CommittedOffsets(g.Group)
	if err != nil {
		return rethrown(err)
	}
	verbose := s.Has("verbose")
	table := tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("TOPIC", 15), tool.Fixed("PARTITION", 10), tool.Fixed("CURRENT-OFFSET", 15).If(verbose),
		tool.Fixed("LEADER-EPOCH", 15).If(verbose), tool.Fixed("LOG-END-OFFSET", 15).If(verbose), tool.Fixed("OFFSET-LAG", 15).If(verbose), tool.Fixed("OFFSET-LAG", 0).If(!verbose),
	}}
	for _, p := range partitions {
		current, epoch, lag := missing, missing, ends[p]-starts[p]
		if offset, ok := committed[p]; ok {
			current, epoch, lag = fmt.Sprint(offset.Offset), optional(offset.LeaderEpoch), ends[p]-offset.Offset
		}
		table.Add(g.Group, p.Topic, p.Index, current, epoch, ends[p], lag, lag)
	}
	s.Printf("%s", &table)
	return nil
}
