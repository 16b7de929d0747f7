package resource

import (
	"cmp"
	"math"
	"strings"
)

// topicNameMax is Kafka's limit for the length of a topic name.
const topicNameMax = 249

// TopicSpec is the spec of a KafkaTopic.
type TopicSpec struct {
	// TopicName is the name of the topic. The default is the name of the resource.
	TopicName string `json:"topicName,omitempty"`
	// Partitions and Replicas are optional. A new topic gets the cluster's default, and an existing topic keeps its value.
	Partitions *int32 `json:"partitions,omitempty"`
	Replicas   *int32 `json:"replicas,omitempty"`
	Config     Config `json:"config,omitempty"`
}

// Kind implements Spec.
func (*TopicSpec) Kind() string { return KindTopic }

func (s *TopicSpec) target(name string) string { return cmp.Or(s.TopicName, name) }

func (s *TopicSpec) check(c *checker) {
	name, path := c.r.Target(), "metadata.name"
	if s.TopicName != "" {
		path = "spec.topicName"
	}
	if !isPlainName(name) || len(name) > topicNameMax {
		c.failf(path, "invalid topic name %q: must consist of 1 to %d ASCII letters, digits, '.', '_' and '-'", name, topicNameMax)
	}
	c.within("spec.partitions", s.Partitions, 1, math.MaxInt32)
	c.within("spec.replicas", s.Replicas, 1, math.MaxInt16)
	s.Config.check(c, "spec.config", false)
	s.Config.removeUnits(c)
	if c.claim("topic " + name) {
		metric := "metric " + strings.ReplaceAll(name, ".", "_")
		if other := c.owners[metric]; other != nil {
			c.failf(path, "topic %s collides with %s: Kafka does not distinguish '.' from '_'", name, describe(other))
		}
		c.owners[metric] = c.r
	}
}
