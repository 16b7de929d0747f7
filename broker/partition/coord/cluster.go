package coord

import (
	"iter"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// Cluster is the metadata that the group protocols with server-side assignment need. The Topics
// that a shard passes to a Machine also implements Cluster.
type Cluster interface {
	Topics
	// TopicNames returns the names of all topics in ascending order.
	TopicNames() iter.Seq[string]
	// Racks returns the sorted, distinct racks of a partition's replicas.
	Racks(name string, partition int32) []string
	// GroupSettings returns the effective configuration of a group. The result is immutable.
	GroupSettings(group string) *config.Group
	// Level returns the cluster level.
	Level() metaimage.Level
	// Feature returns the finalized level of a Kafka feature, or 0.
	Feature(name string) int16
}

// ClusterOf returns t as a Cluster. If t does not implement Cluster, the result has level
// metaimage.LevelNone and lists no topics, racks or features.
func ClusterOf(t Topics) Cluster {
	if c, ok := t.(Cluster); ok {
		return c
	}
	return topicsOnly{t}
}

type topicsOnly struct{ Topics }

func (topicsOnly) TopicNames() iter.Seq[string] { return func(func(string) bool) {} }
func (topicsOnly) Racks(string, int32) []string { return nil }
func (topicsOnly) Level() metaimage.Level       { return metaimage.LevelNone }
func (topicsOnly) Feature(string) int16         { return 0 }

func (topicsOnly) GroupSettings(string) *config.Group {
	return new(config.ResolveGroup(config.Layers{}))
}

// Caller is the sender of a request, with the ACLs that applied when the request arrived. The zero
// value may perform every operation.
type Caller struct {
	acl.Caller
	// Authorizer is immutable. It is nil if ACLs do not apply to the caller.
	Authorizer *acl.Authorizer
}

// May reports whether the caller may perform an operation on a resource.
func (c *Caller) May(op acl.Operation, t acl.ResourceType, name string) bool {
	return c.Authorizer == nil || c.Authorizer.Allowed(c.Caller, op, t, name)
}
