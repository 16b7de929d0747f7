package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/security/denial"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
)

const checkBrokers = "check the Brokers page or run 'moldau doctor'"

func status(err error) int {
	var p httpError
	var code *kerr.Error
	switch {
	case errors.As(err, &p):
		return p.status
	case errors.Is(err, admin.ErrGroupNotEmpty), errors.Is(err, admin.ErrTenantACL), errors.As(err, new(conflict)):
		return http.StatusConflict
	case !errors.As(firstCause(err), &code):
		return service.StatusOf(err, http.StatusBadGateway)
	}
	switch code {
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed:
		return http.StatusForbidden
	case kerr.UnknownTopicOrPartition, kerr.GroupIDNotFound:
		return http.StatusNotFound
	case kerr.TopicAlreadyExists, kerr.NonEmptyGroup, kerr.ReassignmentInProgress:
		return http.StatusConflict
	}
	if code.Retriable {
		return http.StatusServiceUnavailable
	}
	return http.StatusBadRequest
}

// firstCause returns the first error of an operation on several resources or brokers, and other errors unchanged.
func firstCause(err error) error {
	err = admin.FirstFailure(err)
	shards, ok := errors.AsType[*kadm.ShardErrors](err)
	if ok && len(shards.Errs) > 0 {
		return shards.Errs[0].Err
	}
	return err
}

// errorText returns the message that users see for err, with a cause and a remedy.
func errorText(err error) string { return explain(err, "", nil) }

// explained is an error whose message is complete.
type explained struct {
	error
	text string
}

func (e explained) Error() string { return e.text }
func (e explained) Unwrap() error { return e.error }

// explain makes a denial name the caller and the permissions that the route requires. r is nil if the
// request addresses no cluster.
func (r *request) explain(err error) error {
	if r == nil || err == nil {
		return err
	}
	user := callerName(r.Context())
	if user == anonymous || r.client == r.cluster.Client {
		user = ""
	}
	return explained{err, explain(err, user, r.needs())}
}

func explain(err error, user string, needs []denial.Permission) string {
	if err == nil {
		return ""
	}
	if errors.As(err, new(explained)) || errors.As(err, new(httpError)) {
		return redact.URLs(err.Error())
	}
	text, cause := err.Error(), firstCause(err)
	shards, ok := errors.AsType[*kadm.ShardErrors](admin.FirstFailure(err))
	if ok && len(shards.Errs) > 0 {
		text = strings.Replace(text, shards.Error(), brokerName(shards.Errs[0].Broker)+": "+cause.Error(), 1)
	}
	code, ok := errors.AsType[*kerr.Error](cause)
	if ok {
		return redact.URLs(explainCode(text, code, user, needs))
	}
	reason, raw := connectionFailure(cause)
	if raw != nil {
		text = strings.Replace(text, raw.Error(), reason, 1)
		text = strings.Replace(text, "unable to dial: ", "", 1)
		text += "; " + connectionRemedy(cause)
	}
	return redact.URLs(text)
}

func brokerName(b kadm.BrokerDetail) string {
	if b.NodeID < 0 {
		return "the cluster"
	}
	return fmt.Sprintf("broker %d", b.NodeID)
}

// explainCode rewrites a message that contains a Kafka error code. The name of the code stays, because users
// search for it.
func explainCode(text string, code *kerr.Error, user string, needs []denial.Permission) string {
	if status(code) == http.StatusForbidden {
		return "access denied: " + denial.ExplainCodes(text, user, needs)
	}
	text = denial.ExplainCodes(text, user, needs)
	isGeneric := strings.Contains(text, code.Error())
	before, after, found := strings.Cut(text, code.Message+": ")
	if found {
		text = before + strings.TrimSuffix(after, ".") + " (" + code.Message + ")"
	}
	remedy := codeRemedy(code, isGeneric)
	if remedy == "" {
		return text
	}
	return text + "; " + remedy
}

// codeRemedy returns the remedy for an error code. A broker's own message, which is not generic, usually has one.
func codeRemedy(code *kerr.Error, isGeneric bool) string {
	switch code {
	case kerr.UnknownTopicOrPartition:
		return ""
	case kerr.TopicAlreadyExists:
		return "choose another name"
	case kerr.UnknownTopicID, kerr.GroupIDNotFound:
		return "it may have been deleted, so reload the page"
	case kerr.NonEmptyGroup, kerr.GroupSubscribedToTopic, kerr.UnknownMemberID, kerr.RebalanceInProgress:
		return "stop the consumers of the group first"
	case kerr.ReassignmentInProgress:
		return "wait for the reassignment, or cancel it on the topic's page"
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return "send a smaller message, or increase the topic's max.message.bytes"
	case kerr.InvalidReplicationFactor:
		return "choose at most as many replicas as there are running brokers"
	case kerr.SecurityDisabled:
		return "set authorizer.class.name on the brokers to enable ACLs"
	case kerr.UnsupportedVersion:
		return "upgrade the brokers to use this feature"
	case kerr.ThrottlingQuotaExceeded:
		return "try again later, or increase the quota on the Security page"
	}
	switch {
	case code.Retriable:
		return "try again, and if the error remains, " + checkBrokers
	case isGeneric:
		return "check the entered values and the configuration of the resource; the broker's log may have details"
	}
	return ""
}

