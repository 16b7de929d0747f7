package apiv3

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
	"github.com/moldau/moldau/rest/internal/wire"
)

func isConsumerGroup(protocolType string) bool {
	return protocolType == "" || protocolType == "consumer"
}

// groupNames returns the consumer group in the path, or all consumer groups.
func (c *call) groupNames() (names []string, err error) {
	if name := c.PathValue("group"); name != "" {
		return []string{name}, nil
	}
	all, err := c.Admin().ListGroups(c.Context())
	for _, g := range all {
		if isConsumerGroup(g.ProtocolType) {
			names = append(names, g.Group)
		}
	}
	return names, err
}

// groupError gives a missing group the status 404.
func (c *call) groupError(err error) error {
	if errors.Is(err, kerr.GroupIDNotFound) {
		return notFound("consumer group", c.PathValue("group"))
	}
	return err
}

func (c *call) selectedGroups() (selected []*groupinfo.Group, err error) {
	names, err := c.groupNames()
	if err != nil {
		return nil, err
	}
	described, err := groupinfo.Client{Admin: kadm.NewClient(c.Client), Raw: c.Client}.Describe(c.Context(), names...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		switch g := described[name]; {
		case g.Err == nil:
			selected = append(selected, g)
		case c.PathValue("group") != "" || wire.Retriable(g.Err): // a list omits the deleted and the forbidden groups
			return nil, c.groupError(g.Err)
		}
	}
	return selected, nil
}

func groups(c *call, found func(object)) error {
	selected, err := c.selectedGroups()
	for _, g := range selected {
		at := c.groupAt(g.Name)
		found(c.resource("KafkaConsumerGroup", at, object{
			"consumer_group_id": g.Name, "is_simple": g.Type == groupinfo.Classic && g.ProtocolType == "", "partition_assignor": g.Assignor,
			"state": strings.ToUpper(strings.Replace(g.State, "Rebalance", "_Rebalance", 1)), "type": strings.ToUpper(g.Type),
			"is_mixed_consumer_group": slices.ContainsFunc(g.Members, func(m groupinfo.Member) bool { return m.Protocol == groupinfo.Classic }),
			"coordinator":             c.brokerAt(g.Coordinator).link(""), "consumers": at.link("/consumers"), "lag_summary": at.link("/lag-summary"),
		}))
	}
	return err
}

func (c *call) selectedMembers() ([]groupinfo.Member, error) {
	selected, err := c.selectedGroups()
	if err != nil {
		return nil, err
	}
	members := slices.DeleteFunc(selected[0].Members, func(m groupinfo.Member) bool { return !c.selects("consumer", m.ID) })
	if id := c.PathValue("consumer"); id != "" && len(members) == 0 {
		return nil, notFound("consumer", id)
	}
	return members, nil
}

func consumers(c *call, found func(object)) error {
	group := c.PathValue("group")
	members, err := c.selectedMembers()
	for _, m := range members {
		at := c.groupAt(group).consumer(m.ID)
		found(c.resource("KafkaConsumer", at, object{
			"consumer_group_id": group, "consumer_id": m.ID, "instance_id": m.InstanceID, "client_id": m.ClientID, "assignments": at.link("/assignments"),
		}))
	}
	return err
}

func assignments(c *call, found func(object)) error {
	members, err := c.selectedMembers()
	if err != nil {
		return err
	}
	group, m := c.PathValue("group"), members[0]
	for _, t := range m.Assigned.Sorted() {
		for _, p := range t.Partitions {
			if c.selects("topic", t.Topic) && c.selects("partition_id", p) {
				found(c.resource("KafkaConsumerAssignment", c.groupAt(group).consumer(m.ID).child("assignments", "assignment", t.Topic).partition(p), object{
					"consumer_group_id": group, "consumer_id": m.ID, "topic_name": t.Topic, "partition_id": p,
					"partition": c.topicAt(t.Topic).partition(p).link(""), "lag": c.lagAt(t.Topic, p).link(""),
				}))
			}
		}
	}
	return nil
}
