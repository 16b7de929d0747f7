package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

// The commands reject ACLs, quotas and users that could never apply.
func TestIneffectiveACLsAndQuotas(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	for line, want := range map[string]string{
		"acl add --deny bob --operation read --topic t --host laptop":          `invalid value "laptop" for --host`,
		"acl check --user bob --operation read --topic t --from laptop":        `invalid value "laptop" for --from`,
		"acl add --deny system:serviceaccount:shop --operation read --topic t": "write User:system:serviceaccount:shop",
		"acl add --deny bob --operation read --topic ord*":                     `use the prefix "ord"`,
		"acl add --deny bob --operation read --topic orders,solo":              "one ACL for each topic",
		"acl add --deny bob --operation read --topic * --prefixed":             "use the literal name *",
		"acl add --deny user:bob --operation read --topic t":                   "write User:bob",
		"quota set --user User:bob --request 1":                                "without a principal type",
		"quota set --user Default --request 1":                                 "select the default user",
		"user set team:billing --dry-run":                                      "cannot sign in",
		"user set moldau-node --dry-run":                                       "reserved for nodes",
		"quota set --user bob --request inf":                                   `invalid value "inf" for --request`,
	} {
		if got := invoke(map[string]string{"MOLDAU_BROKERS": cluster.ListenAddrs()[0]}, "", split(line)...); !strings.Contains(got, want) {
			t.Errorf("%s:\n%s", line, got)
		}
	}
}
