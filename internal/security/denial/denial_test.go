package denial

import (
	"testing"

	"github.com/moldau/moldau/acl"
)

func TestMissing(t *testing.T) {
	const run = "; to grant it, run `moldau acl add --allow "
	for p, want := range map[Permission]string{
		{"ann", acl.Read, acl.Topic, "orders", false}:      "the user ann is missing the READ permission on topic orders" + run + "ann --operation read --topic orders",
		{"", acl.DescribeConfigs, acl.Cluster, "", false}:  "the user is missing the DESCRIBE_CONFIGS permission on the cluster" + run + "USER --operation describe-configs --cluster",
		{"a:b", acl.Read, acl.Group, "it's $(x)", false}:   `the user a:b is missing the READ permission on group it's $(x)` + run + `User:a:b --operation read --group 'it'\''s $(x)'`,
		{"ann", acl.Write, acl.TransactionalID, "c", true}: "the user ann is missing the WRITE permission on every transactional-id that starts with c" + run + "ann --operation write --transactional-id c --prefixed",
	} {
		if got := p.Missing(); got != want+"`" {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
