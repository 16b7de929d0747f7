package resource

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
)

// ACLSpec is the spec of a KafkaACL, which grants permissions to any principal. Several resources may name the same principal.
type ACLSpec struct {
	Principal string    `json:"principal"` // TYPE:NAME
	ACLs      []ACLRule `json:"acls"`
}

// ACLRule allows or denies operations on a resource.
type ACLRule struct {
	Type       string      `json:"type,omitempty"` // "allow", the default, or "deny"
	Resource   ACLResource `json:"resource"`
	Host       string      `json:"host,omitempty"` // the default is "*"
	Operations []string    `json:"operations,omitempty"`
	Operation  string      `json:"operation,omitempty"` // Strimzi's older form of Operations
}

// ACLResource selects the resources of an ACL.
type ACLResource struct {
	Type        string `json:"type"`
	Name        string `json:"name,omitempty"`
	PatternType string `json:"patternType,omitempty"` // "literal", the default, or "prefix"
}

// resourceTypeNames returns the names of the resource types, starting with acl.Topic.
func resourceTypeNames() []string {
	return []string{"topic", "group", "cluster", "transactionalId", "delegationToken", "user"}
}

// operationNames returns the names of the operations, starting with acl.All.
func operationNames() []string {
	return []string{
		"All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs",
		"IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit",
	}
}

// Expand returns one ACL for each operation of a valid rule.
func (r ACLRule) Expand(principal string) (rules []acl.Rule) {
	rule := acl.Rule{Name: r.Resource.Name, Pattern: acl.Literal, Principal: principal, Host: cmp.Or(r.Host, acl.Everything), Permission: acl.Allow}
	rule.Resource = acl.Topic + acl.ResourceType(slices.Index(resourceTypeNames(), r.Resource.Type))
	if rule.Resource == acl.Cluster {
		rule.Name = cmp.Or(rule.Name, acl.ClusterName)
	}
	if r.Resource.PatternType == "prefix" {
		rule.Pattern = acl.Prefixed
	}
	if r.Type == "deny" {
		rule.Permission = acl.Deny
	}
	for _, name := range append([]string{r.Operation}, r.Operations...) {
		if name != "" {
			rule.Operation = acl.All + acl.Operation(slices.Index(operationNames(), name))
			rules = append(rules, rule)
		}
	}
	return rules
}

// Collapse is the inverse of Expand. It merges the ACLs of one principal that differ only in their operation.
func Collapse(rules []acl.Rule) (collapsed []ACLRule, err error) {
	index := map[acl.Rule]int{}
	for _, r := range rules {
		if r.Resource < acl.Topic || r.Resource > acl.UserResource || r.Operation < acl.All || r.Operation > acl.TwoPhaseCommit {
			return nil, fmt.Errorf("the ACL %q has an unknown resource type or operation", r)
		}
		operation := operationNames()[r.Operation-acl.All]
		r.Operation = acl.All
		if _, ok := index[r]; !ok {
			index[r] = len(collapsed)
			collapsed = append(collapsed, withoutOperations(r))
		}
		collapsed[index[r]].Operations = append(collapsed[index[r]].Operations, operation)
	}
	return collapsed, nil
}

func withoutOperations(r acl.Rule) ACLRule {
	rule := ACLRule{Resource: ACLResource{Type: resourceTypeNames()[r.Resource-acl.Topic]}}
	if r.Resource != acl.Cluster || r.Name != acl.ClusterName {
		rule.Resource.Name = r.Name
	}
	if r.Pattern == acl.Prefixed {
		rule.Resource.PatternType = "prefix"
	}
	if r.Permission == acl.Deny {
		rule.Type = "deny"
	}
	if r.Host != acl.Everything {
		rule.Host = r.Host
	}
	return rule
}

// Kind implements Spec.
func (*ACLSpec) Kind() string { return KindACL }

func (s *ACLSpec) target(string) string { return s.Principal }

func (s *ACLSpec) check(c *checker) {
	if kind, name, _ := strings.Cut(s.Principal, ":"); kind == "" || name == "" {
		c.failf("spec.principal", "invalid value %q for spec.principal: must have the form User:NAME or Group:NAME", s.Principal)
		return
	}
	checkRules(c, "spec.acls", s.ACLs, s.Principal)
}

func checkRules(c *checker, list string, rules []ACLRule, principal string) {
	for i, r := range rules {
		path, before := fmt.Sprintf("%s[%d]", list, i), len(c.problems)
		c.oneOf(path+".type", r.Type, "", "allow", "deny")
		c.oneOf(path+".resource.type", r.Resource.Type, resourceTypeNames()...)
		c.oneOf(path+".resource.patternType", r.Resource.PatternType, "", "literal", "prefix")
		c.oneOf(path+".operation", r.Operation, append(operationNames(), "")...)
		for j, name := range r.Operations {
			c.oneOf(fmt.Sprintf("%s.operations[%d]", path, j), name, operationNames()...)
		}
		if r.Resource.Name == "" && r.Resource.Type != "cluster" {
			c.failf(path+".resource", "%s.resource.name is required", path)
		}
		if len(r.Operations) == 0 && r.Operation == "" {
			c.failf(path, "%s.operations is required", path)
		}
		if len(c.problems) > before {
			continue
		}
		if err := r.Expand(principal)[0].Check(); err != nil {
			c.failf(path, "%v", err)
		}
	}
}
