package groupinfo

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/shareapi"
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

// ReadInFlight reads the in-flight records of the share groups, with one request to each leader. Call it
// after ReadOffsets. Position.InFlight stays nil if the leader fails or does not support the request.
func (c Client) ReadInFlight(ctx context.Context, groups Groups, details kadm.TopicDetails) {
	if c.Raw == nil {
		return
	}
	byLeader := map[int32][]kmsg.DescribeShareGroupOffsetsRequestGroup{}
	for _, g := range groups { //det:ok groups are independent
		if g.Type != Share {
			continue
		}
		g.inFlight = map[topicPartition]*shareapi.InFlight{}
		for leader, topics := range topicsByLeader(g.Topics(), details) { //det:ok leaders are independent
			byLeader[leader] = append(byLeader[leader], kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: g.Name, Topics: topics})
		}
	}
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: byLeader[leader]}
		shareapi.Request(req)
		resp, err := req.RequestWith(ctx, c.Raw.Broker(int(leader)))
		if err != nil {
			continue
		}
		for _, reported := range resp.Groups {
			g := groups[reported.GroupID]
			if g == nil || g.Type != Share {
				continue
			}
			for _, t := range reported.Topics {
				for _, p := range t.Partitions {
					g.inFlight[topicPartition{t.Topic, p.Partition}] = shareapi.Parse(&p.UnknownTags)
				}
			}
		}
	}
}

func topicsByLeader(topics []string, details kadm.TopicDetails) map[int32][]kmsg.DescribeShareGroupOffsetsRequestGroupTopic {
	out := map[int32][]kmsg.DescribeShareGroupOffsetsRequestGroupTopic{}
	for _, topic := range topics {
		led := map[int32][]int32{}
		for _, p := range details[topic].Partitions.Sorted() {
			if p.Leader >= 0 {
				led[p.Leader] = append(led[p.Leader], p.Partition)
			}
		}
		for leader, partitions := range led { //det:ok leaders are independent
			out[leader] = append(out[leader], kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: topic, Partitions: partitions})
		}
	}
	return out
}
