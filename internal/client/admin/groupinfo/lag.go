package groupinfo

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/protocol/shareapi"
)

type topicPartition struct {
	topic     string
	partition int32
}

// Position is the state of a group in one partition.
type Position struct {
	Topic     string
	Partition int32
	Committed int64   // -1 if the group has no offset
	Member    *Member // a member that is assigned the partition, or nil
	Err       error   // the reason why the offset is unknown
	// InFlight is nil unless the partition's leader has reported it for a share group.
	InFlight *shareapi.InFlight

	// incomplete is the lag that the broker reports for a share group, if counted is true.
	incomplete int64
	counted    bool
}

// Topics returns the topics in which a group has offsets, assignments or subscriptions, sorted.
func (g *Group) Topics() []string {
	var topics []string
	for topic := range g.Offsets { //det:ok sorted below
		topics = append(topics, topic)
	}
	for _, m := range g.Members {
		topics = append(append(topics, m.Subscribed...), m.Assigned.Topics()...)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// Positions returns the group's position in every partition of its topics, sorted.
func (g *Group) Positions(details kadm.TopicDetails) (list []Position) {
	index := map[topicPartition]int{}
	at := func(topic string, partition int32) *Position {
		key := topicPartition{topic, partition}
		if _, ok := index[key]; !ok {
			index[key] = len(list)
			share, ok := g.shares.Lookup(topic, partition)
			list = append(list, Position{
				Topic: topic, Partition: partition, Committed: -1, InFlight: g.inFlight[key], incomplete: share.Lag, counted: ok && share.Lag >= 0,
			})
		}
		return &list[index[key]]
	}
	g.Offsets.Each(func(o kadm.OffsetResponse) {
		p := at(o.Topic, o.Partition)
		p.Committed, p.Err = max(o.At, -1), o.Err
	})
	for i := range g.Members {
		g.Members[i].Assigned.Each(func(topic string, partition int32) { at(topic, partition).Member = &g.Members[i] })
	}
	for _, topic := range g.Topics() {
		for partition := range details[topic].Partitions { //det:ok sorted below
			at(topic, partition)
		}
	}
	slices.SortFunc(list, func(a, b Position) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

// Next returns the first offset that the group has not consumed, in a log that begins at start.
func (p Position) Next(start int64) int64 { return max(p.Committed, start) }

// Counted reports whether the broker has counted the lag, so that Lag ignores the first unread record.
func (p Position) Counted() bool { return p.counted }

// Lag returns the lag in a log with the offsets [start, end). unread is the offset that FirstUnread has
// returned for Next, or 0 if it is unknown.
func (p Position) Lag(start, end, unread int64) int64 {
	if p.counted { // Apache Kafka also counts deleted records
		return min(p.incomplete, max(end-p.Next(start), 0))
	}
	return max(end-max(p.Next(start), unread), 0)
}
