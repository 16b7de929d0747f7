package soak

import (
	"fmt"
	"maps"
	"slices"
)

// The ACLs of each user, as arguments of `moldau acl add`. They are the ones that the manual lists.
var (
	primaryACLs = map[string][]string{
		"registry": registryACLs,
		"connect": {
			"describe --cluster",
			"all --topic connect- --group connect- --transactional-id connect- --prefixed",
			"read,write --topic shop. --prefixed",
			"read --topic report. --prefixed",
			"read,write --topic _schemas",
		},
		"sql": {
			"describe --cluster",
			"all --topic _moldau-sql-shop --group _moldau-sql-shop --transactional-id _moldau-sql-shop --prefixed",
			"read,describe-configs --topic shop. --prefixed",
			"read,write,describe-configs --topic report. --prefixed",
			"read,write --topic _schemas",
		},
		"mirror": {
			"describe,describe-configs --cluster --group '*'",
			"read,describe-configs --topic shop. --topic report. --topic _schemas --prefixed",
		},
		"worker": {"read --topic shop.public.payments --group receipts --topic _schemas"},
	}
	// The nodes of moldau cluster init create the users of their services.
	primaryACLsOnHosts = map[string][]string{
		"registry": registryACLs,                    // for the registry of the restored backup
		"connect":  {"read,write --topic _schemas"}, // for the converters
		"mirror":   primaryACLs["mirror"],
		"worker":   primaryACLs["worker"],
	}
	standbyACLs = map[string][]string{
		"registry": registryACLs,
		"mirror": {
			"describe,alter --cluster",
			"create,read,write,alter,alter-configs --topic shop. --topic report. --topic _schemas --topic _moldau-mirror --prefixed",
			"read,alter-configs --group '*'",
		},
	}
	registryACLs = []string{
		"describe --cluster",
		"all --topic _schemas --group schema-registry",
		"write,describe --transactional-id moldau-registry-schema-registry-_schemas",
		"read --topic _moldau-mirror",
	}
)

func password(user string) string { return "the-password-of-" + user }

func jaas(user string) string {
	return fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", user, password(user))
}

func (c *company) createUsers(s *site, acls map[string][]string) {
	for _, user := range slices.Sorted(maps.Keys(acls)) {
		c.writeFile(user+".password", password(user))
		c.run(s, fmt.Sprintf("moldau user set %s --new-password-file %[1]s.password", user))
		for _, acl := range acls[user] {
			c.run(s, "moldau acl add --expose-service-state --allow "+user+" --operation "+acl)
		}
	}
}