// connectionFailure returns a replacement for the part of err that a library has worded, and that part. The part is
// nil if no connection has failed.
func connectionFailure(err error) (reason string, raw error) {
	request, isHTTP := errors.AsType[*url.Error](err)
	op, isNetwork := errors.AsType[*net.OpError](err)
	closed, isClosed := errors.AsType[*kgo.ErrFirstReadEOF](err)
	switch {
	case errors.As(err, new(admin.ExplainedError)):
		return "", nil
	case isHTTP:
		reason, _ = connectionFailure(request.Err)
		if reason == "" {
			reason = request.Err.Error()
		}
		return reason, request
	case isClosed:
		return admin.Cause(closed).Error(), closed
	case isNetwork && op.Addr != nil:
		return fmt.Sprintf("the connection to %s failed (%v)", op.Addr, admin.Cause(op)), op
	case isNetwork:
		return fmt.Sprintf("the connection failed (%v)", admin.Cause(op)), op
	}
	slow, ok := errors.AsType[net.Error](err)
	if ok && slow.Timeout() {
		return "the request timed out", slow
	}
	timeouts := []error{context.DeadlineExceeded, admin.ErrTimeout, kgo.ErrRecordTimeout, kgo.ErrRecordRetries}
	for _, timeout := range timeouts {
		if errors.Is(err, timeout) {
			return "the request timed out", timeout
		}
	}
	for _, end := range []error{io.ErrUnexpectedEOF, io.EOF, context.Canceled, kgo.ErrClientClosed} {
		if errors.Is(err, end) {
			return "the connection was closed before the response was complete", end
		}
	}
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		if strings.HasPrefix(cause.Error(), "the broker connection has died") { // the library exports no value
			return "the broker closed the connection", cause
		}
	}
	return "", nil
}

func connectionRemedy(err error) string {
	if errors.As(err, new(*url.Error)) || errors.As(err, new(unreachable)) {
		return "check on the Services page that the service is running"
	}
	return checkBrokers
}

// unreachable is the failure of a request to another service.
type unreachable struct{ error }

func (u unreachable) Unwrap() error { return u.error }

// Unreachable returns the message for a request to a service that got no response.
func Unreachable(name fmt.Stringer, err error) string {
	if errors.As(err, new(outageError)) {
		return err.Error()
	}
	return errorText(unreachable{fmt.Errorf("cannot reach %s: %w", name, err)})
}

// invalidBody describes why the JSON of a request cannot be decoded.
func invalidBody(err error) string {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return "invalid request: " + strings.TrimPrefix(err.Error(), "json: ")
	}
	want := "an object"
	switch kind := wrong.Type.Kind(); {
	case kind >= reflect.Int && kind <= reflect.Int64:
		want = fmt.Sprintf("a whole number of at most %d", int64(1)<<(wrong.Type.Bits()-1)-1)
	case kind >= reflect.Uint && kind <= reflect.Float64:
		want = "a number in the valid range"
	case kind == reflect.String:
		want = "a string"
	case kind == reflect.Bool:
		want = "true or false"
	case kind == reflect.Slice:
		want = "a list"
	}
	if wrong.Field == "" {
		return "invalid request: the body must be " + want
	}
	return fmt.Sprintf("invalid value for %s (%s): enter %s", wrong.Field, wrong.Value, want)
}

// needs returns the permissions whose absence can explain a denial of the request.
func (r *request) needs() []denial.Permission {
	topic, group, cluster := acl.Describe, acl.Describe, acl.Describe
	method, path, _ := strings.Cut(r.Pattern, " ")
	last, reads := path[strings.LastIndex(path, "/")+1:], method == http.MethodGet
	switch {
	case reads && last == "settings":
		topic, group, cluster = acl.DescribeConfigs, acl.DescribeConfigs, acl.DescribeConfigs
	case reads && (last == "records" || last == "record" || last == "export"):
		topic = acl.Read
	case reads:
	case last == "settings", last == "quotas":
		topic, group, cluster = acl.AlterConfigs, acl.AlterConfigs, acl.AlterConfigs
	case last == "records", last == "import":
		topic = acl.Write
	case last == "topics":
		topic = acl.Create
	case last == "partitions":
		topic = acl.Alter
	case last == "offsets" && method == http.MethodPost:
		topic, group = acl.Read, acl.Read
	case last == "offsets":
		topic, group = acl.Read, acl.Delete
	case last == "{topic}", last == "empty", last == "group":
		topic, group = acl.Delete, acl.Delete
	case r.PathValue("topic") == "":
		cluster = acl.Alter
	default: // the route uses several topics or permissions, and a guess would advise a wrong grant
		return nil
	}
	needs := []denial.Permission{{Operation: cluster, Resource: acl.Cluster}}
	name := r.PathValue("topic")
	if last == "topics" {
		name = r.about
	}
	if name != "" {
		needs = append(needs, denial.Permission{Operation: topic, Resource: acl.Topic, Name: name})
	}
	if strings.HasPrefix(path, at+"/group") {
		needs = append(needs, denial.Permission{Operation: group, Resource: acl.Group, Name: r.URL.Query().Get("name")})
	}
	return needs
}
