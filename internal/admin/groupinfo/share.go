package groupinfo

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

func (c Client) describeShare(ctx context.Context, names []string) (out []*Group, err error) {
	described, err := c.Admin.DescribeShareGroups(ctx, names...)
	for _, d := range described.Sorted() {
		g := &Group{Name: d.GroupID, State: d.GroupState, ProtocolType: Share, Assignor: d.Assignor, Coordinator: d.Coordinator.NodeID, Epoch: &d.GroupEpoch, Err: d.Err}
		for _, m := range d.Members {
			g.Members = append(g.Members, Member{ID: m.MemberID, ClientID: m.ClientID, ClientHost: m.ClientHost, Subscribed: m.SubscribedTopicNames, Assigned: m.Assignment})
		}
		out = append(out, g)
	}
	return out, err
}

// readShareOffsets reads the start offsets and the lag of share groups.
func (c Client) readShareOffsets(ctx context.Context, groups Groups) {
	described, err := c.Admin.DescribeShareGroupOffsets(ctx, slices.Sorted(maps.Keys(groups))...)
	for name, g := range groups { //det:ok groups are independent
		d, ok := described[name]
		if !ok {
			g.Err = err
			continue
		}
		g.Err, g.Offsets, g.shares = cmp.Or(d.Err, d.Offsets.Error()), kadm.OffsetResponses{}, d.Offsets
		d.Offsets.Each(func(o kadm.ShareOffset) {
			g.Offsets.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.StartOffset, LeaderEpoch: -1}, Err: o.Err})
		})
	}
}

// Incomplete returns the number of records in a partition whose delivery to a share group is not
// complete. It can be lower than the distance from the group's offset to the end of the log. ok is
// false for other group types and if the number is unknown.
func (g *Group) Incomplete(topic string, partition int32) (n int64, ok bool) {
	o, ok := g.shares.Lookup(topic, partition)
	return o.Lag, ok && o.Lag >= 0
}
