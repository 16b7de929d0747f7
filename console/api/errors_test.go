package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/security/denial"
)

// slowResponse is like the unexported error of http.Transport.
type slowResponse struct{}

func (slowResponse) Error() string   { return "net/http: timeout awaiting response headers" }
func (slowResponse) Timeout() bool   { return true }
func (slowResponse) Temporary() bool { return true }

func TestErrorsHaveCauseAndRemedy(t *testing.T) {
	broker := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9}
	refused := &net.OpError{Op: "dial", Net: "tcp", Addr: broker, Err: syscall.ECONNREFUSED}
	shards := func(err error) error {
		first := kadm.ShardError{Err: err, Broker: kadm.BrokerDetail{NodeID: 2}}
		return &kadm.ShardErrors{Name: "ListOffsets", Errs: []kadm.ShardError{first}}
	}
	needs := []denial.Permission{{Operation: acl.Write, Resource: acl.Topic, Name: "orders"}}
	for _, c := range []struct {
		err  error
		want string
	}{
		{shards(refused), "broker 2: the connection to 127.0.0.1:9 failed (connection refused); check the Brokers"},
		{shards(fmt.Errorf("unable to dial: %w", refused)), "broker 2: the connection to 127.0.0.1:9 failed"},
		{shards(kerr.NotLeaderForPartition), "(NOT_LEADER_FOR_PARTITION); try again"},
		{fmt.Errorf("read: %w", io.EOF), "read: the connection was closed before the response was complete; check"},
		{shards(errors.New("the broker connection has died and")), "broker 2: the broker closed the connection; check"},
		{slowResponse{}, "the request timed out; check"},
		{context.DeadlineExceeded, "the request timed out; check"},
		{&url.Error{Op: "Get", URL: "http://registry", Err: refused}, "refused); check on the Services page"},
		{kerr.TopicAuthorizationFailed, "moldau acl add --allow ann --operation write --topic orders"},
		{&admin.Error{Code: kerr.TopicAlreadyExists, Message: "It exists."}, "(TOPIC_ALREADY_EXISTS); choose"},
		{kerr.PolicyViolation, "(POLICY_VIOLATION); check"},
	} {
		got := explain(c.err, "ann", needs)
		isRaw := strings.Contains(got, "shard") || strings.Contains(got, "dial tcp") || strings.Contains(got, "Get ")
		if isRaw || !strings.Contains(got, c.want) {
			t.Errorf("%v: got %q, want %q", c.err, got, c.want)
		}
	}
	var params struct {
		Count int32 `json:"count"`
	}
	got := invalidBody(json.Unmarshal([]byte(`{"count":1.5}`), &params))
	if got != "invalid value for count (number 1.5): enter a whole number of at most 2147483647" {
		t.Error(got)
	}
}
