package api

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/request/access"
	"github.com/moldau/moldau/internal/protocol/permission"
)

// checkRule returns an error if a row of the table is incomplete.
func checkRule(r rule) error {
	list, known := permission.Required(kmsg.Key(r.key))
	switch {
	case !r.broker.served && !r.controller.served:
		return fmt.Errorf("no listener supports it")
	case r.broker.served != (r.serve != nil):
		return fmt.Errorf("it must have both broker versions and a handler, or neither")
	case !known:
		return fmt.Errorf("it has no row in internal/protocol/permission")
	case r.authorize == nil && len(list) > 0 && (len(list) > 1 || list[0].Resource != acl.Cluster):
		return fmt.Errorf("it has no authorization function")
	}
	return nil
}

// Every supported key has exactly one complete rule.
func TestEveryKeyHasARule(t *testing.T) {
	all := rules()
	for _, r := range all {
		if err := checkRule(r); err != nil {
			t.Errorf("%s (%d): %v", kmsg.NameForKey(r.key), r.key, err)
		}
	}
	if !slices.IsSortedFunc(all, func(a, b rule) int { return int(a.key) - int(b.key) }) {
		t.Error("the rules are not sorted by key")
	}
	for i := range all[1:] {
		if all[i].key == all[i+1].key {
			t.Errorf("two rules for %d", all[i].key)
		}
	}
	for _, bad := range []rule{
		{key: 4, broker: v(0, 5), serve: forwarded()},
		{key: 24, broker: v(0, 5), serve: forwarded()},
		{key: 18, broker: v(0, 5)},
		{key: 18},
	} {
		if checkRule(bad) == nil {
			t.Errorf("%+v passes", bad)
		}
	}
}

// The requests that require no permission are listed again here, so that a key cannot become public
// by accident.
func TestRequestsWithoutPermissions(t *testing.T) {
	var open []int16
	for _, r := range rules() {
		if len(r.permissions()) == 0 {
			open = append(open, r.key)
		}
	}
	if want := []int16{17, 18, 36, 39, 40, 60, 71, 72}; !slices.Equal(open, want) {
		t.Errorf("requests that require no permission: got %v, want %v", open, want)
	}
}

// Only requests with large responses have a concurrency limit.
func TestConcurrencyLimitedRequests(t *testing.T) {
	rules := brokerRules()
	for key := range int16(100) {
		want := key == 3 || key == 32 || key == 35 || key == 41 || key == 75
		if rules.turn(key) != want {
			t.Errorf("key %d has a concurrency limit: %v", key, !want)
		}
	}
}

// The metadata log contains all users' credentials, so fetching it requires ClusterAction.
func TestMetadataLogIsForNodes(t *testing.T) {
	eve := acl.Caller{Principal: acl.User("eve"), Host: "10.0.0.1"}
	unprivileged := access.New(access.Config{Authorize: true}).OfCaller(eve, metaimage.New("c"))
	for _, key := range []int16{keyFetch, 59} {
		authorize := controllerRules().byKey[key].authorize
		req := kmsg.RequestForKey(key)
		req.SetVersion(1)
		if authorize == nil || authorize(&unprivileged, req).Denial == nil {
			t.Errorf("%s on a controller is open to all", kmsg.NameForKey(key))
		}
	}
}
