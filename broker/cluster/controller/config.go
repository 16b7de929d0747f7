package controller

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/simhook/guard"
)

// Config configures a Machine. Fields are required unless noted otherwise.
type Config struct {
	NodeID    int32
	ClusterID string
	// Configs validates and resolves topic and broker settings.
	Configs ConfigValidator
	// Entropy generates topic ids.
	Entropy clock.Entropy
	// Seed seeds replica placement. It may be 0.
	Seed uint64

	// SessionTimeout is how long a broker's session lasts without a heartbeat.
	SessionTimeout time.Duration
	// Adapts lets the sessions of distant brokers last longer, and damps brokers that keep failing. Models that judge
	// one decision at a time leave it unset.
	Adapts bool
	// HeartbeatInterval is the interval between broker heartbeats. A Tick that is late by more than
	// this restarts all sessions.
	HeartbeatInterval time.Duration
	// DisconnectGrace is how long a broker's session lasts after its connection breaks.
	DisconnectGrace time.Duration
	// DirectoriesKeepID is how long a broker id stays reserved for the broker's log directories
	// after its last heartbeat. With 0 it is reserved only until the session expires.
	DirectoriesKeepID time.Duration
	// RebalanceInterval is the interval between automatic preferred leader elections
	// (auto.leader.rebalance.enable). Zero disables them.
	RebalanceInterval time.Duration

	// DefaultPartitions is num.partitions.
	DefaultPartitions int32
	// DefaultReplicationFactor is default.replication.factor; 0 means
	// min(3, registered brokers).
	DefaultReplicationFactor int16
	// RaisedTopics lists the topics whose replication factor grows as brokers join, up to the
	// default for a new topic. These are the internal topics without a configured replication
	// factor.
	RaisedTopics []string
	// FixedTopics lists the topics whose partition count cannot change, because the count
	// determines where their records are stored. The value is the explanation for the error
	// message.
	FixedTopics map[string]string
	// DeleteTopics is delete.topic.enable.
	DeleteTopics bool

	// Tokens configures delegation tokens. The zero value disables them.
	Tokens TokenConfig

	// Bootstrap lists the features finalized in a new cluster, including metadata.version.
	// Supported limits the levels that UpdateFeatures may set.
	Bootstrap []FeatureLevel
	Supported []FeatureRange
	// FirstLevel is the level of a new cluster. Zero means the newest level. Only tests lower it.
	FirstLevel int16
	// AbsentNodes is moldau.upgrade.absent.nodes.
	AbsentNodes []int32
	// Restored, if not empty, holds the records of a backup. They replace Bootstrap.
	Restored []metarecord.Record

	// Out is the set of safety rules that the explorer disables. It is empty in a binary built
	// without the explorer's tag.
	Out guard.Set
}

// FeatureLevel is a feature and its level.
type FeatureLevel struct {
	Name  string
	Level int16
}

// FeatureRange is the range of levels of a feature that this binary supports.
type FeatureRange = kafka.FeatureRange

// metadataVersionMax is 4.4-IV2, the newest metadata.version of Kafka 4.4.
const metadataVersionMax = 33

// BootstrapFeatures returns the feature levels of a new cluster. A feature at level 0 has no
// record.
func BootstrapFeatures() []FeatureLevel {
	return append([]FeatureLevel{{metaimage.FeatureMetadataVersion, metadataVersionMax}, {metaimage.FeatureELR, 1}}, protocolFeatures()...)
}

// SupportedFeatures returns the feature levels that this binary supports.
func SupportedFeatures() []FeatureRange {
	ranges := []FeatureRange{{Name: metaimage.FeatureMetadataVersion, Min: 30, Max: metadataVersionMax}, {Name: metaimage.FeatureELR, Min: 1, Max: 1}}
	for _, f := range protocolFeatures() {
		ranges = append(ranges, FeatureRange{Name: f.Name, Max: f.Level})
	}
	return ranges
}

// protocolFeatures returns the features that select client protocols, at their highest levels. A
// cluster finalizes these levels when it reaches metaimage.LevelEntries. An operator can
// then set any level from 0 to the highest.
func protocolFeatures() []FeatureLevel {
	return []FeatureLevel{
		{metaimage.FeatureGroupVersion, 1}, {metaimage.FeatureShareVersion, 2},
		{metaimage.FeatureStreamsVersion, 1}, {metaimage.FeatureTransactionVersion, 2},
	}
}

