package oauth

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

func TestGroupsClaim(t *testing.T) {
	for _, c := range []struct{ claim, delimiter, token, want, cause string }{
		{"", "", `{"groups":1}`, "", ""},
		{"groups", "", `{}`, "", ""},
		{"groups", "", `{"groups":["b","a,c","b",""]}`, "a,c;b", ""},
		{"groups", "", `{"groups":"b, Domain Admins"}`, "Domain Admins;b", ""},
		{"groups", "space", `{"groups":"b a"}`, "a;b", ""},
		{"groups", "none", `{"groups":"CN=a,DC=b"}`, "CN=a,DC=b", ""},
		{"https://example.com/groups", "", `{"https://example.com/groups":["a"]}`, "a", ""},
		{"$.access.my.app.roles", "", `{"access":{"my":{},"my.app":{"roles":["a"]}}}`, "a", ""},
		{"roles", "", `{"roles":["a"],"hasgroups":true,"_claim_names":{"groups":"src1"}}`, "a", ""},
		{"groups", "", `{"_claim_names":{"groups":"src1"}}`, "", "has omitted"},
		{"groups", "", `{"hasgroups":true}`, "", "has omitted"},
		{"groups", "", `{"groups":[7,"a"]}`, "", "list of strings"},
		{"groups", "", `{"groups":{"a":true}}`, "", "list of strings"},
		{"access.roles", "", `{"access":[{"roles":["a"]}]}`, "", "access must be an object"},
		{"groups", "", `{"groups":["a\nadmins"]}`, "", "control character"},
		{"groups", "", `{"groups":"` + strings.Repeat("a", 70_000) + `"}`, "", "exceed the limit"},
		{"$.groups[*]", "", `{}`, "", "must be one claim"},
		{"$.", "", `{}`, "", "must be one claim"},
		{"groups", "comma", `{}`, "", "one character"},
		{"", ";", `{}`, "", "requires"},
	} {
		var claims map[string]any
		if err := json.Unmarshal([]byte(c.token), &claims); err != nil {
			t.Fatal(err)
		}
		set := map[string]string{usergroups.ClaimProperty: c.claim, usergroups.DelimiterProperty: c.delimiter}
		claim, err := readGroupsClaim(func(name string) string { return set[name] })
		var got acl.Groups
		if err == nil {
			got, err = claim.read(claims)
		}
		if got.String() != c.want || (err == nil) != (c.cause == "") || err != nil && !strings.Contains(err.Error(), c.cause) {
			t.Errorf("%s in %.80s: got %q, %v", c.claim, c.token, got, err)
		}
	}
}
