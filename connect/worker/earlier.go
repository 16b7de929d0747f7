package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
)

// earlierRecords implements sdk.Task.EarlierRecords. A reset of the offsets changes none of its evidence.
func (s *sourceRun) earlierRecords(ctx context.Context, topic string) (sdk.Writer, error) {
	chain, _ := transform.Compile(s.plan.raw) // already validated with the plan
	probe := sdk.Record{Topic: topic, Truncate: &sdk.Truncate{Unwrapped: true}}
	_, _ = chain.Apply(&probe) // a transform that needs a row leaves the topic as it is
	topic = probe.Topic
	written := s.topics[topic] // the records of this task may still be in flight
	if !written {
		err := s.attempt(ctx, retryTimeout, func() (err error) {
			written, err = s.hasHadRecords(ctx, topic)
			return err
		})
		if err != nil || !written {
			return sdk.NoWriter, err
		}
	}
	own, shared := s.topics[topic] || s.hasUsed(s.id.Connector, topic), s.hasOtherSource(topic)
	switch {
	case own && !shared:
		return sdk.OwnWriter, nil
	case shared && !own && s.UsedTopics != nil:
		return sdk.NoWriter, nil
	}
	return sdk.UnknownWriter, nil
}

// hasHadRecords also counts the records that retention has deleted, because copies still have their rows.
func (s *sourceRun) hasHadRecords(ctx context.Context, topic string) (found bool, err error) {
	ends, err := kadm.NewClient(s.client).ListEndOffsets(ctx, topic)
	err = cmp.Or(err, ends.Error())
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition) && len(ends[topic]) <= 1:
		return false, nil
	case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.InvalidTopicException):
		return false, nil // the first record reports that, and an empty table has none
	case err != nil:
		return false, sdk.Retriable(fmt.Errorf("list the offsets of %s before a snapshot: %w", topic, err))
	}
	ends.Each(func(o kadm.ListedOffset) { found = found || o.Offset > 0 })
	return found, nil
}

// unroutedTopics implements sdk.Task.UsedTopics.
func (s *sourceRun) unroutedTopics() []string {
	routes := func(name string) bool { return mayRoute(s.plan.raw, name) }
	if s.UsedTopics == nil || slices.ContainsFunc(s.plan.Common.List("transforms"), routes) {
		return nil
	}
	return s.UsedTopics(s.id.Connector)
}

// mayRoute reports whether a transform may change the topic of a record.
func mayRoute(config map[string]string, transform string) bool {
	prefix := "transforms." + transform
	return !strings.Contains(config[prefix+".type"], "ExtractNew") || config[prefix+".route.by.field"] != ""
}

func (s *sourceRun) hasUsed(connector, topic string) bool {
	return s.UsedTopics != nil && slices.Contains(s.UsedTopics(connector), topic)
}

// hasOtherSource reports whether another source connector has used a topic. A standalone worker does not store that,
// so it goes by the prefixes of the topics.
func (s *sourceRun) hasOtherSource(topic string) bool {
	for name, config := range s.configs() { //det:ok the result is a disjunction
		connector, _ := s.Connectors.Find(config["connector.class"])
		isOther := name != s.id.Connector && connector != nil && connector.Kind == sdk.Source
		prefix := config["topic.prefix"]
		mayUse := s.UsedTopics == nil && prefix != "" && strings.HasPrefix(topic, prefix+".")
		if isOther && (mayUse || s.hasUsed(name, topic)) {
			return true
		}
	}
	return false
}
