package statetopic

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Reloading reports whether the topic takes the place of an earlier one. It is valid after Prepare.
func (r *Reader) Reloading() bool { return r.cfg.Reloading }

// Load is CatchUp without a barrier, for a service that acts on its state. It fails while the topic is a
// read-only mirror topic, because the end of that topic can be any point in the history of the state.
func (r *Reader) Load(ctx context.Context) error {
	err := r.checkWritable(ctx)
	if next, _ := r.Position(0); next > 0 && errors.Is(err, kerr.UnknownTopicOrPartition) { // a new topic can also be unknown
		return errors.New(r.missingReason())
	}
	if err != nil {
		return err
	}
	return r.CatchUp(ctx, nil)
}

// MirrorSource returns the topic that the reader's topic follows. It is zero unless the topic is a mirror topic.
func (r *Reader) MirrorSource(ctx context.Context) (mirrorapi.Source, error) {
	configs, err := r.configs(ctx)
	return mirrorapi.ParseSource(configs[mirrorapi.SourceConfig]), err
}

// checkWritable fails if the topic is a read-only mirror topic. A client that may not read the topic's
// configuration cannot tell; Prepare warns of that missing permission.
func (r *Reader) checkWritable(ctx context.Context) error {
	configs, err := r.configs(ctx)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return err
	}
	if mirrorapi.State(configs[mirrorapi.StateConfig]).ReadOnly() {
		return fmt.Errorf("topic %s is a read-only mirror topic: the service continues when it is promoted", r.cfg.Topic)
	}
	return nil
}

// configs returns the configuration of the topic.
func (r *Reader) configs(ctx context.Context) (map[string]string, error) {
	described, err := kadm.NewClient(r.client).DescribeTopicConfigs(ctx, r.cfg.Topic)
	if err == nil {
		_, err = described.On(r.cfg.Topic, func(c *kadm.ResourceConfig) error { return c.Err })
	}
	if err != nil {
		return nil, fmt.Errorf("describe the configuration of topic %s: %w", r.cfg.Topic, err)
	}
	configs := map[string]string{}
	for _, c := range described[0].Configs {
		configs[c.Key] = c.MaybeValue()
	}
	return configs, nil
}

// awaitRestored is describe for a topic that was deleted or replaced. It waits until the topic is usable again.
func (r *Reader) awaitRestored(ctx context.Context) (*kmsg.MetadataResponse, *kmsg.MetadataResponseTopic, error) {
	reason := "waiting for topic " + r.cfg.Topic
	for range retry.Between(retryBackoff, missingBackoffMax).Attempts(r.cfg.Clock, ctx.Done()) {
		meta, topic, err := r.describe(ctx)
		if err == nil {
			err = r.checkRestored(ctx, topic)
		}
		if err == nil {
			r.client.ForceMetadataRefresh() // the consumer may have started without the topic
			return meta, topic, nil
		}
		if ctx.Err() != nil || err.Error() == reason {
			continue
		}
		reason = err.Error()
		r.cfg.Logger.Warn("cannot load the state yet", "topic", r.cfg.Topic, "error", err)
		if r.cfg.Health != nil {
			r.cfg.Health.Unready(reason)
		}
	}
	return nil, nil, fmt.Errorf("%s: %w", reason, ctx.Err())
}

func (r *Reader) checkRestored(ctx context.Context, topic *kmsg.MetadataResponseTopic) error {
	err := kerr.ErrorForCode(topic.ErrorCode)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return errors.New(r.missingReason())
	case err != nil:
		return fmt.Errorf("describe topic %s: %w", r.cfg.Topic, err)
	case r.cfg.ReadsMirror:
		return nil
	}
	return r.checkWritable(ctx)
}

func (r *Reader) missingReason() string {
	return "topic " + r.cfg.Topic + " was deleted: " + r.missingRemedy()
}

// missingRemedy tells the operator what to do about a deleted topic.
func (r *Reader) missingRemedy() string {
	create := "moldau topic create " + r.cfg.Topic
	if r.cfg.Partitions >= 0 {
		create += fmt.Sprint(" -p ", max(r.cfg.Partitions, 1))
	}
	configs := r.newConfigs()
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		create += " -c " + name + "=" + configs[name]
	}
	return fmt.Sprintf("restore it with 'moldau backup restore --topic %s', or from a standby cluster; to continue without its state, run '%s'", r.cfg.Topic, create)
}
