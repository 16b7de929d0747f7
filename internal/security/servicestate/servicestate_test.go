package servicestate

import (
	"errors"
	"strings"
	"testing"

	"github.com/moldau/moldau/acl"
)

// rules parses ACLs such as "allow ann read orders", separated by commas. A name that ends with + is a prefix.
func rules(text string) (all []acl.Rule) {
	for line := range strings.SplitSeq(text, ",") {
		words := strings.Fields(line)
		r := acl.Rule{Resource: acl.Topic, Pattern: acl.Literal, Host: "*", Permission: acl.Allow}
		r.Principal = "User:" + words[1]
		r.Operation, _ = acl.ParseOperation(words[2])
		r.Name = strings.TrimSuffix(words[3], "+")
		if r.Name != words[3] {
			r.Pattern = acl.Prefixed
		}
		if words[0] == "deny" {
			r.Permission = acl.Deny
		}
		all = append(all, r)
	}
	return all
}

func TestCheck(t *testing.T) {
	cluster := Cluster{Declared: []string{"team.state"}, Rules: rules("allow old read _schemas, deny bob all team.+")}
	for text, want := range map[string]string{
		"allow ann read connect-configs":                 "connect-configs",
		"allow ann write docker-connect-configs":         "docker-connect-configs",
		"allow ann all c+":                               "connect-configs",
		"allow ann read *":                               "connect-configs",
		"allow ann delete _schemas+":                     "_schemas",
		"allow ann read _moldau+":                        "_moldau-balancer",
		"allow ann read _moldau-sql-default__commands":   "_moldau-sql-default__commands",
		"allow ann read team.+":                          "team.state",
		"allow ann all _schemas, deny ann read _schemas": "_schemas",
		"allow ann read *, deny ann all connect-+":       "_schemas",

		"allow bob read team.+":                    "",
		"allow old read _schemas":                  "",
		"allow ann describe *":                     "",
		"deny ann all *":                           "",
		"allow moldau-connect all *":               "",
		"allow ann all connect-configs/+":          "",
		"allow ann read _schemas/connect-configs":  "",
		"allow ann read _schemas/a-connect-status": "",
		"allow ann read _moldau-mirror":            "",

		"allow bob read *, deny bob all _+, deny bob read connect-+": "",
	} {
		got := ""
		exposed, ok := errors.AsType[*ExposedError](cluster.Check(rules(text)))
		if ok {
			got = exposed.Topic
		}
		if got != want {
			t.Errorf("%s: exposes %q, want %q", text, got, want)
		}
	}
}
