package validation

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// retriedMax is the maximum number of retried batches that a topic remembers.
const retriedMax = 4096

// confluentValidator appears in Confluent's error, where applications look for it.
const confluentValidator = "io.confluent.kafka.schemaregistry.validator.RecordSchemaValidator"

var errSlow = errors.New("the lookup has not finished yet")

// Batch describes a produced batch.
type Batch struct {
	// Policy is nil if validation was disabled while earlier batches of the connection were waiting.
	Policy    *schemaapi.Policy
	Topic     string
	Partition kafka.TopicPartition
	// Acknowledged is false for acks=0. Timeout is that of the request.
	Acknowledged bool
	Timeout      time.Duration
}

// Check is the validation of one batch. One goroutine uses it at a time.
type Check struct {
	Batch
	findings
	// Client must be set unless the batch has passed its first inspection.
	Client schemaapi.Client

	s           *Service
	topic       *topic
	arrival     arrival
	fingerprint fingerprint
	bodyBytes   int   // of the decompressed records
	expired     bool  // the batch waits no longer
	failure     error // of the topic's lookups
	decidedMs   int64
}

// arrival is the time at which a batch arrived, and the number of lookups that had started by then.
type arrival struct {
	at      clock.Mono
	lookups uint64
}

// fingerprint recognizes the retry of a batch. If lookups take longer than a batch may wait, only a retry
// can receive the rejection. The checksum does not work, because librdkafka adds records to a retry.
type fingerprint struct {
	partition, sequence   int32
	producer, timestampMs int64
}

// Begin returns the Check for a batch that has just arrived.
func (s *Service) Begin(b Batch) *Check {
	return &Check{Batch: b, s: s, topic: s.topic(b.Partition.Topic, b.Topic), arrival: arrival{s.cfg.Clock.Mono(), s.started.Load()}}
}

// Enforces reports whether the batch can be rejected.
func (c *Check) Enforces() bool { return c.Policy != nil && c.Policy.Mode != schemaapi.Count }

// Passed reports whether all records are known to be valid.
func (c *Check) Passed() bool { return c.violations == 0 && len(c.wanted) == 0 && !c.unchecked }

// undecided reports whether the batch needs lookups.
func (c *Check) undecided() bool { return len(c.wanted) > 0 && len(c.rejections) == 0 }

// decide returns the error for the producer, or nil if the batch may be appended.
func (c *Check) decide() *batch.Error {
	c.decidedMs = c.s.cfg.Clock.Wall()
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	if c.undecided() && c.Enforces() {
		if _, known := c.topic.retried[c.fingerprint]; !known && c.Acknowledged && len(c.topic.retried) < retriedMax {
			c.topic.retried[c.fingerprint] = c.arrival
		}
		// All clients retry this error, and know that the batch was not written.
		message := fmt.Sprintf("schema validation cannot look up a schema: %v", cmp.Or(c.failure, errSlow))
		return &batch.Error{Code: kafka.ErrNotEnoughReplicas, Message: shorten(message)}
	}
	if c.unchecked && c.Policy.Mode == schemaapi.Reject && len(c.rejections) == 0 {
		return &batch.Error{Code: kafka.ErrNotEnoughReplicas, Message: "the broker has stopped before it checked all payloads"}
	}
	delete(c.topic.retried, c.fingerprint)
	if len(c.rejections) == 0 {
		return nil
	}
	message := fmt.Sprintf("%s (%s)", c.rejections[0].Message, confluentValidator)
	c.rejections[0].Message = message // Java shows only the errors of the records
	return &batch.Error{Code: kafka.ErrInvalidRecord, Message: message, Records: c.rejections}
}
