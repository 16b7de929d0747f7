package wire

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
)

// Confluent's error codes. The first three digits are the HTTP status. An error without a code of
// its own has the status as its code.
const (
	KafkaBadRequest       = 40002
	Unauthenticated       = 40101
	Unauthorized          = 40301
	NoTopic               = 40401
	NoPartition           = 40402
	NoInstance            = 40403
	KafkaUnknownTopic     = 40403
	WrongFormat           = 40601
	RegistryFailed        = 40801
	InstanceExists        = 40902
	IllegalState          = 40903
	NoKeySchema           = 42201
	NoValueSchema         = 42202
	ConversionFailed      = 42203
	InvalidConsumerConfig = 42204
	InvalidSchema         = 42205
	InvalidPayload        = 42206
	SerializationFailed   = 42207
	InvalidBatch          = 42208
	KafkaError            = 50002
	KafkaRetriable        = 50003
)

// messageBytesMax limits an error message, which can quote a caller's input.
const messageBytesMax = 2000

// Error is the body of an error response.
type Error struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// Errorf returns an *Error.
func Errorf(code int, format string, args ...any) error {
	message := fmt.Sprintf(format, args...)
	if len(message) > messageBytesMax {
		message = message[:messageBytesMax] + "…"
	}
	return &Error{code, message}
}

func (e *Error) Error() string { return e.Message }

// Status returns the HTTP status.
func (e *Error) Status() int {
	if e.Code >= 1000 {
		return e.Code / 100
	}
	return e.Code
}

// ErrorOf returns the response for an error. An error that is not an *Error comes from a Kafka client.
func ErrorOf(err error) *Error {
	err = admin.FirstFailure(err)
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
		err = shards.Errs[0].Err
	}
	if known, ok := errors.AsType[*Error](err); ok {
		return known
	}
	return &Error{codeOf(err), err.Error()}
}

func codeOf(err error) int {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return KafkaRetriable
	}
	switch code {
	case kerr.SaslAuthenticationFailed:
		return Unauthenticated
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed:
		return Unauthorized
	case kerr.UnknownTopicOrPartition:
		return KafkaUnknownTopic
	case kerr.ThrottlingQuotaExceeded:
		return http.StatusTooManyRequests
	case kerr.InvalidReplicationFactor, kerr.InvalidReplicaAssignment, kerr.InvalidPartitions, kerr.InvalidRequest, kerr.InvalidConfig,
		kerr.InvalidTopicException, kerr.TopicAlreadyExists, kerr.TopicDeletionDisabled, kerr.PolicyViolation, kerr.SecurityDisabled,
		kerr.UnsupportedVersion, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return KafkaBadRequest
	}
	if code.Retriable {
		return KafkaRetriable
	}
	return KafkaError
}

// Retriable reports whether a Kafka request can succeed if it is repeated with fresh metadata.
func Retriable(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code.Retriable
	}
	_, final := errors.AsType[*Error](err)
	return !final && !errors.Is(err, kgo.ErrClientClosed)
}
