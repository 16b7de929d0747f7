package adminclient

import (
	"cmp"
	"errors"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
)

// Error is an error code with the message that Kafka's Java client would report.
type Error struct {
	Code    *kerr.Error
	Message string
}

func (e *Error) Error() string { return e.Message }
func (e *Error) Unwrap() error { return e.Code }

// irregularErrors lists the errors whose Java class is not named after the code, or whose default
// message differs from the description in package kerr.
var irregularErrors = [...]struct {
	code           int16
	class, message string
}{
	{-1, "UnknownServer", ""},
	{2, "CorruptRecord", ""},
	{6, "NotLeaderOrFollower", ""},
	{7, "Timeout", ""},
	{10, "RecordTooLarge", ""},
	{13, "Network", ""},
	{17, "InvalidTopic", ""},
	{24, "", "The group id is invalid."},
	{29, "TopicAuthorization", "Topic authorization failed."},
	{30, "GroupAuthorization", "Group authorization failed."},
	{31, "ClusterAuthorization", ""},
	{36, "TopicExists", ""},
	{40, "InvalidConfiguration", ""},
	{47, "", "Producer attempted to produce with an old epoch."},
	{49, "InvalidPidMapping", ""},
	{50, "InvalidTxnTimeout", ""},
	{53, "TransactionalIdAuthorization", "Transactional Id authorization failed."},
	{56, "KafkaStorage", ""},
	{58, "SaslAuthentication", ""},
	{61, "DelegationTokenDisabled", ""},
	{64, "UnsupportedByAuthentication", ""},
	{65, "DelegationTokenAuthorization", ""},
	{68, "GroupNotEmpty", ""},
	{80, "", "The preferred leader was not available."},
	{83, "", "Eligible topic partition leaders are not available."},
	{84, "", "Leader election not needed for topic partition."},
}

func irregular(code int16) (class, message string) {
	for _, e := range irregularErrors {
		if e.code == code {
			return e.class, e.message
		}
	}
	return "", ""
}

// Class returns the name of the Java exception for the error code.
func (e *Error) Class() string {
	const prefix = "org.apache.kafka.common.errors."
	if e.Code == kerr.InvalidRegularExpression {
		return prefix + "InvalidRegularExpression"
	}
	class, _ := irregular(e.Code.Code)
	if class == "" {
		for word := range strings.SplitSeq(e.Code.Message, "_") {
			class += word[:1] + strings.ToLower(word[1:])
		}
	}
	return prefix + class + "Exception"
}

// CodeError returns an *Error for the error code and the optional message of a response, or nil if
// the code is 0.
func CodeError(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	typed := kerr.TypedErrorForCode(code)
	_, standard := irregular(code)
	return &Error{typed, cmp.Or(orEmpty(message), standard, typed.Description)}
}

// Is reports whether err has one of the error codes.
func Is(err error, codes ...*kerr.Error) bool {
	return slices.ContainsFunc(codes, func(code *kerr.Error) bool { return errors.Is(err, code) })
}

// convert returns an error of franz-go as an *Error if it has a code, and otherwise its root cause.
func convert(err error) error {
	var code *kerr.Error
	if errors.As(err, &code) && !errors.As(err, new(*Error)) {
		return &Error{code, strings.TrimPrefix(err.Error(), code.Error()+": ")}
	}
	return admin.Cause(err)
}

// FirstError returns the first error in a response, at any depth, or nil. It relies on package kmsg
// naming these fields ErrorCode and ErrorMessage in all responses.
func FirstError(resp kmsg.Response) error { return firstError(reflect.ValueOf(resp).Elem()) }

func firstError(v reflect.Value) error {
	if code := v.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
		var message *string
		if field := v.FieldByName("ErrorMessage"); field.IsValid() {
			message, _ = field.Interface().(*string)
		}
		return CodeError(int16(code.Int()), message)
	}
	for i := range v.NumField() {
		list := v.Field(i)
		if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
			continue
		}
		for j := range list.Len() {
			if err := firstError(list.Index(j)); err != nil {
				return err
			}
		}
	}
	return nil
}
