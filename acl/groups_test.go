package acl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// A member gets the decisions that it would get if the ACLs of its groups named it instead.
// With unknown groups, that holds for the denials of all groups.
func TestGroupsActAsTheirMembers(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pick := func(of ...string) string { return rapid.SampledFrom(of).Draw(t, "text") }
		names := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "ab", "b"}), 0, 3).Draw(t, "groups")
		groups, err := NewGroups(names...)
		if err != nil {
			t.Fatal(err)
		}
		unknown := rapid.Bool().Draw(t, "unknown")
		if unknown {
			groups = UnknownGroups
			names = nil
		}
		var rules, expanded []Rule
		for range rapid.IntRange(0, 12).Draw(t, "count") {
			r := Rule{
				Resource: Topic, Name: pick("t", "tt", "*"), Host: pick("*", "10.0.0.0/8", "::1"),
				Principal:  pick("Group:a", "Group:ab", "Group:b", "Group:*", "Group:u", "User:u", "User:a", "User:*"),
				Pattern:    rapid.SampledFrom([]Pattern{Literal, Prefixed}).Draw(t, "pattern"),
				Operation:  rapid.SampledFrom([]Operation{Read, Describe, All}).Draw(t, "operation"),
				Permission: rapid.SampledFrom([]Permission{Allow, Deny}).Draw(t, "permission"),
			}
			rules = append(rules, r)
			if name, ok := strings.CutPrefix(r.Principal, "Group:"); ok && (slices.Contains(names, name) || name == "*" && len(names) > 0) {
				r.Principal = "User:u"
			}
			if unknown && r.DeniesGroup() {
				r.Principal = "User:u"
			}
			expanded = append(expanded, r)
		}
		decide := func(rules []Rule, groups Groups, op Operation) [3]bool {
			a, who := Authorizer{Rules: Compile(rules)}, Caller{User("u"), "10.0.0.1", groups}
			return [3]bool{a.Allowed(who, op, Topic, "tt"), a.Explain(who, op, Topic, "tt").Allowed, a.AllowedSome(who, op, Topic)}
		}
		for _, op := range []Operation{Read, Describe} {
			if got, want := decide(rules, groups, op), decide(expanded, "", op); got != want {
				t.Fatalf("%s: got %v, want %v", op, got, want)
			}
		}
	})
}

func TestManyGroups(t *testing.T) {
	var names []string
	for i := range groupsMax {
		names = append(names, fmt.Sprintf("team-%04d", i))
	}
	groups, err := NewGroups(names...)
	if text := groups.String(); err != nil || !strings.HasSuffix(text, ";team-0408;(591 more)") {
		t.Errorf("got %s, %v", text, err)
	}
	a := Authorizer{SuperUsers: []Principal{{GroupType, "team"}}, Rules: Compile([]Rule{{Topic, "t", Literal, "Group:team-0999", "*", Read, Allow}})}
	who := Caller{Principal: User("team"), Groups: groups}
	allocations := testing.AllocsPerRun(1, func() {
		if !a.Allowed(who, Read, Topic, "t") || a.Allowed(who, Write, Topic, "t") {
			t.Error("the caller may not do exactly what its last group may")
		}
	})
	if allocations > 0 {
		t.Errorf("two decisions allocate %v times", allocations)
	}
	if _, err := NewGroups(append(names, "another")...); err == nil {
		t.Error("too many groups are accepted")
	}
}
