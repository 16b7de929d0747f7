// Package mirroring holds the cluster operations that the mirror service and the commands of a cutover
// share: requests for single partitions, raw batches, and the copying of topics, configurations and
// group offsets. A source may be any Kafka cluster. See docs/adr/0051-mirror-topics.md.
package mirroring

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

// Cluster is a connection to a source or a target.
type Cluster struct {
	Client *kgo.Client
	Clock  clock.Clock
	// Timeout limits the retries of one operation.
	Timeout time.Duration
}

// Catalog describes the topics of a cluster at one time.
type Catalog struct {
	ClusterID string
	Brokers   int
	// Topics is sorted by name.
	Topics []*Topic
}

// Topic returns the topic with a name, or nil. A nil Catalog has no topics.
func (c *Catalog) Topic(name string) *Topic {
	if c == nil {
		return nil
	}
	if i, found := slices.BinarySearchFunc(c.Topics, name, func(t *Topic, name string) int { return cmp.Compare(t.Name, name) }); found {
		return c.Topics[i]
	}
	return nil
}

// Topic describes a topic.
type Topic struct {
	Name string
	ID   [16]byte // zero before Kafka 2.8
	// Partitions is indexed by partition.
	Partitions []Ref
	Replicas   int
	Configs    map[string]Config
	// Err is the reason why the partitions or the configuration are unknown.
	Err error
}

// Config is the effective value of a topic's property.
type Config struct {
	Value    string
	Explicit bool // set on the topic itself
}

// State returns the topic's mirror state.
func (t *Topic) State() mirrorapi.State {
	return mirrorapi.State(t.Configs[mirrorapi.StateConfig].Value)
}

// Source returns the topic that t follows or has followed.
func (t *Topic) Source() mirrorapi.Source {
	return mirrorapi.ParseSource(t.Configs[mirrorapi.SourceConfig].Value)
}

// Compacted reports whether the topic's cleanup policy includes compaction.
func (t *Topic) Compacted() bool {
	return strings.Contains(t.Configs["cleanup.policy"].Value, "compact")
}

// IDText returns the topic's ID in the form that mirrorapi.Source uses.
func (t *Topic) IDText() string { return fmt.Sprintf("%x", t.ID) }

// Mismatch returns the reason why the mirror topic t cannot follow its namesake in source, or "".
func (t *Topic) Mismatch(source *Catalog) string {
	switch from, of := source.Topic(t.Name), t.Source(); {
	case source.ClusterID != of.ClusterID:
		return fmt.Sprintf("the source's cluster ID changed from %s to %s", of.ClusterID, source.ClusterID)
	case from == nil:
		return "the source topic was deleted, or the mirror may no longer describe it"
	case from.Err != nil:
		return ""
	case from.IDText() != of.TopicID && strings.Trim(of.TopicID, "0") != "": // a source that was upgraded has gained topic IDs
		return "the source topic was deleted and created again"
	case len(from.Partitions) < len(t.Partitions):
		return fmt.Sprintf("the source topic has %d partitions, but the mirror topic has %d", len(from.Partitions), len(t.Partitions))
	}
	return ""
}

// Describe returns the topics that match, except for internal topics. It describes the properties
// with the given names, or none if there are no names.
func (c *Cluster) Describe(ctx context.Context, match regex.Matcher, configs ...string) (*Catalog, error) {
	catalog, err := c.metadata(ctx, nil)
	if err != nil {
		return nil, err
	}
	catalog.Topics = slices.DeleteFunc(catalog.Topics, func(t *Topic) bool {
		return strings.HasPrefix(t.Name, "__") || t.Name == mirrorinfo.Topic
	})
	catalog.Topics, err = regex.Select(catalog.Topics, match, func(t *Topic) string { return t.Name })
	if err != nil {
		return nil, err
	}
	if len(configs) > 0 {
		err = c.DescribeConfigs(ctx, catalog.Topics, configs)
	}
	return catalog, err
}

// metadata returns the named topics, or all topics if names is nil.
func (c *Cluster) metadata(ctx context.Context, names []string) (*Catalog, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if err != nil {
		return nil, err
	}
	catalog := &Catalog{ClusterID: text(resp.ClusterID), Brokers: len(resp.Brokers)}
	for i := range resp.Topics {
		from := &resp.Topics[i]
		t := &Topic{Name: text(from.Topic), ID: from.TopicID, Partitions: make([]Ref, len(from.Partitions)), Err: kerr.ErrorForCode(from.ErrorCode)}
		for i := range t.Partitions {
			t.Partitions[i] = Ref{Topic: t.Name, ID: t.ID, Partition: int32(i), Leader: -1, Epoch: -1}
		}
		for _, p := range from.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(t.Partitions) {
				t.Partitions[p.Partition].Leader, t.Partitions[p.Partition].Epoch, t.Replicas = p.Leader, p.LeaderEpoch, len(p.Replicas)
			}
		}
		catalog.Topics = append(catalog.Topics, t)
	}
	slices.SortFunc(catalog.Topics, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	return catalog, nil
}

// resourcesMax is the maximum number of topics in one request about configurations.
const resourcesMax = 200

// DescribeConfigs sets the Configs of topics. It describes all properties if names is nil.
func (c *Cluster) DescribeConfigs(ctx context.Context, topics []*Topic, names []string) error {
	for chunk := range slices.Chunk(topics, resourcesMax) {
		req, byName := kmsg.NewPtrDescribeConfigsRequest(), map[string]*Topic{}
		for _, t := range chunk {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name, ConfigNames: names})
			byName[t.Name] = t
		}
		resp, err := req.RequestWith(ctx, c.Client)
		if err != nil {
			return err
		}
		for _, r := range resp.Resources {
			t := byName[r.ResourceName]
			if t == nil {
				continue
			}
			t.Configs, t.Err = map[string]Config{}, cmp.Or(t.Err, Error(r.ErrorCode, r.ErrorMessage))
			for _, entry := range r.Configs {
				if entry.Value != nil {
					t.Configs[entry.Name] = Config{*entry.Value, entry.Source == kmsg.ConfigSourceDynamicTopicConfig}
				}
			}
		}
	}
	return nil
}

// Admin returns an administrative client.
func (c *Cluster) Admin() *kadm.Client { return kadm.NewClient(c.Client) }

// Error returns the error for a response's code and message, or nil.
func Error(code int16, message *string) error {
	err := kerr.TypedErrorForCode(code)
	switch {
	case code == 0:
		return nil
	case text(message) == "":
		return err
	}
	return &responseError{err, *message}
}

type responseError struct {
	code    *kerr.Error
	message string
}

func (e *responseError) Error() string { return e.code.Message + ": " + e.message }
func (e *responseError) Unwrap() error { return e.code }

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
