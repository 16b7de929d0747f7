package group

import (
	"fmt"
	"math"
	"time"

	"github.com/moldau/moldau/broker/coordinator/group/internal/classic"
	"github.com/moldau/moldau/broker/storage/batch"
)

// Config configures the group coordinator of one partition. The comments name the corresponding
// Kafka broker properties and their defaults.
type Config struct {
	// NodeID is the ID of the coordinator's broker, which forwards its requests to share coordinators.
	NodeID int32
	// SessionTimeoutMin and SessionTimeoutMax limit a member's session timeout:
	// group.min.session.timeout.ms (6 s), group.max.session.timeout.ms (30 min).
	SessionTimeoutMin, SessionTimeoutMax time.Duration
	// InitialRebalanceDelay is how long an empty group waits for more members after the first
	// member joins: group.initial.rebalance.delay.ms (3 s).
	InitialRebalanceDelay time.Duration
	// MaxSize is the maximum number of members in a group: group.max.size (2147483647).
	MaxSize int
	// OffsetMetadataMaxBytes is the maximum length of an offset's metadata:
	// offset.metadata.max.bytes (4096). As in Kafka, it counts UTF-16 code units.
	OffsetMetadataMaxBytes int
	// OffsetsRetention is how long offsets are kept after their group becomes inactive:
	// offsets.retention.minutes (7 days).
	OffsetsRetention time.Duration
	// OffsetsRetentionCheckInterval is the interval between checks for expired offsets:
	// offsets.retention.check.interval.ms (10 min).
	OffsetsRetentionCheckInterval time.Duration
	// Compression is the codec of the log's coord.Encoder. It affects whether a request's records
	// fit into a batch: offsets.topic.compression.codec (none).
	Compression batch.Codec
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		SessionTimeoutMin:             6 * time.Second,
		SessionTimeoutMax:             30 * time.Minute,
		InitialRebalanceDelay:         3 * time.Second,
		MaxSize:                       math.MaxInt32,
		OffsetMetadataMaxBytes:        4096,
		OffsetsRetention:              7 * 24 * time.Hour,
		OffsetsRetentionCheckInterval: 10 * time.Minute,
	}
}

func (c Config) classic() classic.Config {
	return classic.Config{
		SessionTimeoutMin: c.SessionTimeoutMin, SessionTimeoutMax: c.SessionTimeoutMax,
		InitialRebalanceDelay: c.InitialRebalanceDelay, MaxSize: c.MaxSize,
	}
}

// Validate returns an error if the configuration is invalid.
func (c Config) Validate() error {
	switch {
	case c.SessionTimeoutMin < 0 || c.SessionTimeoutMax < c.SessionTimeoutMin:
		return fmt.Errorf("invalid group session timeout range %v to %v: the minimum must be between 0 and the maximum", c.SessionTimeoutMin, c.SessionTimeoutMax)
	case c.InitialRebalanceDelay < 0:
		return fmt.Errorf("group initial rebalance delay %v is negative", c.InitialRebalanceDelay)
	case c.MaxSize < 1:
		return fmt.Errorf("group max size %d is below 1", c.MaxSize)
	case c.OffsetMetadataMaxBytes < 0:
		return fmt.Errorf("offset metadata max bytes %d is negative", c.OffsetMetadataMaxBytes)
	case c.OffsetsRetention <= 0 || c.OffsetsRetentionCheckInterval <= 0:
		return fmt.Errorf("offsets retention %v and its check interval %v must both be positive", c.OffsetsRetention, c.OffsetsRetentionCheckInterval)
	}
	return nil
}
