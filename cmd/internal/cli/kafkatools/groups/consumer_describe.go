package groups

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/java"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin/adminclient"
)

// describeConsumerGroups prints a table for each group. It prints nothing if one group fails.
func (s *session) describeConsumerGroups(ids []string) error {
	build := s.offsetsTable
	if s.Has("members") {
		build = s.membersTable
	} else if s.Has("state") {
		build = s.stateTable
	}
	slices.Sort(ids)
	groups, tables := make([]adminclient.ConsumerGroup, len(ids)), make([]*tool.Table, len(ids))
	for i, id := range ids {
		var err error
		if groups[i], err = s.client.ConsumerGroup(id); err != nil {
			return java.Future(err)
		}
		if tables[i], err = build(groups[i]); err != nil {
			return err
		}
	}
	for i, g := range groups {
		switch g.State {
		case "Dead":
			s.printError("Consumer group '%s' does not exist.", g.ID)
		case "Empty":
			s.Warnf("\nConsumer group '%s' has no active members.", g.ID)
		case "PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling":
			s.Warnf("\nWarning: Consumer group '%s' is rebalancing.", g.ID)
		}
		if s.Has("members") || g.State != "Dead" && tables[i].Len() > 0 {
			s.Printf("\n%s", tables[i])
		}
	}
	return nil
}

// offsetsTable lists the partitions of the members, starting with the member that has the most, and
// then the unassigned partitions that have offsets.
func (s *session) offsetsTable(g adminclient.ConsumerGroup) (*tool.Table, error) {
	committed, err := s.client.CommittedOffsets(g.ID)
	if err != nil {
		return nil, rethrown(err)
	}
	members := slices.Clone(g.Members)
	slices.SortStableFunc(members, func(a, b adminclient.Member) int { return cmp.Compare(len(b.Assigned), len(a.Assigned)) })
	assigned := map[adminclient.Partition]bool{}
	for _, m := range members {
		for _, p := range m.Assigned {
			assigned[p] = true
		}
	}
	unassigned := slices.DeleteFunc(adminclient.Sorted(committed), func(p adminclient.Partition) bool { return assigned[p] })
	ends, err := s.logEndOffsets(slices.Concat(adminclient.Sorted(assigned), unassigned))
	if err != nil {
		return nil, rethrown(err)
	}
	table := &tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("TOPIC", 15), tool.Fixed("PARTITION", 10), tool.Fixed("LEADER-EPOCH", 15).If(s.Has("verbose")),
		tool.Fixed("CURRENT-OFFSET", 15), tool.Fixed("LOG-END-OFFSET", 15), tool.Fixed("LAG", 15),
		tool.Growing("CONSUMER-ID", 15), tool.Growing("HOST", 15), tool.Fixed("CLIENT-ID", 0),
	}}
	for _, m := range append(members, adminclient.Member{ID: missing, Host: missing, ClientID: missing, Assigned: unassigned}) {
		for _, p := range slices.SortedFunc(slices.Values(m.Assigned), adminclient.Partition.Compare) {
			epoch, current, end, lag := missing, missing, missing, missing
			offset, hasOffset := committed[p]
			if hasOffset {
				epoch, current = optional(offset.LeaderEpoch), fmt.Sprint(offset.Offset)
			}
			if n, hasEnd := ends[p]; hasEnd && hasOffset {
				end, lag = fmt.Sprint(n), fmt.Sprint(n-offset.Offset)
			} else if hasEnd {
				end = fmt.Sprint(n)
			}
			table.Add(g.ID, p.Topic, p.Index, epoch, current, end, lag, m.ID, m.Host, m.ClientID)
		}
	}
	return table, nil
}

// logEndOffsets returns the end offsets of those partitions that exist and have a leader.
func (s *session) logEndOffsets(partitions []adminclient.Partition) (offsets, error) {
	topics, err := s.client.Topics(adminclient.TopicsOf(partitions))
	if err != nil {
		return nil, err
	}
	led := map[adminclient.Partition]bool{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			led[p.Partition] = p.Leader >= 0
		}
	}
	return s.client.Offsets(slices.DeleteFunc(partitions, func(p adminclient.Partition) bool { return !led[p] }), adminclient.Latest)
}

func (s *session) membersTable(g adminclient.ConsumerGroup) (*tool.Table, error) {
	has := func(f func(adminclient.Member) bool) bool { return slices.ContainsFunc(g.Members, f) }
	static := has(func(m adminclient.Member) bool { return m.InstanceID != "" })
	migrating := has(func(m adminclient.Member) bool { return m.Type == 0 }) && has(func(m adminclient.Member) bool { return m.Type == 1 })
	verbose := s.Has("verbose")
	table := &tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("CONSUMER-ID", 15), tool.Growing("GROUP-INSTANCE-ID", 17).If(static),
		tool.Growing("HOST", 15), tool.Growing("CLIENT-ID", 15), tool.Fixed("#PARTITIONS", 15), tool.Fixed("", 0).If(!verbose),
		tool.Fixed("CURRENT-EPOCH", 15).If(verbose), tool.Growing("CURRENT-ASSIGNMENT", 20).If(verbose),
		tool.Fixed("TARGET-EPOCH", 15).If(verbose), tool.Growing("TARGET-ASSIGNMENT", 20).If(verbose), tool.Fixed("UPGRADED", 0).If(verbose && migrating),
	}}
	for _, m := range g.Members {
		table.Add(g.ID, m.ID, m.InstanceID, m.Host, m.ClientID, len(m.Assigned), "", optional(m.Epoch), cmp.Or(formatAssignment(m.Assigned), missing),
			optional(g.AssignmentEpoch), cmp.Or(formatAssignment(m.Target), missing), m.Type == 1)
	}
	return table, nil
}

func (s *session) stateTable(g adminclient.ConsumerGroup) (*tool.Table, error) {
	coordinator, err := s.coordinator(g.ID, "  ")
	table := &tool.Table{Columns: []tool.Column{
		tool.Growing("GROUP", 15), tool.Growing("COORDINATOR (ID)", 25), tool.Fixed("ASSIGNMENT-STRATEGY", 20), tool.Fixed("STATE", 20),
		tool.Fixed("GROUP-EPOCH", 15).If(s.Has("verbose")), tool.Fixed("TARGET-ASSIGNMENT-EPOCH", 25).If(s.Has("verbose")), tool.Fixed("#MEMBERS", 0),
	}}
	table.Add(g.ID, coordinator, cmp.Or(g.Assignor, missing), g.State, optional(g.Epoch), optional(g.AssignmentEpoch), len(g.Members))
	return table, err
}
