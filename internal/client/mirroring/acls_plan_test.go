package mirroring

import (
	"fmt"
	"slices"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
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
	temps := on(acl.Topic, "Group:temps", acl.Read, acl.Deny)
	unrelated := broad
	unrelated.Name = "pay"
	for name, c := range map[string]struct {
		source, target, created, seen []rule
		loses                         bool
		split, final                  bool
		want                          string // the numbers of created, deleted and withheld ACLs
	}{
		"a fence for everyone":            {source: []rule{fence}, target: []rule{administrator}, want: "0 0 1"},
		"a fence that spares super users": {source: []rule{fence}, want: "1 0 0"},
		"a denial of an administrator":    {source: []rule{on(acl.Group, "User:ops", acl.Read, acl.Deny)}, target: []rule{administrator}, want: "0 0 1"},
		"the first ACL on the cluster":    {source: []rule{on(acl.Cluster, "User:shop", acl.IdempotentWrite, acl.Allow)}, want: "0 0 0"},
		"a grant beside a fence":          {source: []rule{fence, public}, target: []rule{administrator}, want: "1 0 1"},
		"an administrator's exception":    {source: []rule{on(acl.Topic, "User:ops", acl.Read, acl.Deny), public}, target: []rule{administrator}, want: "0 0 2"},
		"a denial of the whole cluster": {
			source: []rule{on(acl.Cluster, "User:shop", acl.All, acl.Deny), on(acl.Cluster, everyone, acl.IdempotentWrite, acl.Allow)}, target: []rule{administrator}, want: "0 0 1",
		},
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
		"a group's denial":                   {source: []rule{temps, broad}, want: "2 0 0"},
		"a denial that the target ignores":   {source: []rule{temps, broad, group}, loses: true, want: "2 0 1"},
		"a group's exception to an original": {target: []rule{broad, temps}, created: []rule{temps}, seen: []rule{broad}, want: "0 0 0"},
		"the exception to a withheld grant": {
			target: []rule{administrator, public, exception}, seen: []rule{public, exception}, final: true, want: "0 0 1",
		},
	} {
		seen := map[rule]bool{}
		for _, r := range c.seen {
			seen[r] = true
		}
		slices.SortFunc(c.target, compareRules)
		scope := ACLScope{
			Selected: regex.All, Topics: []string{"orders"}, Split: c.split, Final: c.final, losesDenials: c.loses,
		}
		p := scope.plan(c.source, c.target, c.created, seen)
		if got := fmt.Sprint(len(p.Create), len(p.Delete), len(p.Withheld)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// The mirror selects only topic b. The state of topic a decides whether a revoked grant on it stays.
func TestACLsOfUnselectedTopics(t *testing.T) {
	topic := func(name string, state mirrorapi.State, source string) *Topic {
		return &Topic{Name: name, Configs: map[string]Config{mirrorapi.StateConfig: {Value: string(state)}, mirrorapi.SourceConfig: {Value: source}}}
	}
	b := topic("b", mirrorapi.Following, "from/1/default:0:00")
	grant := []rule{{Resource: acl.Topic, Name: "a", Pattern: acl.Literal, Principal: "User:shop", Host: "*", Operation: acl.Write, Permission: acl.Allow}}
	for name, c := range map[string]struct {
		a     *Topic
		stays bool
	}{
		"following":                       {topic("a", mirrorapi.Following, "from/2/default:0:00"), false},
		"promoted":                        {topic("a", mirrorapi.Promoted, "from/2/default:0:00"), true},
		"promoted from an earlier source": {topic("a", mirrorapi.Promoted, "earlier/2/default:0:00"), true},
		"promoted from another link":      {topic("a", mirrorapi.Promoted, "earlier/2/other:0:00"), false},
		"recovering":                      {topic("a", mirrorapi.Following, "from/2/default:1:00"+RecoverySuffix), true},
	} {
		selected := func(name string) (bool, error) { return name == "b", nil }
		scope := NewACLScope("default", selected, []*Topic{b}, &Catalog{ClusterID: "from"}, &Catalog{ClusterID: "to", Topics: []*Topic{c.a, b}})
		if p := scope.plan(nil, grant, grant, nil); (len(p.Delete) == 0) != c.stays {
			t.Errorf("%s: the plan deletes %v", name, p.Delete)
		}
	}
}

// Whichever ACLs the source has, and whichever of them it had first, the copies allow nothing that it denies.
func TestCopiedACLsAllowNoMore(t *testing.T) {
	on := func(name, principal string, op acl.Operation, permission acl.Permission) rule {
		r := rule{Resource: acl.Topic, Name: name, Pattern: acl.Literal, Principal: principal, Host: "*", Operation: op, Permission: permission}
		if name == "ord" {
			r.Pattern = acl.Prefixed
		}
		return r
	}
	own := []rule{on("kafka-cluster", "User:ops", acl.Alter, acl.Allow), on("*", "User:ops", acl.All, acl.Allow)}
	own[0].Resource = acl.Cluster
	var grants, denials []rule
	for _, name := range []string{"orders", "ord", "*"} {
		for _, principal := range []string{everyone, "User:shop"} {
			for _, op := range []acl.Operation{acl.Read, acl.Write, acl.Describe, acl.All} {
				grants, denials = append(grants, on(name, principal, op, acl.Allow)), append(denials, on(name, principal, op, acl.Deny))
			}
		}
	}
	operations := func(rules []rule, user string) int32 {
		who, _ := acl.ParsePrincipal(user)
		return (&acl.Authorizer{Rules: acl.Compile(toACLs(rules))}).Operations(acl.Caller{Principal: who, Host: "127.0.0.1"}, acl.Topic, "orders")
	}
	sorted := func(lists ...[]rule) []rule {
		return slices.SortedFunc(slices.Values(slices.Concat(lists...)), compareRules)
	}
	for _, grant := range grants {
		for _, denial := range denials {
			for _, first := range [][]rule{nil, {grant}} {
				var created []rule
				for _, source := range [][]rule{first, {denial, grant}, {denial, grant}, {grant}} {
					scope := ACLScope{Selected: regex.All, Topics: []string{"orders"}}
					p := scope.plan(source, sorted(own, created), created, nil)
					created = without(sorted(created, p.Create), p.Delete)
					got, want := operations(created, "User:shop"), operations(source, "User:shop")
					exact := grant.Principal != everyone || len(source) < 2
					if got&^want != 0 || got != want && (exact || len(p.Withheld) < 2) {
						t.Fatalf("the source %v allows %b, but the copies %v allow %b", source, want, created, got)
					}
					if operations(sorted(own, created), "User:ops") != operations(own, "User:ops") {
						t.Fatalf("the copies %v restrict an administrator", created)
					}
				}
			}
		}
	}
}

// A resource whose ACLs are all withheld must not be open in a target that allows access without ACLs.
func TestWithheldACLsCloseTheirResource(t *testing.T) {
	on := func(principal string, permission acl.Permission) rule {
		return rule{Resource: acl.Topic, Name: "orders", Pattern: acl.Literal, Principal: principal, Host: "*", Operation: acl.Read, Permission: permission}
	}
	administrator := rule{Resource: acl.Cluster, Name: acl.ClusterName, Pattern: acl.Literal, Principal: "User:ops", Host: "*", Operation: acl.Alter, Permission: acl.Allow}
	for name, source := range map[string][]rule{
		"a fence for everyone":                {on(everyone, acl.Deny)},
		"a grant with a withheld restriction": {on("User:ops", acl.Deny), on(everyone, acl.Allow)},
	} {
		scope := ACLScope{Selected: regex.All, Topics: []string{"orders"}, mayBeOpen: true}
		created := scope.plan(source, []rule{administrator}, nil, nil).Create
		target := slices.SortedFunc(slices.Values(append(created, administrator)), compareRules)
		open := acl.Authorizer{Rules: acl.Compile(toACLs(target)), AllowUnspoken: true}
		if open.Allowed(acl.Caller{Principal: acl.User("ops"), Host: "::1"}, acl.Read, acl.Topic, "orders") {
			t.Errorf("%s: the topic is open with %v", name, target)
		}
		again := scope.plan(source, target, created, nil)
		if len(again.Create)+len(again.Delete) > 0 {
			t.Errorf("%s: the second plan is %+v", name, again)
		}
		deleted := scope.plan(nil, target, created, nil).Delete
		if !slices.Equal(deleted, created) {
			t.Errorf("%s: without the source's ACLs, got the deletions %v", name, deleted)
		}
	}
}
