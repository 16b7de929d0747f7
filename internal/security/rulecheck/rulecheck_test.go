package rulecheck

import (
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
)

func TestRulesThatCannotApply(t *testing.T) {
	rule := func(principal string, op acl.Operation, on acl.ResourceType) acl.Rule {
		return acl.Rule{Principal: principal, Operation: op, Resource: on, Name: "a", Pattern: acl.Literal, Host: "*"}
	}
	read, write := rule("User:bob", acl.Read, acl.Group), rule("User:bob", acl.Write, acl.Group)
	for _, c := range []struct {
		rules []acl.Rule
		want  string
	}{
		{[]acl.Rule{rule("User:bo*", acl.Read, acl.Topic)}, "no patterns or lists"},
		{[]acl.Rule{rule("User:bob,eve", acl.Read, acl.Topic)}, "no patterns or lists"},
		{[]acl.Rule{rule("User:CN=*.example.com,O=Shop", acl.Read, acl.Topic), rule("User:*", acl.All, acl.Group)}, ""},
		{[]acl.Rule{write}, "does not apply"},
		{[]acl.Rule{rule("User:bob", acl.Read, acl.Cluster)}, "does not apply"},
		{[]acl.Rule{read, write}, "does not apply"},
		{[]acl.Rule{write, rule("User:bob", acl.Write, acl.Topic)}, "does not apply"},
		{[]acl.Rule{read, write, rule("User:bob", acl.Write, acl.Topic)}, ""},
	} {
		err := ACLs(c.rules)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%v: got %v, want %q", c.rules, err, c.want)
		}
	}
	if QuotaName("client-id", "app*") == nil {
		t.Error("a quota for a pattern is accepted")
	}
}
