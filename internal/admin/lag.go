package admin

import (
	"context"
	"errors"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/admin/groupinfo"
)

// positions returns a group's offsets. It adds an offset of -1 for each assigned partition without an
// offset, and an empty entry for each subscribed topic.
func positions(g *groupinfo.Group) kadm.OffsetResponses {
	out := kadm.OffsetResponses{}
	g.Offsets.Each(out.Add)
	for _, m := range g.Members {
		m.Assigned.Each(func(topic string, partition int32) {
			if _, ok := out.Lookup(topic, partition); !ok {
				out.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic, Partition: partition, At: -1}})
			}
		})
		for _, topic := range m.Subscribed {
			if out[topic] == nil {
				out[topic] = map[int32]kadm.OffsetResponse{}
			}
		}
	}
	return out
}

// logRanges lists the start and end offsets of the groups' topics. A partition whose leader did not
// respond is missing or has an error.
func (c *Client) logRanges(ctx context.Context, groups groupinfo.Groups) (starts, ends kadm.ListedOffsets, err error) {
	used := kadm.TopicsSet{}
	for _, g := range groups { //det:ok builds a set
		for topic, partitions := range positions(g) { //det:ok builds a set
			used.Add(topic)
			for partition := range maps.Keys(partitions) { //det:ok builds a set
				used.Add(topic, partition)
			}
		}
	}
	list := func(request func(context.Context, ...string) (kadm.ListedOffsets, error)) (kadm.ListedOffsets, error) {
		listed, err := request(ctx, used.Topics()...)
		if _, partial := errors.AsType[*kadm.ShardErrors](err); err != nil && !partial {
			return nil, err
		}
		for topic, partitions := range listed { //det:ok topics are independent
			if _, unknown := partitions[-1]; unknown {
				delete(partitions, -1)
				for p := range used[topic] { //det:ok partitions are independent
					partitions[p] = kadm.ListedOffset{Topic: topic, Partition: p, Err: kerr.UnknownTopicOrPartition}
				}
			}
		}
		return listed, nil
	}
	if len(used) == 0 {
		return nil, nil, nil
	}
	if starts, err = list(c.adm.ListStartOffsets); err == nil {
		ends, err = list(c.adm.ListEndOffsets)
	}
	return starts, ends, err
}

// groupWithLag combines a described group with the ranges of its partitions.
func groupWithLag(g *groupinfo.Group, starts, ends kadm.ListedOffsets) Group {
	l := kadm.DescribedGroupLag{
		Group: g.Name, Coordinator: kadm.BrokerDetail{NodeID: g.Coordinator}, State: g.State, ProtocolType: g.ProtocolType, Protocol: g.Assignor,
		Lag: kadm.CalculateGroupLagWithStartOffsets(kadm.DescribedGroup{}, positions(g), starts, ends),
	}
	for _, lag := range l.Lag.Sorted() {
		if n, ok := g.Incomplete(lag.Topic, lag.Partition); ok {
			lag.Lag = min(lag.Lag, n)
			if lag.Start.Err == nil { // Apache Kafka also counts deleted records
				lag.Lag = min(lag.Lag, max(lag.End.Offset-lag.Start.Offset, 0))
			}
			l.Lag[lag.Topic][lag.Partition] = lag
		}
	}
	byID := map[string]groupinfo.Member{}
	for _, m := range g.Members {
		member := kadm.DescribedGroupMember{MemberID: m.ID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost}
		l.Members, byID[m.ID] = append(l.Members, member), m
		m.Assigned.Each(func(topic string, partition int32) {
			lag := l.Lag[topic][partition]
			lag.Member = &member
			l.Lag[topic][partition] = lag
		})
	}
	out := NewGroup(l)
	out.Type, out.Epoch = g.Type, g.Epoch
	for i := range out.Members {
		m := byID[out.Members[i].MemberID]
		out.Members[i].Protocol, out.Members[i].Partitions = m.Protocol, size(m.Assigned)
		out.Members[i].Tasks = m.Tasks
		if m.Target != nil {
			out.Members[i].TargetPartitions = new(size(m.Target))
		}
	}
	return out
}

func size(set kadm.TopicsSet) (n int) {
	set.Each(func(string, int32) { n++ })
	return n
}
