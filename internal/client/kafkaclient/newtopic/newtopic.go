// Package newtopic supports producers whose topic may not exist yet.
package newtopic

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/waits"
)

// lookups is how often a topic is reported as unknown before Await asks whether the cluster creates
// topics. They take about two seconds, in which a broker normally learns about a new topic.
const lookups = 8

// Await lets the cluster create a missing topic, as Kafka's producer does, and returns the topic.
//
// A broker reports a topic as unknown both while it creates the topic and if it never will. Await
// waits until ctx ends only while the topic may still appear.
func Await(ctx context.Context, c clock.Clock, client *kgo.Client, name string) (topic *kmsg.MetadataResponseTopic, err error) {
	unknown := 0
	creation := creation{client: client, topic: name}
	policy := waits.Policy{Clock: c, Backoff: retry.Between(20*time.Millisecond, 500*time.Millisecond)}
	err = policy.Retry(ctx, func() error {
		topic, err = lookUp(ctx, client, name)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			unknown++
			if unknown >= lookups && !creation.pending(ctx) {
				return err
			}
		}
		if retriable(err) {
			return waits.For(waits.Metadata, err)
		}
		return err
	})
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

// creation finds out whether the cluster is creating a topic.
type creation struct {
	client   *kgo.Client
	topic    string
	setting  *string // auto.create.topics.enable, or nil before the first call
	absences int     // consecutive responses in which the controller did not have the topic
}

// pending reports whether the topic may still appear. A user who may not read the brokers' properties asks the
// controller with a dry run. One absence proves nothing, because the dry run can overtake the creation.
func (c *creation) pending(ctx context.Context) bool {
	if c.setting == nil {
		c.setting = new(BrokerSetting(ctx, c.client, "auto.create.topics.enable"))
	}
	if *c.setting != "" {
		return strings.EqualFold(*c.setting, "true")
	}
	results, err := kadm.NewClient(c.client).ValidateCreateTopics(ctx, -1, -1, nil, c.topic)
	err = cmp.Or(err, results.Error())
	switch {
	case err == nil:
		c.absences++
		return c.absences < 2
	case errors.Is(err, kerr.TopicAlreadyExists), errors.Is(err, kerr.RequestTimedOut), errors.Is(err, kerr.NotController), errors.Is(err, os.ErrDeadlineExceeded):
		c.absences = 0
		return true
	}
	return false // an automatic creation fails in the same way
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
