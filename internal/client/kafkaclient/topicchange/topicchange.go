// Package topicchange keeps long-lived franz-go clients correct while topics grow or are recreated.
//
// By default, a client notices new partitions only after five minutes, and sends keys to their old partitions
// until then. It never adopts the ID of a recreated topic: every read and write fails with UNKNOWN_TOPIC_ID
// until the topic is purged from the client.
//
//	Option    for a client that streams: it notices new partitions within seconds
//	Follow    for a consumer of listed partitions, which would never read a new one
//	Explain   for a client that stops when its topic is recreated
//	Producer  for a client that serves requests: each write uses the current topic
package topicchange

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/clock"
)

// MetadataAge is the time for which a client with Option can miss new partitions.
const MetadataAge = 5 * time.Second

// Option returns a client option that refreshes the metadata every MetadataAge.
func Option() kgo.Opt { return kgo.MetadataMaxAge(MetadataAge) }

// IsDeleted reports whether an error means that the topic which the client knows no longer exists.
func IsDeleted(err error) bool { return errors.Is(err, kerr.UnknownTopicID) }

// Explain adds the cause to an error for which IsDeleted is true. It returns other errors unchanged.
func Explain(err error) error {
	if !IsDeleted(err) {
		return err
	}
	return fmt.Errorf("the topic was deleted, and a new topic with its name requires a restart of this client: %w", err)
}

// followInterval is how often Follow looks at the client's metadata.
const followInterval = time.Second

// Follow makes a consumer read the partitions that a topic gains, from their start, until ctx is done. count is the
// number of partitions that it already reads. The client needs Option, because Follow sends no requests.
func Follow(ctx context.Context, on clock.Clock, client *kgo.Client, topic string, count int32) {
	for on.Sleep(followInterval, ctx.Done()) && client.Context().Err() == nil {
		added := map[int32]kgo.Offset{}
		for ; knows(client, topic, count); count++ {
			added[count] = kgo.NewOffset().AtStart()
		}
		if len(added) > 0 {
			client.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: added})
		}
	}
}

// knows reports whether the client's metadata has a partition with a leader.
func knows(client *kgo.Client, topic string, partition int32) bool {
	leader, _, _ := client.PartitionLeader(topic, partition)
	return leader >= 0
}
