package mirroring

import (
	"fmt"
	"slices"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/java/regex"
)

func TestACLPlan(t *testing.T) {
	on := func(resource acl.ResourceType, principal string, op acl.Operation, permission acl.Permission) rule {
		return rule{Resource: resource, Name: "orders", Pattern: acl.Literal, Principal: principal, Host: "*", Operation: op, Permission: permission}
	}
	administrator := on(acl.Cluster, "User:ops", acl.Alter, acl.Allow)
	group, public := on(acl.Group, "User:shop", acl.Read, acl.Allow), on(acl.Topic, everyone, acl.Read, acl.Allow)
	fence := on(acl.Topic, everyone, acl.Write, acl.Deny)
	broad, exception := on(acl.Topic, "User:shop", acl.Read, acl.Allow), on(acl.Topic, "User:shop", acl.All, acl.Deny)
	broad.Name, broad.Pattern = "ord", acl.Prefixed
	unrelated := broad
	unrelated.Name = "pay"
	for name, c := range map[string]struct {
		source, target, created, seen []rule
		split, final                  bool
		want                          string // the numbers of created, deleted and withheld ACLs
	}{
		"a fence for everyone":               {source: []rule{fence}, target: []rule{administrator}, want: "0 0 1"},
		"a fence that spares super users":    {source: []rule{fence}, want: "1 0 0"},
		"a denial of an administrator":       {source: []rule{on(acl.Group, "User:ops", acl.Read, acl.Deny)}, target: []rule{administrator}, want: "0 0 1"},
		"the first ACL on the cluster":       {source: []rule{on(acl.Cluster, "User:shop", acl.IdempotentWrite, acl.Allow)}, want: "0 0 0"},
		"the target's own":                   {target: []rule{group}, final: true, want: "0 0 0"},
		"an original while the mirror runs":  {target: []rule{group}, seen: []rule{group}, want: "0 0 0"},
		"an original in a cutover":           {target: []rule{group}, seen: []rule{group}, final: true, want: "0 1 0"},
		"a copy that applications may use":   {target: []rule{group}, created: []rule{group}, split: true, want: "0 0 0"},
		"a copy that the target has deleted": {source: []rule{group}, seen: []rule{group}, split: true, want: "0 0 0"},
		"a copy for everyone":                {target: []rule{administrator, public}, created: []rule{public}, want: "0 1 0"},
		"an original for everyone":           {target: []rule{administrator, public}, seen: []rule{public}, final: true, want: "0 0 1"},
		"a grant and its exception":          {target: []rule{broad, exception}, created: []rule{exception, broad}, want: "0 2 0"},
		"the exception alone":                {source: []rule{broad}, target: []rule{broad, exception}, created: []rule{exception, broad}, split: true, want: "0 1 0"},
		"the exception to a shared grant":    {target: []rule{broad, exception}, created: []rule{exception, broad}, split: true, want: "0 0 0"},
		"the exception to an original":       {target: []rule{broad, exception}, created: []rule{exception}, seen: []rule{broad}, want: "0 0 0"},
		"a denial beside a shared grant":     {target: []rule{unrelated, exception}, created: []rule{exception, unrelated}, split: true, want: "0 1 0"},
		"the exception to a withheld grant": {
			target: []rule{administrator, public, exception}, seen: []rule{public, exception}, final: true, want: "0 0 1",
		},
	} {
		seen := map[rule]bool{}
		for _, r := range c.seen {
			seen[r] = true
		}
		slices.SortFunc(c.target, compareRules)
		scope := ACLScope{Selected: regex.All, Topics: []string{"orders"}, Split: c.split, Final: c.final}
		p := scope.plan(c.source, c.target, c.created, seen)
		if got := fmt.Sprint(len(p.Create), len(p.Delete), len(p.Withheld)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
