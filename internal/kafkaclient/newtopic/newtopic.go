// Package newtopic supports producers whose topic may not exist yet.
package newtopic

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
)

// lookups is how often a topic is reported as unknown before Await asks whether the cluster creates
// topics. They take about two seconds, in which a broker normally learns about a new topic.
const lookups = 8

// Await lets the cluster create a missing topic, as Kafka's producer does, and returns the topic.
//
// A broker reports a topic as unknown both while it creates the topic and if it never will. Await
// waits until ctx ends only if the broker confirms that it creates topics.
func Await(ctx context.Context, c clock.Clock, client *kgo.Client, name string) (topic *kmsg.MetadataResponseTopic, err error) {
	unknown := 0
	for range retry.Between(20*time.Millisecond, 500*time.Millisecond).Attempts(c, ctx.Done()) {
		topic, err = lookUp(ctx, client, name)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			unknown++
			if unknown == lookups && !createsTopics(ctx, client) {
				break
			}
		} else if !retriable(err) {
			break
		}
	}
	return topic, err
}

func lookUp(ctx context.Context, client *kgo.Client, name string) (*kmsg.MetadataResponseTopic, error) {
	req := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, AllowAutoTopicCreation: true}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, kerr.UnknownTopicOrPartition
	}
	return &resp.Topics[0], kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func retriable(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	if ok {
		return code.Retriable
	}
	return err != nil && !errors.Is(err, kgo.ErrClientClosed)
}

func createsTopics(ctx context.Context, client *kgo.Client) bool {
	return strings.EqualFold(BrokerSetting(ctx, client, "auto.create.topics.enable"), "true")
}

// BrokerSetting returns the value of a property on one broker, or "" if the client cannot read it.
// The description of the whole cluster would lack the properties of the brokers' files.
func BrokerSetting(ctx context.Context, client *kgo.Client, name string) string {
	admin := kadm.NewClient(client)
	brokers, err := admin.ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return ""
	}
	described, _ := admin.DescribeBrokerConfigs(ctx, brokers[0].NodeID) // a failure returns no properties
	for _, resource := range described {
		for _, property := range resource.Configs {
			if property.Key == name {
				return property.MaybeValue()
			}
		}
	}
	return ""
}
