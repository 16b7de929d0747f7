package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrRecreated means that the offsets of a search belong to an earlier topic with the same name.
var ErrRecreated = errors.New("the topic was deleted and created again: start the search again")

// Unread names the partitions that a search cannot read to their end for one cause.
type Unread struct {
	Partitions []int32 `json:"partitions"`
	Cause      string  `json:"cause"`
}

// UnreadError ends a search that must not omit a partition.
type UnreadError struct {
	partition int32
	cause     error
}

func (e UnreadError) Error() string {
	return fmt.Sprintf("cannot read partition %d: %s; try again later, or select a different partition",
		e.partition, causeOf(e.cause))
}

func (e UnreadError) Unwrap() error { return e.cause }

// concernsTopic reports whether an error applies to all partitions, and does not pass.
func concernsTopic(err error) bool {
	return errors.Is(err, ErrRecreated) || errors.Is(err, kerr.TopicAuthorizationFailed) ||
		errors.Is(err, kerr.SaslAuthenticationFailed)
}

// isDisconnect reports whether a broker has not responded.
func isDisconnect(err error) bool {
	_, ok := errors.AsType[net.Error](err)
	return ok || errors.Is(err, io.EOF) || kgo.IsRetryableBrokerErr(err)
}

// causeOf describes why a partition cannot be read.
func causeOf(err error) string {
	switch {
	case errors.Is(err, kerr.LeaderNotAvailable), errors.Is(err, kerr.NotLeaderForPartition):
		return "no leader is available"
	case errors.Is(err, kerr.OffsetOutOfRange):
		return "messages were deleted during the search"
	case errors.Is(err, kerr.KafkaStorageError):
		return "the leader cannot read its log directory or its object store"
	case errors.Is(err, context.DeadlineExceeded), isDisconnect(err):
		return "the broker does not respond"
	}
	code, ok := errors.AsType[*kerr.Error](err)
	if ok {
		return "the broker has rejected the request (" + code.Message + ")"
	}
	return err.Error()
}

// unreadPartitions returns the omitted partitions, grouped by their cause.
func (r *Reader) unreadPartitions() (all []Unread) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, partition := range slices.Sorted(maps.Keys(r.unread)) {
		i := slices.IndexFunc(all, func(u Unread) bool { return u.Cause == r.unread[partition] })
		if i < 0 {
			i, all = len(all), append(all, Unread{Cause: r.unread[partition]})
		}
		all[i].Partitions = append(all[i].Partitions, partition)
	}
	return all
}

func (r *Reader) isUnread(partition int32) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.unread[partition] != ""
}
