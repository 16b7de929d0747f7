// Package ownership names the properties with which one tool tells the others that it owns a setting. See
// docs/adr/0087-one-owner-per-setting.md.
package ownership

import (
	"strings"

	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

const (
	// ReplicasProperty is the topic property that gives the controller the topic's replication factor. The
	// controller adds replicas up to its value, and rejects their removal.
	ReplicasProperty = "moldau.replication.factor.target"
	// MaintenanceProperty is the custom broker config that is set while a broker must receive no leaderships.
	MaintenanceProperty = "moldau.maintenance"
	// ThrottlePrefix starts a custom broker config that is set while replica moves own the broker's rates.
	ThrottlePrefix = "moldau.throttle.saved."
	// OperatorPrefix starts a custom cluster-wide config. The name of a property that the Kubernetes
	// operator owns follows. Names carry the information, because brokers hide the values of custom configs.
	OperatorPrefix = "moldau.operator.owns."
)

// OperatorObject returns the custom cluster-wide config that is set while the Kubernetes operator manages
// an object. kind is the kind of its resource, such as KafkaTopic.
func OperatorObject(kind, name string) string { return OperatorPrefix + kind + "/" + name }

// IsLocal reports whether a mirror, replica moves or the controller own a topic property in each cluster.
func IsLocal(name string) bool {
	return strings.HasPrefix(name, mirrorapi.ConfigPrefix) || strings.HasSuffix(name, ".replication.throttled.replicas") || name == ReplicasProperty
}
