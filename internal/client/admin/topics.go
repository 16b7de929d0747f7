package admin

import (
	"context"
	"encoding/base64"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
)

// Topic describes a topic. Only DescribeTopics sets Partitions and Configs.
type Topic struct {
	Topic             string            `json:"topic"`
	TopicID           string            `json:"topicId"`
	Internal          bool              `json:"internal"`
	NumPartitions     int               `json:"numPartitions"`
	ReplicationFactor int               `json:"replicationFactor"`
	Partitions        []Partition       `json:"partitions,omitempty"`
	Configs           map[string]string `json:"configs,omitempty"` // topic-level overrides only
	Size              *TopicSize        `json:"size,omitempty"`    // set by AddSizes
}

// Partition describes a partition of a topic.
type Partition struct {
	Partition       int32   `json:"partition"`
	Leader          int32   `json:"leader"` // negative if there is no leader
	LeaderEpoch     int32   `json:"leaderEpoch"`
	Replicas        []int32 `json:"replicas"`
	ISR             []int32 `json:"isr"`
	ELR             []int32 `json:"elr"`
	LastKnownELR    []int32 `json:"lastKnownElr"`
	OfflineReplicas []int32 `json:"offlineReplicas"`
	Error           string  `json:"error,omitempty"` // the name of a Kafka error code

	// AddContents sets these fields if their values are known.
	StartOffset *int64 `json:"startOffset,omitempty"`
	EndOffset   *int64 `json:"endOffset,omitempty"`
	LocalBytes  *int64 `json:"localBytes,omitempty"` // on the leader's disk
}

func newTopic(t kadm.TopicDetail, internal InternalTopics) Topic {
	topic := Topic{Topic: t.Topic, TopicID: encodeID(t.ID), Internal: t.IsInternal || internal.Has(t.Topic), NumPartitions: len(t.Partitions)}
	for _, p := range t.Partitions.Sorted() {
		topic.ReplicationFactor = max(topic.ReplicationFactor, len(p.Replicas))
	}
	return topic
}

func newPartition(p kadm.PartitionDetail, e eligibility) Partition {
	return Partition{
		Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch,
		Replicas: notNil(p.Replicas), ISR: notNil(p.ISR), OfflineReplicas: notNil(p.OfflineReplicas),
		ELR: notNil(e.elr), LastKnownELR: notNil(e.lastKnown), Error: codeName(p.Err),
	}
}

// encodeID formats a topic ID or a directory ID as Kafka does.
func encodeID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// codeName returns the name of the Kafka error code in err, or "".
func codeName(err error) string {
	var code *kerr.Error
	if errors.As(err, &code) {
		return code.Message
	}
	return ""
}

