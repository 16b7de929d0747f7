package group

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/internal/base/invariant"
)

// auditRejection requires that a client would find the error if the coordinator had rejected req. resp is the actual
// response, whose topics and groups the rejection must cover.
func (m *Machine) auditRejection(req kmsg.Request, resp kmsg.Response) {
	causes := [...]kafka.ErrorCode{kafka.ErrNotCoordinator, kafka.ErrCoordinatorLoadInProgress, kafka.ErrCoordinatorNotAvailable}
	cause := causes[m.audit.steps/auditEvery%len(causes)]
	code := int64(clientCode(req, cause))
	fields, _ := countErrors(reflect.ValueOf(resp), code)
	_, got := countErrors(reflect.ValueOf(m.Refuse(req, cause)), code)
	want := min(fields, 1)
	switch r := req.(type) {
	case *kmsg.OffsetCommitRequest, *kmsg.TxnOffsetCommitRequest, *kmsg.WriteTxnMarkersRequest, *kmsg.DeleteGroupsRequest, *kmsg.DescribeGroupsRequest:
		want = fields
	case *kmsg.OffsetFetchRequest:
		if r.Version >= 8 {
			want = len(r.Groups)
		} else if r.Version < 2 {
			want = fields
		}
	}
	invariant.Check(got == want, "the rejection of %T with %s has %d matching errors, want %d", req, cause.Name(), got, want)
}

// clientCode returns the error that a client gets for a cause. It differs where Java consumers treat the cause as fatal.
func clientCode(req kmsg.Request, cause kafka.ErrorCode) kafka.ErrorCode {
	switch key := kmsg.Key(req.Key()); {
	case key == kmsg.Heartbeat && cause == kafka.ErrCoordinatorLoadInProgress:
		return kafka.ErrNone
	case key == kmsg.SyncGroup && cause == kafka.ErrCoordinatorLoadInProgress:
		return kafka.ErrRebalanceInProgress
	case key == kmsg.OffsetFetch && cause == kafka.ErrCoordinatorNotAvailable:
		return kafka.ErrCoordinatorLoadInProgress
	}
	return cause
}

// countErrors returns the number of error fields in a response, and the number of those that have the given code.
func countErrors(v reflect.Value, code int64) (fields, matches int) {
	add := func(f, m int) { fields, matches = fields+f, matches+m }
	switch v.Kind() {
	case reflect.Pointer:
		return countErrors(v.Elem(), code)
	case reflect.Slice:
		for i := 0; v.Type().Elem().Kind() == reflect.Struct && i < v.Len(); i++ {
			add(countErrors(v.Index(i), code))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.Kind() != reflect.Int16 || v.Type().Field(i).Name != "ErrorCode" {
				add(countErrors(f, code))
			} else if fields++; f.Int() == code {
				matches++
			}
		}
	}
	return fields, matches
}
