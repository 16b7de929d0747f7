package acl

import (
	"testing"

	"github.com/moldau/moldau/acl"
)

func TestPresets(t *testing.T) {
	type request struct {
		op   acl.Operation
		on   acl.ResourceType
		name string
	}
	check := func(f ruleFlags, allowed, denied []request) {
		t.Helper()
		f.allow = []string{"app"}
		rules, err := f.rules()
		if err != nil {
			t.Fatal(err)
		}
		covers := func(r request) (found bool) {
			filter := acl.Filter{Resource: r.on, Name: &r.name, Pattern: acl.Match, Operation: r.op, Permission: acl.Allow}
			for _, rule := range rules {
				found = found || filter.Matches(&rule) && rule.Principal == "User:app"
			}
			return found
		}
		for i, r := range append(allowed, denied...) {
			if want := i < len(allowed); covers(r) != want {
				t.Errorf("%v: want allowed=%t from %v", r, want, rules)
			}
		}
	}
	check(ruleFlags{producer: true, topics: []string{"orders"}, txns: []string{"t"}},
		[]request{{acl.Write, acl.Topic, "orders"}, {acl.Create, acl.Topic, "orders"}, {acl.Write, acl.Topic, "_schemas/orders-value"}, {acl.Write, acl.TransactionalID, "t"}},
		[]request{{acl.Read, acl.Topic, "orders"}, {acl.Write, acl.Topic, "_schemas/orders-eu-value"}, {acl.Read, acl.Topic, "_schemas"}})
	check(ruleFlags{consumer: true, prefixed: true, topics: []string{"orders."}, groups: []string{"g."}},
		[]request{{acl.Read, acl.Topic, "orders.eu"}, {acl.Read, acl.Topic, "_schemas/orders.eu-key"}, {acl.Read, acl.Group, "g.1"}},
		[]request{{acl.Write, acl.Topic, "orders.eu"}, {acl.Write, acl.Topic, "_schemas/orders.eu-key"}})
	for _, f := range []ruleFlags{
		{producer: true, allow: []string{"a"}, groups: []string{"g"}},
		{consumer: true, deny: []string{"a"}, topics: []string{"t"}},
		{consumer: true, allow: []string{"a"}, topics: []string{"t"}, operations: []string{"delete"}},
	} {
		if _, err := f.rules(); err == nil {
			t.Errorf("%+v is accepted", f)
		}
	}
}
