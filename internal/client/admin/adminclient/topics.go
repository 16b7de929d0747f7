package adminclient

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Partition identifies a partition of a topic.
type Partition struct {
	Topic string
	Index int32
}

func (p Partition) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Index) }

// Compare orders partitions by topic and then by index.
func (p Partition) Compare(q Partition) int {
	return cmp.Or(cmp.Compare(p.Topic, q.Topic), cmp.Compare(p.Index, q.Index))
}

// Sorted returns the keys of a map in the order of Compare.
func Sorted[V any](m map[Partition]V) []Partition {
	return slices.SortedFunc(maps.Keys(m), Partition.Compare)
}

// ByTopic returns each topic of the partitions, in alphabetical order, with its distinct indexes.
func ByTopic(partitions []Partition) iter.Seq2[string, []int32] {
	sorted := slices.Compact(slices.SortedFunc(slices.Values(partitions), Partition.Compare))
	return func(yield func(string, []int32) bool) {
		var indexes []int32
		for i, p := range sorted {
			if indexes = append(indexes, p.Index); i+1 < len(sorted) && sorted[i+1].Topic == p.Topic {
				continue
			}
			if !yield(p.Topic, indexes) {
				return
			}
			indexes = nil
		}
	}
}

// TopicsOf returns the distinct topics of the partitions in alphabetical order.
func TopicsOf(partitions []Partition) (topics []string) {
	for topic := range ByTopic(partitions) {
		topics = append(topics, topic)
	}
	return topics
}

// Topic describes a topic, or holds the error that prevented its description.
type Topic struct {
	Name       string
	ID         [16]byte
	Internal   bool
	Partitions []PartitionState // sorted by index
	// HasELR is true if the broker reported the eligible leader replicas.
	HasELR bool
	Err    error
}

// PartitionState describes the replicas of a partition.
type PartitionState struct {
	Partition
	Leader                           int32 // negative if there is none
	Replicas, ISR, ELR, LastKnownELR []int32
}

// ListTopics returns the topics that the client may describe, sorted by name.
func (c *Client) ListTopics(internal bool) ([]Topic, error) {
	topics, err := c.metadata(nil)
	return slices.DeleteFunc(topics, func(t Topic) bool { return t.Internal && !internal }), err
}

// Names returns the names of the topics.
func Names(topics []Topic) (names []string) {
	for _, t := range topics {
		names = append(names, t.Name)
	}
	return names
}

// Topics returns the named topics, sorted by name. It never creates a topic.
func (c *Client) Topics(names []string) ([]Topic, error) {
	if len(names) == 0 {
		return nil, nil
	}
	return c.metadata(metadataTopics(names))
}

// States returns the partitions of the named topics. It fails if a topic cannot be described.
func (c *Client) States(names []string) (map[Partition]PartitionState, error) {
	topics, err := c.Topics(names)
	states := map[Partition]PartitionState{}
	for _, t := range topics {
		err = cmp.Or(err, t.Err)
		for _, p := range t.Partitions {
			states[p.Partition] = p
		}
	}
	return states, err
}

func metadataTopics(names []string) (topics []kmsg.MetadataRequestTopic) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		topics = append(topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return topics
}

func (c *Client) metadata(topics []kmsg.MetadataRequestTopic) ([]Topic, error) {
	if c.cfg.Controllers {
		return nil, &Error{kerr.UnsupportedEndpointType, "This Admin API is not yet supported when communicating directly with the controller quorum."}
	}
	resp, err := Send[*kmsg.MetadataResponse](c, Any(), &kmsg.MetadataRequest{Topics: topics})
	if err != nil {
		return nil, err
	}
	return topicsOf(resp), nil
}

func topicsOf(resp *kmsg.MetadataResponse) (topics []Topic) {
	for _, t := range resp.Topics {
		topic := Topic{Name: orEmpty(t.Topic), ID: t.TopicID, Internal: t.IsInternal, Err: CodeError(t.ErrorCode, nil)}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, PartitionState{Partition: Partition{topic.Name, p.Partition}, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR})
		}
		topics = append(topics, topic)
	}
	return sortTopics(topics)
}

func sortTopics(topics []Topic) []Topic {
	slices.SortFunc(topics, func(a, b Topic) int { return cmp.Compare(a.Name, b.Name) })
	for _, t := range topics {
		slices.SortFunc(t.Partitions, func(a, b PartitionState) int { return cmp.Compare(a.Index, b.Index) })
	}
	return topics
}

// TopicsWithELR is like Topics, but includes the eligible leader replicas if the broker supports
// them. Each response holds at most pageSize partitions.
func (c *Client) TopicsWithELR(names []string, pageSize int32) ([]Topic, error) {
	found := map[string]Topic{}
	req := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: pageSize}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	for len(req.Topics) > 0 {
		resp, err := Send[*kmsg.DescribeTopicPartitionsResponse](c, Any(), req)
		if Is(err, kerr.UnsupportedVersion) {
			return c.Topics(names)
		}
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			name := orEmpty(t.Topic)
			topic := Topic{name, t.TopicID, t.IsInternal, found[name].Partitions, true, CodeError(t.ErrorCode, nil)}
			for _, p := range t.Partitions {
				topic.Partitions = append(topic.Partitions, PartitionState{Partition{name, p.Partition}, p.LeaderID, p.Replicas, p.ISR, p.EligibleLeaderReplicas, p.LastKnownELR})
			}
			found[name] = topic
		}
		next := resp.NextCursor
		if next == nil {
			break
		}
		if last := req.Cursor; last != nil && (Partition{next.Topic, next.Partition}).Compare(Partition{last.Topic, last.Partition}) <= 0 {
			return nil, fmt.Errorf("the broker returned no partitions for a page size of %d", pageSize)
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: next.Topic, Partition: next.Partition}
		req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic < next.Topic })
	}
	return sortTopics(slices.Collect(maps.Values(found))), nil
}

// DeleteTopics deletes topics, and returns the first error.
func (c *Client) DeleteTopics(names []string) error {
	if len(names) == 0 {
		return nil
	}
	req := &kmsg.DeleteTopicsRequest{TopicNames: names}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
	}
	return c.Change(Controller(), req)
}

// Reassignment is a partition reassignment in progress.
type Reassignment struct{ Replicas, Adding, Removing []int32 }

// Reassignments returns all reassignments in progress.
func (c *Client) Reassignments() (map[Partition]Reassignment, error) {
	resp, err := Do[*kmsg.ListPartitionReassignmentsResponse](c, Controller(), &kmsg.ListPartitionReassignmentsRequest{})
	if err != nil {
		return nil, err
	}
	all := map[Partition]Reassignment{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			all[Partition{t.Topic, p.Partition}] = Reassignment{p.Replicas, p.AddingReplicas, p.RemovingReplicas}
		}
	}
	return all, nil
}
