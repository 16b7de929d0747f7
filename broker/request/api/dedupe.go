package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// dedupe removes duplicates from a request's list in place. The response for a name can be a
// thousand times larger than the name.
func dedupe[T any, K comparable](list []T, name func(*T) K) []T {
	if len(list) < 2 {
		return list
	}
	seen := make(map[K]struct{}, len(list))
	return slices.DeleteFunc(list, func(v T) bool {
		k := name(&v)
		_, again := seen[k]
		seen[k] = struct{}{}
		return again
	})
}

// topicName identifies a topic in a Metadata request.
type topicName struct {
	name string
	null bool
	id   kafka.UUID
}

func topicNameOf(t *kmsg.MetadataRequestTopic) topicName {
	if t.Topic == nil {
		return topicName{null: true, id: t.TopicID}
	}
	return topicName{name: *t.Topic, id: t.TopicID}
}

// resourceName identifies a resource in a DescribeConfigs request.
type resourceName struct {
	kind kmsg.ConfigResourceType
	name string
}

func resourceNameOf(r *kmsg.DescribeConfigsRequestResource) resourceName {
	return resourceName{r.ResourceType, r.ResourceName}
}

// requestedOffsets is the set of committed offsets that an OffsetFetch request lists.
type requestedOffsets map[requestedOffset]struct{}

type requestedOffset struct {
	group, topic string
	id           kafka.UUID
	partition    int32 // -1 means all of the group's partitions
}

// seen adds o to the set and reports whether it was already present.
func (a requestedOffsets) seen(o requestedOffset) bool {
	_, again := a[o]
	a[o] = struct{}{}
	return again
}

// dedupeOffsets removes duplicates from an OffsetFetch request. It preserves the order of the
// topics.
func dedupeOffsets(r *kmsg.OffsetFetchRequest) {
	requested := requestedOffsets{}
	partitions := func(group, topic string, id kafka.UUID, list []int32) []int32 {
		return slices.DeleteFunc(list, func(p int32) bool { return requested.seen(requestedOffset{group, topic, id, p}) })
	}
	for i := range r.Topics {
		t := &r.Topics[i]
		t.Partitions = partitions(r.Group, t.Topic, kafka.UUID{}, t.Partitions)
	}
	r.Groups = slices.DeleteFunc(r.Groups, func(g kmsg.OffsetFetchRequestGroup) bool {
		return g.Topics == nil && requested.seen(requestedOffset{group: g.Group, partition: -1})
	})
	for i := range r.Groups {
		for j := range r.Groups[i].Topics {
			t := &r.Groups[i].Topics[j]
			t.Partitions = partitions(r.Groups[i].Group, t.Topic, t.TopicID, t.Partitions)
		}
	}
}
