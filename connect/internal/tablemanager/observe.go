package tablemanager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/protocol/encryption"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/protocol/topictable"
)

// describeTopicsMax is the number of topics in one DescribeConfigs request.
const describeTopicsMax = 1000

// observe describes all topics that the manager may see, and those that have connectors.
func (m *Manager) observe(ctx context.Context) (c cluster, err error) {
	c = cluster{group: m.Herder.GroupID, topics: map[string]topic{}, stateTopics: []string{m.Herder.Configs.Topic}}
	if m.Catalog != nil {
		c.stateTopics = append(c.stateTopics, m.Catalog.Topic)
	}
	describable, err := m.listTopics(ctx, nil, c.topics)
	if err != nil {
		return c, err
	}
	// A topic that the list omits is either deleted or denied.
	unlisted := slices.DeleteFunc(m.Topics(), func(name string) bool {
		_, isListed := c.topics[name]
		return isListed
	})
	if len(unlisted) > 0 {
		if _, err := m.listTopics(ctx, unlisted, c.topics); err != nil {
			return c, err
		}
	}
	for batch := range slices.Chunk(describable, describeTopicsMax) {
		if err := m.readProperties(ctx, batch, c.topics); err != nil {
			return c, err
		}
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(c.topics)), topic.isEnabled) {
		c.plaintextBan, err = m.plaintextBan(ctx)
	}
	return c, err
}

// listTopics adds the named topics, or all topics, unless they are deleted. It returns the topics whose properties the
// manager may read. Repeated denials would fill the audit log.
func (m *Manager) listTopics(ctx context.Context, names []string, topics map[string]topic) ([]string, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.IncludeTopicAuthorizedOperations = true
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := request.RequestWith(ctx, m.Client)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	var describable []string
	for _, t := range response.Topics {
		if t.Topic == nil || t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			continue
		}
		topics[*t.Topic] = topic{id: t.TopicID}
		if t.ErrorCode == 0 && !t.IsInternal && t.AuthorizedOperations&(1<<acl.DescribeConfigs) != 0 {
			describable = append(describable, *t.Topic)
		}
	}
	return describable, nil
}

// readProperties leaves the properties of a topic unknown if the broker rejects that topic.
func (m *Manager) readProperties(ctx context.Context, names []string, topics map[string]topic) error {
	configs, err := admin.NewClient(m.Client, requestTimeout).TopicConfigs(ctx, names,
		topictable.EnableProperty, topictable.ModeProperty, topictable.CommitProperty, topictable.PartitionProperty,
		topictable.PlaintextProperty, "cleanup.policy", "retention.ms", "retention.bytes",
		schemaapi.KeyStrategyProperty, schemaapi.ValueStrategyProperty)
	if configs == nil {
		return fmt.Errorf("read the properties of the topics: %w", err)
	}
	for name, entries := range configs { //det:ok builds a map
		t := topic{id: topics[name].id, properties: map[string]string{}}
		for _, e := range entries {
			if e.Value != nil {
				t.properties[e.Name] = *e.Value
			}
		}
		topics[name] = t
	}
	return nil
}

func (m *Manager) plaintextBan(ctx context.Context) (string, error) {
	status, err := admin.NewClient(m.Client, requestTimeout).EncryptionStatus(ctx)
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		return "the cluster may be encrypted at rest: grant DescribeConfigs on the cluster to the tables' user", nil
	case err != nil:
		return "", fmt.Errorf("check whether the cluster is encrypted: %w", err)
	case status.State != encryption.Off:
		return "the cluster is encrypted at rest", nil
	}
	return "", nil
}