// Validate returns an error for the first field that is missing or out of range.
func (c *Config) Validate() error {
	switch {
	case c.ClusterID == "":
		return errors.New("controller config: no cluster id")
	case c.Configs == nil || c.Entropy == nil:
		return errors.New("controller config: Configs and Entropy are required")
	case c.SessionTimeout <= 0 || c.HeartbeatInterval <= 0 || c.DisconnectGrace < 0 || c.DirectoriesKeepID < 0:
		return errors.New("controller config: timeouts and intervals must be positive")
	case c.DefaultPartitions < 1 || c.DefaultReplicationFactor < 0:
		return fmt.Errorf("controller config: %d partitions, replication factor %d", c.DefaultPartitions, c.DefaultReplicationFactor)
	case len(c.Bootstrap) == 0 || len(c.Supported) == 0:
		return errors.New("controller config: no features")
	}
	return nil
}

// Settings is one layer of settings, looked up by name.
type Settings interface {
	Get(name string) (value string, ok bool)
}

// TopicSettings holds the dynamic layers of a topic's configuration: the topic's explicit settings,
// the values that the controller derived, and the cluster-wide broker defaults. A broker default
// overrides a derived value unless the setting is fixed at creation. The validator adds the static
// layers.
type TopicSettings struct {
	Topic         Settings
	Derived       Settings
	DefaultBroker Settings
}

// BrokerSettings holds the dynamic layers of a broker's configuration: its own settings and the
// cluster-wide defaults. The validator adds the static layers.
type BrokerSettings struct {
	Broker        Settings
	DefaultBroker Settings
}

// TopicPolicy holds the topic settings that the state machine itself uses.
type TopicPolicy struct {
	// Tiered is remote.storage.enable, DeleteOnDisable is remote.log.delete.on.disable, and Compact
	// reports whether cleanup.policy includes compact.
	Tiered, DeleteOnDisable, Compact bool
	// MinInsync is min.insync.replicas, or 0 if no layer sets it.
	MinInsync int
	// Unclean is unclean.leader.election.enable.
	Unclean    bool
	Durability kafka.Durability
}

// Setting is a name and its value.
type Setting struct{ Name, Value string }

// DescribedSetting is one setting in a CreateTopics response.
type DescribedSetting struct {
	Name      string
	Value     *string // nil if unset or sensitive
	ReadOnly  bool
	Source    int8 // kmsg.ConfigSource
	Sensitive bool
}

// ConfigValidator is the controller's interface to the configuration definitions. It is stateless,
// and all its methods are pure. An error is returned to the client as INVALID_CONFIG with the
// error's text, unless it is a *ConfigError with its own code.
type ConfigValidator interface {
	// ValidateTopic checks one setting of a topic.
	ValidateTopic(name, value string) error
	// ValidateTopicChange returns an error if the setting cannot be changed on an existing topic.
	ValidateTopicChange(name string) error
	// ValidateTopicSet checks that a topic's settings are consistent.
	ValidateTopicSet(s TopicSettings) error
	// ValidateBroker checks a dynamic setting of one broker or of all brokers.
	ValidateBroker(name, value string, all bool) error
	// ValidateBrokerSet checks that a broker can run with its dynamic settings after a change.
	ValidateBrokerSet(before, after BrokerSettings) error
	// ValidateBrokerChange returns an error if the setting cannot be changed while brokers run.
	ValidateBrokerChange(name string, all bool) error
	// ValidateGroup checks one setting of a group.
	ValidateGroup(name, value string) error
	// ValidateGroupSet checks that a group's settings are consistent and within the brokers' limits.
	ValidateGroupSet(group, defaultBroker Settings) error
	// Merge returns the value after SET, APPEND or SUBTRACT. current is nil if this layer does not
	// set the value.
	Merge(typ metaimage.ResourceType, name string, current *string, op kmsg.IncrementalAlterConfigOp, operand string) (string, error)
	// CreationSettings returns the settings that are fixed when a topic is created, whichever layer
	// they come from, and the defaults that apply only to new topics. They are written with the topic.
	CreationSettings(s TopicSettings) []Setting
	// TopicPolicy resolves the settings that the state machine uses.
	TopicPolicy(s TopicSettings) TopicPolicy
	// DescribeTopic returns the complete effective configuration, sorted by name.
	DescribeTopic(s TopicSettings) []DescribedSetting
}

// ConfigError is a validation error with a code other than INVALID_CONFIG.
type ConfigError struct {
	Code    kafka.ErrorCode
	Message string
}

func (e *ConfigError) Error() string { return e.Message }
