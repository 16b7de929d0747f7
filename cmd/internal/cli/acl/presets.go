package acl

import (
	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin/aclpreset"
)

// presetRules returns the ACLs of --producer and --consumer.
func (f *ruleFlags) presetRules() (rules []acl.Rule) {
	p := aclpreset.Application{Groups: f.groups, TransactionalIDs: f.txns, Prefixed: f.prefixed}
	if f.producer {
		p.Produce = f.topics
	}
	if f.consumer {
		p.Consume = f.topics
	}
	hosts := f.hosts
	if len(hosts) == 0 {
		hosts = []string{acl.Everything}
	}
	for _, user := range f.allow {
		for _, p.Host = range hosts {
			p.Principal = principal(user)
			rules = append(rules, p.Rules()...)
		}
	}
	return rules
}
