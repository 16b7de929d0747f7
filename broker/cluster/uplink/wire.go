package uplink

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
)

// codeError is an error code in a controller's response.
type codeError struct {
	what string
	code kafka.ErrorCode
}

func (e codeError) Error() string { return fmt.Sprintf("%s: %s", e.what, e.code) }

// Unwrap returns the code, for errors.Is.
func (e codeError) Unwrap() error { return e.code }

// wireError converts an error code to an error, or to nil for NONE.
func wireError(what string, code int16) error {
	if code == int16(kafka.ErrNone) {
		return nil
	}
	return codeError{what, kafka.ErrorCode(code)}
}

// errDuplicate means that a registration was rejected because another node with this id is sending
// heartbeats, or did so very recently.
var errDuplicate = errors.New("another node with this id is running or has just stopped, with other log directories or a copy of these")

// ErrCopy means that a registration was rejected permanently because another process runs with the
// same log directory ids. Log directories are locked, so one of the two processes has a copy.
var ErrCopy = errors.New("another node with this id runs on a copy of these log directories")

// registrationError converts the error code of a registration response to an error, or to nil.
func registrationError(what string, code int16) error {
	if kafka.ErrorCode(code) == kafka.ErrDuplicateBrokerRegistration {
		return errDuplicate
	}
	return wireError(what, code)
}

// notController reports whether a response, in whichever field its type uses, directs the request
// to another controller.
func notController(resp kmsg.Response) bool {
	code := int16(0)
	switch r := resp.(type) {
	case *kmsg.FetchResponse:
		return fetchElsewhere(r)
	case *kmsg.BrokerRegistrationResponse:
		code = r.ErrorCode
	case *kmsg.BrokerHeartbeatResponse:
		code = r.ErrorCode
	case *kmsg.AllocateProducerIDsResponse:
		code = r.ErrorCode
	case *kmsg.AlterPartitionResponse:
		code = r.ErrorCode
	case *kmsg.AssignReplicasToDirsResponse:
		code = r.ErrorCode
	case *kmsg.ElectLeadersResponse:
		code = r.ErrorCode
	case *kmsg.UpdateFeaturesResponse:
		code = r.ErrorCode
	case *kmsg.UnregisterBrokerResponse:
		code = r.ErrorCode
	case *kmsg.UnregisterControllerResponse:
		code = r.ErrorCode
	case *kmsg.ControllerRegistrationResponse:
		code = r.ErrorCode
	case *kmsg.AlterPartitionAssignmentsResponse:
		code = r.ErrorCode
	case *kmsg.ListPartitionReassignmentsResponse:
		code = r.ErrorCode
	case *kmsg.CreateTopicsResponse:
		code = firstCode(r.Topics, func(t kmsg.CreateTopicsResponseTopic) int16 { return t.ErrorCode })
	case *kmsg.DeleteTopicsResponse:
		code = firstCode(r.Topics, func(t kmsg.DeleteTopicsResponseTopic) int16 { return t.ErrorCode })
	case *kmsg.CreatePartitionsResponse:
		code = firstCode(r.Topics, func(t kmsg.CreatePartitionsResponseTopic) int16 { return t.ErrorCode })
	case *kmsg.AlterConfigsResponse:
		code = firstCode(r.Resources, func(t kmsg.AlterConfigsResponseResource) int16 { return t.ErrorCode })
	case *kmsg.IncrementalAlterConfigsResponse:
		code = firstCode(r.Resources, func(t kmsg.IncrementalAlterConfigsResponseResource) int16 { return t.ErrorCode })
	case *kmsg.AddRaftVoterResponse:
		code = r.ErrorCode
	case *kmsg.EnvelopeResponse:
		code = r.ErrorCode
	case *kmsg.CreateACLsResponse:
		code = firstCode(r.Results, func(t kmsg.CreateACLsResponseResult) int16 { return t.ErrorCode })
	case *kmsg.DeleteACLsResponse:
		code = firstCode(r.Results, func(t kmsg.DeleteACLsResponseResult) int16 { return t.ErrorCode })
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		code = firstCode(r.Results, func(t kmsg.AlterUserSCRAMCredentialsResponseResult) int16 { return t.ErrorCode })
	case *kmsg.AlterClientQuotasResponse:
		code = firstCode(r.Entries, func(t kmsg.AlterClientQuotasResponseEntry) int16 { return t.ErrorCode })
	case *kmsg.RemoveRaftVoterResponse:
		code = r.ErrorCode
	case *kmsg.DescribeQuorumResponse:
		return describeElsewhere(r)
	}
	return code == int16(kafka.ErrNotController)
}

func firstCode[T any](items []T, code func(T) int16) int16 {
	if len(items) == 0 {
		return 0
	}
	return code(items[0])
}

func describeElsewhere(r *kmsg.DescribeQuorumResponse) bool {
	if r.ErrorCode == int16(kafka.ErrNotController) {
		return true
	}
	return len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 &&
		r.Topics[0].Partitions[0].ErrorCode == int16(kafka.ErrNotLeaderOrFollower)
}

func fetchElsewhere(r *kmsg.FetchResponse) bool {
	if r.ErrorCode == int16(kafka.ErrNotController) {
		return true
	}
	return len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 &&
		r.Topics[0].Partitions[0].ErrorCode == int16(kafka.ErrNotLeaderOrFollower)
}
