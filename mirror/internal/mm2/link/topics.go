package link

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/mirror/internal/mm2/config"
)

// Leader is the leader of a partition. ID is -1 if there is none.
type Leader struct{ ID, Epoch int32 }

// Topic is the metadata of a topic.
type Topic struct {
	Name    string
	ID      [16]byte
	Leaders []Leader // by partition
	Err     error
}

// IDText returns the topic ID as Kafka prints it, or "" if the cluster has no topic IDs.
func (t Topic) IDText() string {
	if t.ID == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(t.ID[:])
}

// Metadata describes a cluster.
type Metadata struct {
	ClusterID string
	Brokers   int
	Topics    []Topic // sorted by name
}

// Topic returns a topic. Its Err is set if the response does not have it.
func (m Metadata) Topic(name string) Topic {
	if i, ok := slices.BinarySearchFunc(m.Topics, name, func(t Topic, name string) int { return strings.Compare(t.Name, name) }); ok {
		return m.Topics[i]
	}
	return Topic{Name: name, Err: kerr.UnknownTopicOrPartition}
}

// Describe requests the metadata of the named topics, or of all topics if names is nil.
func (c *Client) Describe(ctx context.Context, names []string) (Metadata, error) {
	req := kmsg.NewPtrMetadataRequest()
	if names != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, len(names))
	}
	for i := range names {
		req.Topics[i].Topic = &names[i]
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return Metadata{}, fmt.Errorf("cannot reach cluster %s: %w", c.Alias, err)
	}
	out := Metadata{Brokers: len(resp.Brokers)}
	if resp.ClusterID != nil {
		out.ClusterID = *resp.ClusterID
	}
	for _, t := range resp.Topics {
		if t.Topic == nil {
			continue
		}
		topic := Topic{Name: *t.Topic, ID: t.TopicID, Err: kerr.ErrorForCode(t.ErrorCode), Leaders: slices.Repeat([]Leader{{-1, -1}}, len(t.Partitions))}
		for _, p := range t.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(topic.Leaders) {
				topic.Leaders[p.Partition] = Leader{p.Leader, p.LeaderEpoch}
			}
		}
		out.Topics = append(out.Topics, topic)
	}
	slices.SortFunc(out.Topics, func(a, b Topic) int { return strings.Compare(a.Name, b.Name) })
	c.mu.Lock()
	defer c.mu.Unlock()
	if names == nil { // forgets deleted topics
		clear(c.topics)
	}
	for _, t := range out.Topics {
		c.topics[t.Name] = t
	}
	return out, nil
}

func (c *Client) described(topic string) Topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.topics[topic]
}

// Leader returns the leader of a partition according to the latest call of Describe.
func (c *Client) Leader(topic string, partition int32) (Leader, bool) {
	if leaders := c.described(topic).Leaders; int(partition) < len(leaders) {
		return leaders[partition], leaders[partition].ID >= 0
	}
	return Leader{-1, -1}, false
}

// NewTopic describes a topic to create.
type NewTopic struct {
	Name       string
	Partitions int32
	Replicas   config.Replicas
	Configs    map[string]string
	Tuning     []string // see topicadmin.Spec
}

// Create creates topics in a cluster with the given number of brokers, and returns the errors by
// topic. An existing topic is not an error.
func (c *Client) Create(ctx context.Context, brokers int, topics []NewTopic) (map[string]error, error) {
	specs := make([]topicadmin.Spec, len(topics))
	for i, t := range topics {
		specs[i] = topicadmin.Spec{Name: t.Name, Partitions: t.Partitions, Replicas: t.Replicas.Count, Configs: t.Configs, Tuning: t.Tuning}
		if !t.Replicas.Given {
			specs[i].Replicas = int16(min(int(t.Replicas.Count), brokers))
		}
	}
	results, err := topicadmin.CreateAll(ctx, c.Client, topicadmin.Options{Timeout: time.Minute}, specs)
	if err != nil {
		return nil, fmt.Errorf("cannot create topics in cluster %s: %w", c.Alias, err)
	}
	failed := map[string]error{}
	for _, r := range results {
		if r.Err != nil && !errors.Is(r.Err, kerr.TopicAlreadyExists) {
			failed[r.Name] = fmt.Errorf("cannot create topic %s in cluster %s: %w", r.Name, c.Alias, r.Err)
		}
	}
	return failed, nil
}

// Compacted returns the description of an internal topic. Its small segments let the broker compact
// it early, which keeps the time to read it short.
func Compacted(name string, partitions int32, replicas config.Replicas) NewTopic {
	return NewTopic{name, partitions, replicas, map[string]string{"cleanup.policy": "compact", "segment.bytes": "4194304"}, []string{"segment.bytes"}}
}

// Ensure returns the metadata of a topic, and creates the topic if it does not exist.
func (c *Client) Ensure(ctx context.Context, t NewTopic) (Topic, error) {
	for attempt := 0; ; attempt++ {
		m, err := c.Describe(ctx, []string{t.Name})
		if err != nil {
			return Topic{}, err
		}
		found := m.Topic(t.Name)
		if found.Err == nil {
			return found, nil
		}
		if !kerr.IsRetriable(found.Err) || attempt == attemptsMax {
			return found, fmt.Errorf("cannot use topic %s in cluster %s: %w", t.Name, c.Alias, found.Err)
		}
		if attempt > 0 {
			c.Clock.Sleep(backoff, ctx.Done())
		} else if failed, err := c.Create(ctx, m.Brokers, []NewTopic{t}); err != nil || failed[t.Name] != nil {
			return found, errors.Join(err, failed[t.Name])
		}
	}
}
