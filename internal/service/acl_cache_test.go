package service

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/internal/base/budget"
)

// The service refreshes the cluster's ACLs periodically. It handles a list of ACLs, a cluster
// without an authorizer, and a missing permission to read ACLs.
func TestACLCache(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	asked, code, principal := 0, int16(0), "User:alice"
	cluster.ControlKey(int16(kmsg.DescribeACLs), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		asked++
		resp := req.ResponseKind().(*kmsg.DescribeACLsResponse)
		resp.ErrorCode = code
		rule := kmsg.NewDescribeACLsResponseResourceACL()
		rule.Principal, rule.Host, rule.Operation, rule.PermissionType = principal, "*", kmsg.ACLOperationRead, kmsg.ACLPermissionTypeAllow
		on := kmsg.NewDescribeACLsResponseResource()
		on.ResourceType, on.ResourceName, on.ACLs = kmsg.ACLResourceTypeTopic, "orders", append(on.ACLs, rule)
		resp.Resources = append(resp.Resources, on)
		return resp, nil, true
	})
	def := Definition{Name: "test"}
	settings, _, err := Load(&def, nil)
	if err != nil {
		t.Fatal(err)
	}
	clock := manual.New()
	h := &Host{
		Memory: budget.New(), Life: t.Context(), Clock: clock,
		Dial: new(net.Dialer).DialContext, Logger: slog.New(slog.DiscardHandler),
		Brokers: cluster.ListenAddrs(), Settings: settings, def: &def, clients: &clients{},
	}
	book, err := newACLCache(h)
	if err != nil {
		t.Fatal(err)
	}
	may := func(user string) bool {
		t.Helper()
		a, err := book.rules(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		return a.Allowed(acl.Caller{Principal: acl.User(user), Host: "10.0.0.1"}, acl.Read, acl.Topic, "orders")
	}
	if !may("alice") || may("bob") || asked != 1 {
		t.Errorf("the first ACLs do not apply after %d requests", asked)
	}
	principal = "User:bob"
	if clock.Advance(aclTTL); may("alice") || !may("bob") || asked != 2 {
		t.Errorf("the refreshed ACLs do not apply after %d requests", asked)
	}
	code = kerr.SecurityDisabled.Code
	if clock.Advance(aclTTL); !may("carol") {
		t.Error("an operation was denied although the cluster has no authorizer")
	}
	code = kerr.ClusterAuthorizationFailed.Code
	clock.Advance(aclTTL)
	if _, err := book.rules(context.Background()); err == nil || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("got %v, want an error about the missing permission to read ACLs", err)
	}
	client, _ := book.own()
	client.Close()
}