// ListTopics returns the topics sorted by name. If internal is true, it includes the topics of the
// brokers and the services.
func (c *Client) ListTopics(ctx context.Context, internal bool) ([]Topic, error) {
	details, err := c.adm.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, RequestError(err, "")
	}
	own, err := c.InternalTopics(ctx)
	if err != nil {
		return nil, err
	}
	topics := []Topic{}
	for _, t := range details.Sorted() {
		if topic := newTopic(t, own); internal || !topic.Internal {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// DescribeTopics returns the named topics with their partitions and configs,
// sorted by name. Configs and eligible leader replicas are omitted if the
// cluster does not return them. The error may be a *PartialError.
func (c *Client) DescribeTopics(ctx context.Context, names ...string) ([]Topic, error) {
	details, err := c.adm.ListTopics(ctx, names...)
	if err != nil {
		return nil, RequestError(err, "")
	}
	own, err := c.InternalTopics(ctx)
	if err != nil {
		return nil, err
	}
	configs := c.topicOverrides(ctx, names)
	eligible, _ := c.eligibleReplicas(ctx, names)
	var failed PartialError
	topics := []Topic{}
	for _, t := range details.Sorted() {
		if t.Err != nil {
			failed.Add("topic "+t.Topic, t.Err, "")
			continue
		}
		topic := newTopic(t, own)
		topic.Configs = configs[t.Topic]
		for _, p := range t.Partitions.Sorted() {
			topic.Partitions = append(topic.Partitions, newPartition(p, eligible[t.Topic][p.Partition]))
		}
		topics = append(topics, topic)
	}
	return topics, failed.Err()
}

// topicOverrides returns the topic-level configs by topic. It ignores errors.
func (c *Client) topicOverrides(ctx context.Context, names []string) map[string]map[string]string {
	out := map[string]map[string]string{}
	described, err := c.adm.DescribeTopicConfigs(ctx, names...)
	if err != nil {
		return out
	}
	for _, r := range described {
		for _, entry := range r.Configs {
			if entry.Source != kmsg.ConfigSourceDynamicTopicConfig {
				continue
			}
			if out[r.Name] == nil {
				out[r.Name] = map[string]string{}
			}
			out[r.Name][entry.Key] = entry.MaybeValue()
		}
	}
	return out
}

// AllPartitions is a partition number that stands for every partition of a
// topic in the partition sets passed to ElectLeaders and PlanReset.
const AllPartitions = -1

// TopicSpec describes the topics that CreateTopics creates.
type TopicSpec struct {
	Partitions        int32 // -1 for the cluster's default
	ReplicationFactor int16 // -1 for the cluster's default
	Configs           map[string]string
	IfNotExists       bool // skip existing topics instead of failing
}

// CreateTopics creates topics and returns the new topics, sorted by name. The
// error may be a *PartialError.
func (c *Client) CreateTopics(ctx context.Context, spec TopicSpec, names ...string) ([]Topic, error) {
	var specs []topicadmin.Spec
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		specs = append(specs, topicadmin.Spec{
			Name: name, Partitions: spec.Partitions, Replicas: spec.ReplicationFactor, Configs: spec.Configs,
		})
	}
	results, err := c.CreateEach(ctx, specs, false)
	if err != nil {
		return nil, changeError(err)
	}
	var failed PartialError
	created := []Topic{}
	for _, r := range results {
		switch {
		case r.Err == nil:
			created = append(created, Topic{
				Topic: r.Name, TopicID: encodeID(r.ID), NumPartitions: int(r.Partitions), ReplicationFactor: int(r.Replicas),
			})
		case !spec.IfNotExists || !errors.Is(r.Err, kerr.TopicAlreadyExists):
			failed.Add("create topic "+r.Name, r.Err, "")
		}
	}
	return created, failed.Err()
}

// CreateEach is topicadmin.CreateAll with the client's timeout for each batch.
func (c *Client) CreateEach(ctx context.Context, specs []topicadmin.Spec, validateOnly bool) ([]topicadmin.Result, error) {
	return topicadmin.CreateAll(ctx, c, topicadmin.Options{Timeout: c.timeout, ValidateOnly: validateOnly}, specs)
}

// GrowTopic raises the number of partitions of a topic to count.
func (c *Client) GrowTopic(ctx context.Context, name string, count int, validateOnly bool) error {
	return topicadmin.Grow(ctx, c, topicadmin.Options{Timeout: c.timeout, ValidateOnly: validateOnly}, name, count)
}

// DeleteTopics deletes topics and returns the sorted names of the deleted
// topics. If ifExists is true, a missing topic is not an error. The error may be
// a *PartialError.
func (c *Client) DeleteTopics(ctx context.Context, ifExists bool, names ...string) ([]string, error) {
	responses, err := c.adm.DeleteTopics(ctx, names...)
	if err != nil {
		return nil, changeError(err)
	}
	var failed PartialError
	deleted := []string{}
	for _, r := range responses.Sorted() {
		switch {
		case r.Err == nil:
			deleted = append(deleted, r.Topic)
		case !ifExists || !errors.Is(r.Err, kerr.UnknownTopicOrPartition):
			failed.Add("delete topic "+r.Topic, r.Err, r.ErrMessage)
		}
	}
	return deleted, failed.Err()
}

// TopicChange describes the changes that AlterTopics applies.
type TopicChange struct {
	Configs    []kadm.AlterConfig
	Partitions int  // the new partition count, or 0 to keep it
	DryRun     bool // the cluster only validates the changes
}

// AlterTopics changes configs and then adds partitions. It returns the topics
// for which both steps succeeded. The error may be a *PartialError.
func (c *Client) AlterTopics(ctx context.Context, change TopicChange, names ...string) ([]string, error) {
	var resources []ConfigResource
	for _, name := range names {
		resources = append(resources, TopicResource(name))
	}
	if err := c.CheckOwners(ctx, change.Configs, resources...); err != nil {
		return nil, err
	}
	var failed PartialError
	altered := []string{}
	for _, name := range names {
		var err error
		op := "alter topic "
		if len(change.Configs) > 0 {
			err = c.EditConfigs(ctx, TopicResource(name), change.Configs, change.DryRun)
		}
		if err == nil && change.Partitions > 0 {
			op = "add partitions to topic "
			err = c.GrowTopic(ctx, name, change.Partitions, change.DryRun)
		}
		switch {
		case err == nil:
			altered = append(altered, name)
		case codeName(err) == "":
			return nil, changeError(err)
		default:
			failed.Add(op+name, err, "")
		}
	}
	return altered, failed.Err()
}

// TopicResource returns the config resource of a topic.
func TopicResource(name string) ConfigResource {
	return ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: name}
}

// DeleteRecords deletes the records before the given offsets.
func (c *Client) DeleteRecords(ctx context.Context, before kadm.Offsets) error {
	if len(before) == 0 {
		return nil // an empty list of topics would mean all topics
	}
	results, err := c.adm.DeleteRecords(ctx, before)
	if err != nil {
		return changeError(err)
	}
	return RequestError(results.Error(), "")
}
