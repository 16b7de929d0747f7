package groupinfo

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func (c Client) describeClassic(ctx context.Context, names []string) (out []*Group, err error) {
	described, err := c.Admin.DescribeGroups(ctx, names...)
	for _, d := range described.Sorted() {
		g := &Group{Name: d.Group, State: d.State, ProtocolType: d.ProtocolType, Assignor: d.Protocol, Coordinator: d.Coordinator.NodeID, Err: d.Err}
		if d.Err == nil && d.State == "Dead" { // older brokers describe a missing group as Dead
			g.Err = kerr.GroupIDNotFound
		}
		for _, m := range d.Members {
			member := Member{ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost, Assigned: kadm.TopicsSet{}}
			if joined, ok := m.Join.AsConsumer(); ok {
				member.Subscribed, member.UserData = joined.Topics, joined.UserData
			}
			if assigned, ok := m.Assigned.AsConsumer(); ok {
				for _, t := range assigned.Topics {
					member.Assigned.Add(t.Topic, t.Partitions...)
				}
			}
			g.Members = append(g.Members, member)
		}
		out = append(out, g)
	}
	return out, err
}

func (c Client) describeConsumer(ctx context.Context, names []string) (out []*Group, err error) {
	described, err := c.Admin.DescribeConsumerGroups(ctx, names...)
	for _, d := range described.Sorted() {
		g := &Group{Name: d.Group, State: d.State, ProtocolType: "consumer", Assignor: d.AssignorName, Coordinator: d.Coordinator.NodeID, Epoch: &d.Epoch, Err: d.Err}
		for _, m := range d.Members {
			member := Member{
				ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost, Protocol: Consumer,
				Subscribed: m.SubscribedTopics, Assigned: m.Assignment, Target: m.TargetAssignment,
			}
			if m.MemberType == 0 {
				member.Protocol = Classic
			}
			g.Members = append(g.Members, member)
		}
		out = append(out, g)
	}
	return out, err
}

// readCommitted reads the committed offsets of groups. It omits the offset -1, which is no position: jobs
// commit it to store their progress in its metadata.
func (c Client) readCommitted(ctx context.Context, groups Groups) {
	for name, f := range c.Admin.FetchManyOffsets(ctx, slices.Sorted(maps.Keys(groups))...) { //det:ok groups are independent
		if g := groups[name]; g != nil {
			g.Offsets, g.Err = f.Fetched, f.Err
			g.Offsets.DeleteFunc(func(o kadm.OffsetResponse) bool { return o.At < 0 && o.Err == nil })
		}
	}
}
