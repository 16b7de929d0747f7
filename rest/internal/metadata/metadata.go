package metadata

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The maximum ages of cached metadata.
const (
	Fresh  = time.Nanosecond
	Recent = 5 * time.Second
)

// nameBytesMax is the length of the longest topic name.
const nameBytesMax = 249

// Request returns a request for the named topics. Without names, it requests only the brokers.
func Request(names ...string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = make([]kmsg.MetadataRequestTopic, len(names))
	for i := range names {
		req.Topics[i].Topic = &names[i]
	}
	return req
}

// ValidName reports whether a name has the length of a topic name.
func ValidName(name string) bool { return name != "" && len(name) <= nameBytesMax }

// Topic returns a topic with its partitions in order.
func Topic(ctx context.Context, client *kgo.Client, name string, age time.Duration) (*kmsg.MetadataResponseTopic, error) {
	if !ValidName(name) {
		return nil, kerr.InvalidTopicException
	}
	return Only(client.RequestCachedMetadata(ctx, Request(name), age))
}

// Only returns the topic in the response to a request for one topic.
func Only(resp *kmsg.MetadataResponse, err error) (*kmsg.MetadataResponseTopic, error) {
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, kerr.UnknownTopicOrPartition
	}
	topic := &resp.Topics[0]
	SortPartitions(topic)
	return topic, kerr.ErrorForCode(topic.ErrorCode)
}

// Topics returns all topics that the caller may describe, in order.
func Topics(ctx context.Context, client *kgo.Client, withOperations bool) ([]kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.IncludeTopicAuthorizedOperations = withOperations
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	topics := slices.DeleteFunc(slices.Clone(resp.Topics), func(t kmsg.MetadataResponseTopic) bool { return t.Topic == nil })
	slices.SortFunc(topics, func(a, b kmsg.MetadataResponseTopic) int { return cmp.Compare(*a.Topic, *b.Topic) })
	for i := range topics {
		SortPartitions(&topics[i])
	}
	return topics, nil
}

// SortPartitions sorts the partitions of a topic by their number.
func SortPartitions(topic *kmsg.MetadataResponseTopic) {
	byNumber := func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) }
	if !slices.IsSortedFunc(topic.Partitions, byNumber) {
		topic.Partitions = slices.SortedFunc(slices.Values(topic.Partitions), byNumber)
	}
}

// Partition returns a partition of a topic, or nil.
func Partition(topic *kmsg.MetadataResponseTopic, number int32) *kmsg.MetadataResponseTopicPartition {
	if number < 0 || int(number) >= len(topic.Partitions) {
		return nil
	}
	return &topic.Partitions[number]
}
