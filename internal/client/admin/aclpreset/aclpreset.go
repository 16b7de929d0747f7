// Package aclpreset defines the ACLs that producers and consumers need. The command line and the
// console grant the same presets.
package aclpreset

import (
	"regexp"
	"slices"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// Application describes the resources that a producer or a consumer uses.
type Application struct {
	Principal string
	// Host is an address, a range, or * for all hosts.
	Host                     string
	Produce, Consume         []string // topics
	Groups, TransactionalIDs []string
	// Prefixed makes all names prefixes.
	Prefixed bool
}

// Rules returns the ACLs of the application. They include the subjects that serializers use by
// default. They omit Describe, which Read and Write imply.
func (p Application) Rules() (rules []acl.Rule) {
	allow := func(on acl.ResourceType, names []string, operations ...acl.Operation) {
		for _, name := range names {
			for _, op := range operations {
				r := acl.Rule{Resource: on, Name: name, Pattern: acl.Literal, Principal: p.Principal, Host: p.Host, Operation: op, Permission: acl.Allow}
				if p.Prefixed && name != acl.Everything {
					r.Pattern = acl.Prefixed
				}
				if !slices.Contains(rules, r) {
					rules = append(rules, r)
				}
			}
		}
	}
	allow(acl.Topic, p.Produce, acl.Write, acl.Create)
	allow(acl.Topic, p.Consume, acl.Read)
	allow(acl.Topic, p.subjects(p.Produce), acl.Read, acl.Write)
	allow(acl.Topic, p.subjects(p.Consume), acl.Read)
	allow(acl.Group, p.Groups, acl.Read)
	allow(acl.TransactionalID, p.TransactionalIDs, acl.Write)
	return rules
}

// subjects returns the names under which Schema Registry authorizes the subjects of topics. A topic
// without Prefixed gets two exact names, because the prefix orders- would also cover orders-eu-value.
func (p Application) subjects(topics []string) (names []string) {
	for _, topic := range topics {
		switch name := tenant.SubjectTopicPrefix + topic; {
		case topic == acl.Everything: // it already covers the subjects
		case p.Prefixed:
			names = append(names, name)
		default:
			names = append(names, name+"-key", name+"-value")
		}
	}
	return names
}

// RulesWithGroup is like Rules, but gives a consumer without groups the named group. That name is never
// a prefix, which could cover another application's group.
func (p Application) RulesWithGroup(name string) []acl.Rule {
	if len(p.Consume) == 0 || len(p.Groups) > 0 {
		return p.Rules()
	}
	return append(p.Rules(), Application{Principal: p.Principal, Host: p.Host, Groups: []string{name}}.Rules()...)
}

// ValidTopic reports whether a name is a topic name or the wildcard.
func ValidTopic(name string) bool {
	return regexp.MustCompile(`^([\w.-]{1,249}|\*)$`).MatchString(name)
}
