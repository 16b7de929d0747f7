package txn

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/moldau/moldau/broker/storage/batch"
)

// Config configures a Machine.
type Config struct {
	// TimeoutMax is the longest transaction timeout that a producer may request
	// (transaction.max.timeout.ms).
	TimeoutMax time.Duration
	// IDExpiration is how long an unused transactional ID is kept (transactional.id.expiration.ms).
	// ExpirationCheck is the interval between checks for expired IDs.
	IDExpiration, ExpirationCheck time.Duration
	// EpochLast is the highest epoch that a producer can get. One more epoch is reserved for
	// fencing. The value must be the same on every node. Only simulations lower it, so that epochs
	// run out.
	EpochLast int16
	// FencedBelow is 0 unless the cluster was restored from a backup. Producers with lower IDs wrote
	// to the source cluster, where their transactions may have records that the backup is missing.
	// The coordinator aborts their open transactions and rejects their requests.
	FencedBelow int64
	// Compression is the codec for the coordinator's batches.
	Compression batch.Codec
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{TimeoutMax: 15 * time.Minute, IDExpiration: 7 * 24 * time.Hour, ExpirationCheck: time.Hour, EpochLast: math.MaxInt16 - 1}
}

// Validate returns an error if the configuration is invalid.
func (c *Config) Validate() error {
	if c.TimeoutMax <= 0 || c.IDExpiration <= 0 || c.ExpirationCheck <= 0 {
		return errors.New("TimeoutMax, IDExpiration and ExpirationCheck must be positive")
	}
	if c.EpochLast <= 0 || c.EpochLast == math.MaxInt16 {
		return fmt.Errorf("invalid EpochLast %d: must be between 1 and %d", c.EpochLast, math.MaxInt16-1)
	}
	return nil
}

const (
	// holdTimeout is how long a request waits for a transaction to complete.
	holdTimeout = time.Second
	// heldMax is the maximum number of requests that wait for one transaction.
	heldMax = 16
	// resendAfter is the initial backoff before an unconfirmed marker is sent again.
	resendAfter = 20 * time.Millisecond
	// resendAfterMax is the maximum backoff. The backoff doubles with each retry.
	resendAfterMax = time.Second
	// wakesPerTickMax is the maximum number of transactions that one Tick processes.
	wakesPerTickMax = 1000
	// partitionsMax is the maximum number of partitions in a transaction.
	partitionsMax = 100_000
)
