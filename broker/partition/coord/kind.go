package coord

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
)

// Kind describes a type of coordinator and the internal topic that stores its state. It is the
// single source of this information for the shards that run the coordinators, the API that finds
// them and the controller that maintains their topic.
type Kind struct {
	// Topic is the name of the internal topic.
	Topic string
	// KeyType is the coordinator's key type in FindCoordinator requests.
	KeyType int8
	// Partitions and ReplicationFactor are used to create the topic. If ReplicationFactor is 0, the
	// cluster chooses a factor and raises it as brokers join.
	Partitions        int32
	ReplicationFactor int16
	// FactorSetting is the name of the property that sets ReplicationFactor.
	FactorSetting string
	// Configs holds the topic's configuration as name-value pairs.
	Configs [][2]string
	// Loses describes the data that would be lost if partitions were added to the topic.
	Loses string

	// LoadBytes is the read size during a load. A read is larger if a single batch exceeds this
	// size.
	LoadBytes int
	// CommitTimeout is how long a response waits for its records to be committed.
	CommitTimeout time.Duration
	// Codec compresses the batches that the coordinators write.
	Codec batch.Codec
	// Properties holds the node's static properties, from which Cluster.GroupSettings takes its
	// defaults.
	Properties config.Map
	// New creates the state machine of one partition.
	New func() Machine
	// Refuse returns the error response for a request that no state machine handles.
	Refuse func(req kmsg.Request, code kafka.ErrorCode) kmsg.Response
}

// Kinds lists the coordinator types that a node supports.
type Kinds []*Kind

// Of returns the Kind that stores its state in topic, or nil.
func (ks Kinds) Of(topic string) *Kind {
	i := slices.IndexFunc(ks, func(k *Kind) bool { return k.Topic == topic })
	if i < 0 {
		return nil
	}
	return ks[i]
}

// ByKeyType returns the Kind with the given FindCoordinator key type, or nil.
func (ks Kinds) ByKeyType(t int8) *Kind {
	i := slices.IndexFunc(ks, func(k *Kind) bool { return k.KeyType == t })
	if i < 0 {
		return nil
	}
	return ks[i]
}
