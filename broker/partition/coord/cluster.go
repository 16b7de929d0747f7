package coord

import (
	"iter"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
)

// Cluster gives a Machine the metadata of one image.
type Cluster interface {
	// Name returns the name of the topic with the given ID.
	Name(id kafka.UUID) (string, bool)
	// ID returns the ID of the named topic.
	ID(name string) (kafka.UUID, bool)
	// Partitions returns the topic's partition count, or 0 if the topic does not exist.
	Partitions(name string) int
	// Keeps returns the partition of the named internal topic that stores the state for key, or -1
	// if the topic does not exist.
	Keeps(name, key string) int32
	// Leader returns the ID of the partition's leader, or -1 if there is no leader.
	Leader(name string, partition int32) int32
	// TopicNames returns the names of all topics in ascending order.
	TopicNames() iter.Seq[string]
	// Racks returns the sorted, distinct racks of a partition's replicas.
	Racks(name string, partition int32) []string
	// GroupSettings returns the effective configuration of a group. The result is immutable.
	GroupSettings(group string) *config.Group
	// Feature returns the finalized level of a Kafka feature, or 0.
	Feature(name string) int16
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
