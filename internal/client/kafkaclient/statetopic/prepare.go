package statetopic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

const (
	// createAttemptsMax limits how often Prepare looks for a topic that another process has just created.
	createAttemptsMax = 100

	cleanupPolicy = "cleanup.policy"
	compact       = "compact"
)

// ErrCleanupPolicy reports that Prepare could not verify or set cleanup.policy=compact.
// The reader is usable, but retention may delete the state.
var ErrCleanupPolicy = errors.New("cannot ensure that the topic is compacted")

// Info describes a prepared topic.
type Info struct {
	ClusterID  string
	Partitions int32
}

// Prepare creates the topic if it does not exist. If it exists with another cleanup
// policy, Prepare changes the policy to compact, because Kafka's default policy
// deletes records after a week. With [Config.Reloading], or if the cluster remembers
// that the topic was deleted, it waits for the topic instead of creating it.
//
// Call Prepare before all other methods. It may be called again after an error.
// If the error is [ErrCleanupPolicy], the returned Info is valid.
func (r *Reader) Prepare(ctx context.Context) (Info, error) {
	for attempt := 1; ; attempt++ {
		describe := r.describe
		if r.cfg.Reloading {
			describe = r.awaitRestored
		}
		meta, topic, err := describe(ctx)
		if err != nil {
			return Info{}, err
		}
		info := Info{Partitions: cmp.Or(r.cfg.Partitions, 1)}
		if meta.ClusterID != nil {
			info.ClusterID = *meta.ClusterID
		}
		if topic.ErrorCode == 0 {
			info.Partitions = int32(len(topic.Partitions))
			if r.cfg.Partitions == 0 && info.Partitions != 1 {
				return Info{}, fmt.Errorf("topic %s has %d partitions: it must have exactly one", r.cfg.Topic, info.Partitions)
			}
			r.partitions, r.id = info.Partitions, topic.TopicID
			r.undeclared = r.declare(ctx)
			if err := r.ensureCompacted(ctx); err != nil {
				return info, fmt.Errorf("%w: %w", ErrCleanupPolicy, err)
			}
			return info, nil
		}
		_, r.undeclared = r.remembers(ctx)
		r.id, err = r.create(ctx, info.Partitions, len(meta.Brokers))
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			r.cfg.Reloading = true
			continue
		}
		if err == nil {
			r.client.ForceMetadataRefresh()
			if info.Partitions > 0 {
				r.partitions = info.Partitions
				return info, nil
			}
			err = kerr.TopicAlreadyExists
		}
		// Another process or the broker's default has set the partition count, so read it from the metadata.
		if !errors.Is(err, kerr.TopicAlreadyExists) || attempt == createAttemptsMax || !r.cfg.Clock.Sleep(retryBackoff, ctx.Done()) {
			return Info{}, fmt.Errorf("create topic %s: %w", r.cfg.Topic, err)
		}
	}
}

// describe requests the metadata of the topic, without creating the topic.
func (r *Reader) describe(ctx context.Context) (*kmsg.MetadataResponse, *kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &r.cfg.Topic}}
	resp, err := req.RequestWith(ctx, r.client)
	if err != nil {
		return nil, nil, err
	}
	if len(resp.Topics) != 1 {
		return nil, nil, fmt.Errorf("the metadata omits topic %s", r.cfg.Topic)
	}
	return resp, &resp.Topics[0], nil
}

func (r *Reader) create(ctx context.Context, partitions int32, brokers int) (id [16]byte, err error) {
	results, err := topicadmin.CreateAll(ctx, r.client, topicadmin.Options{}, []topicadmin.Spec{{
		Name: r.cfg.Topic, Partitions: partitions, Replicas: cmp.Or(r.cfg.Replicas, int16(min(brokers, r.cfg.ReplicasMax))),
		Configs: r.newConfigs(), Tuning: []string{"segment.bytes"}, State: true,
	}})
	if err != nil {
		return id, err
	}
	return results[0].ID, results[0].Err
}

// newConfigs returns the properties of a new topic.
func (r *Reader) newConfigs() map[string]string {
	configs := map[string]string{cleanupPolicy: compact}
	maps.Copy(configs, r.cfg.Configs)
	return configs
}

// ensureCompacted sets cleanup.policy=compact on the topic. It only logs a warning
// if the client is not authorized to read the topic's configuration.
func (r *Reader) ensureCompacted(ctx context.Context) error {
	topic := r.cfg.Topic
	configs, err := r.configs(ctx)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		r.cfg.Logger.Warn("not authorized to check that the topic is compacted; if it is not, retention will delete the stored state", "topic", topic, "error", err)
		return nil
	}
	policy, listed := configs[cleanupPolicy]
	if err != nil || !listed || policy == compact {
		return err
	}
	if mirrorapi.State(configs[mirrorapi.StateConfig]).ReadOnly() {
		r.cfg.Logger.Warn("the mirror topic is not compacted, so retention will delete the stored state; change its policy in the source", "topic", topic, cleanupPolicy, policy)
		return nil
	}
	altered, err := kadm.NewClient(r.client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: cleanupPolicy, Value: kmsg.StringPtr(compact)}}, topic)
	if err == nil {
		_, err = altered.On(topic, func(c *kadm.AlterConfigsResponse) error { return c.Err })
	}
	if err != nil {
		return fmt.Errorf("change %s of topic %s from %s to %s: %w", cleanupPolicy, topic, policy, compact, err)
	}
	r.cfg.Logger.Warn("changed the topic's cleanup policy to compact, because retention would have deleted the stored state", "topic", topic, cleanupPolicy, policy)
	return nil
}
