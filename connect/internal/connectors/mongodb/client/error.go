package client

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/auth"
)

// Error codes of MongoDB. Network is the code of errors that did not come from a server.
const (
	Network              = -1
	BadValue             = 2
	Unauthorized         = 13
	AuthenticationFailed = 18
	PathNotViable        = 28
	InvalidOptions       = 72
	StreamFatal          = 280
	HistoryLost          = 286
	TooLarge             = 10334
	DuplicateKey         = 11000
)

// Error is the error of a command or of one write.
type Error struct {
	Code    int64
	Message string
	labeled bool // the server has marked the error as resumable or retryable
}

// convert returns an *Error for an error of the driver that comes from a server or from the network.
func convert(err error) error {
	if e, ok := errors.AsType[mongo.CommandError](err); ok && e.Code != 0 {
		labeled := slices.ContainsFunc(e.Labels, func(label string) bool {
			return label == "ResumableChangeStreamError" || strings.HasPrefix(label, "Retryable")
		})
		return &Error{Code: int64(e.Code), Message: e.Message, labeled: labeled}
	}
	if e, ok := errors.AsType[driver.Error](err); ok && e.Code != 0 { // from a handshake
		return &Error{Code: int64(e.Code), Message: e.Message}
	}
	if e, ok := errors.AsType[*auth.Error](err); ok && !errors.As(err, new(net.Error)) && !mongo.IsNetworkError(err) {
		return fmt.Errorf("cannot authenticate: %w", e)
	}
	if err == nil || errors.As(err, new(mongo.MarshalError)) {
		return err
	}
	return &Error{Code: Network, Message: "the connection to MongoDB failed: " + err.Error()}
}

func (e *Error) Error() string {
	if e.Code == Network {
		return e.Message
	}
	return fmt.Sprintf("MongoDB error %d: %s", e.Code, e.Message)
}

// Code returns the code of an Error, or 0.
func Code(err error) int64 {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return 0
}

// rejectedLogin is a failed authentication in Dial, which has used current credentials.
type rejectedLogin struct{ error }

func (e rejectedLogin) Unwrap() error { return e.error }

// Transient reports whether an operation may succeed on a new connection.
func Transient(err error) bool {
	e, ok := errors.AsType[*Error](err)
	if !ok || errors.As(err, new(rejectedLogin)) {
		return false
	}
	switch e.Code {
	case AuthenticationFailed: // the driver has opened another connection with keys that have expired
	case Network, 6, 7, 89, 9001: // unreachable hosts
	case 91, 189, 10107, 11600, 11601, 11602, 13435, 13436, 133, 134: // elections and shutdowns
	case 43, 136, 175, 237: // lost cursors
	case 24, 50, 64, 112, 262: // timeouts and write conflicts
	case 63, 150, 234, 13388: // changes of the sharding
	default:
		return e.labeled
	}
	return true
}

// SplitNamespace splits the full name of a collection.
func SplitNamespace(namespace string) (database, collection string) {
	database, collection, _ = strings.Cut(namespace, ".")
	return database, collection
}
