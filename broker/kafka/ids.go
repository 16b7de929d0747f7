// Package kafka defines the basic types of the Kafka protocol that all broker packages share, such
// as ids and error codes.
package kafka

import (
	"encoding/base64"
	"fmt"

	"github.com/moldau/moldau/clock"
)

// UUID is Kafka's 128-bit id for topics, directories, incarnations and clusters. Its text form is
// unpadded base64url.
type UUID [16]byte

// The reserved values of Kafka's org.apache.kafka.common.Uuid.
var (
	ZeroUUID          = UUID{}
	MetadataTopicUUID = UUID{15: 1} // __cluster_metadata; also the "one" UUID
)

// Directory ids below 100 are reserved. Kafka numbers these two 1 and 2, so import and export
// translate them.
var (
	DirUnassigned = UUID{}
	DirLost       = UUID{15: 1}
)

// String returns the 22-character base64url form.
func (u UUID) String() string { return base64.RawURLEncoding.EncodeToString(u[:]) }

// IsZero reports whether u is the zero UUID.
func (u UUID) IsZero() bool { return u == UUID{} }

// ParseUUID parses the 22-character form.
func ParseUUID(s string) (UUID, error) {
	var u UUID
	b, err := base64.RawURLEncoding.DecodeString(s)
	if err != nil || len(b) != len(u) {
		return u, fmt.Errorf("%q is not a valid id: expected 22 characters of base64url", s)
	}
	copy(u[:], b)
	return u, nil
}

// NewUUID returns a random version 4 id. It avoids the reserved ids, and ids whose text starts with
// a dash, which command lines would treat as a flag.
func NewUUID(entropy clock.Entropy) UUID {
	for {
		var u UUID
		entropy.Read(u[:])
		u[6] = u[6]&0x0f | 0x40
		u[8] = u[8]&0x3f | 0x80
		if u.String()[0] != '-' {
			return u
		}
	}
}

// TopicPartition identifies a partition by topic id and index. A recreated topic with the same name
// has a different id.
type TopicPartition struct {
	Topic     UUID
	Partition int32
}

func (tp TopicPartition) String() string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }

// Well-known names.
const (
	MetadataTopicName = "__cluster_metadata"
	OffsetsTopicName  = "__consumer_offsets"

	TransactionsTopicName = "__transaction_state"

	// BrokerClientID is the client id of a broker's requests to a controller.
	BrokerClientID = "moldau-broker"
	// NodeClientID is the client id with which nodes authenticate to each other.
	NodeClientID = "moldau-node"
)

// The coordinator types of FindCoordinator.
const (
	CoordinatorGroup int8 = 0
	CoordinatorTxn   int8 = 1
	CoordinatorShare int8 = 2
)

// Durability defines what an acknowledgement guarantees on one replica. It is the topic property
// moldau.durability, and is fixed when the topic is created. Only the finalization of a switch from Kafka's
// controllers changes it, from os to sync.
type Durability uint8

const (
	// DurabilitySync means that acknowledged data is on stable storage.
	DurabilitySync Durability = iota
	// DurabilityOS means that acknowledged data is in the page cache, as in Apache Kafka.
	DurabilityOS
)

// IsAlwaysSynced reports whether an imported topic gets DurabilitySync instead of the node's durability.
func IsAlwaysSynced(topic string) bool {
	return topic == OffsetsTopicName || topic == TransactionsTopicName
}

func (d Durability) String() string {
	if d == DurabilityOS {
		return "os"
	}
	return "sync"
}
