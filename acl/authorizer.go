package acl

import (
	"slices"

	"github.com/moldau/moldau/internal/protocol/shareapi"
)

// Authorizer makes authorization decisions from ACLs and the broker's configuration. The zero value
// denies everything.
type Authorizer struct {
	Rules *Rules
	// SuperUsers are allowed every operation.
	SuperUsers []Principal
	// AllowUnspoken allows access to resources that have no ACL (allow.everyone.if.no.acl.found).
	AllowUnspoken bool
}

// Caller is a principal with its IP address and its user groups.
type Caller struct {
	Principal Principal
	Host      string
	Groups    Groups
}

// SuperUser returns the entry of SuperUsers that names the caller or one of its groups.
func (a *Authorizer) SuperUser(c Caller) (entry Principal, found bool) {
	for _, p := range a.SuperUsers {
		if p == c.Principal || p.Type == GroupType && c.Groups.has(p.Name) {
			return p, true
		}
	}
	return Principal{}, false
}

// Allowed reports whether the caller may perform an operation on a resource. Super users may do
// everything. A Deny ACL takes precedence over an Allow ACL. Without a matching Allow ACL, access
// is denied, unless the resource has no ACLs at all and AllowUnspoken is set.
//
// TOPIC-share-dlq holds copies of the records of TOPIC, so Read on it also requires Read on TOPIC.
func (a *Authorizer) Allowed(c Caller, op Operation, t ResourceType, name string) bool {
	if _, super := a.SuperUser(c); super {
		return true
	}
	if a.Rules == nil || t < 0 || t > UserResource {
		return a.AllowUnspoken
	}
	if source, copies := copiedTopic(op, t, name); copies && !a.Allowed(c, op, t, source) {
		return false
	}
	allow, deny := a.Rules.masks(c.Principal, c.Host, t, name)
	if c.Groups != "" && len(a.Rules.groups) > 0 {
		groupsAllow, groupsDeny := a.Rules.groupMasks(&c, t, name)
		allow, deny = allow|groupsAllow, deny|groupsDeny
	}
	bit := uint32(1) << op
	switch {
	case deny&bit != 0:
		return false
	case allow&bit != 0:
		return true
	}
	return a.AllowUnspoken && !a.Rules.hasACL(t, name)
}

// copiedTopic returns the other topic whose records an operation reveals.
func copiedTopic(op Operation, t ResourceType, name string) (source string, copies bool) {
	if op != Read || t != Topic {
		return "", false
	}
	return shareapi.DeadLetterSource(name)
}

// probe is a resource name that is not used in practice, so a caller who may use it may use any
// name.
const probe = "hardcode"

// AllowedSome reports whether the caller may perform an operation on at least one resource of a
// type.
func (a *Authorizer) AllowedSome(c Caller, op Operation, t ResourceType) bool {
	if a.Allowed(c, op, t, probe) {
		return true
	}
	if a.Rules == nil {
		return false
	}
	var allows, denies []*Rule
	own := c.principals()
	all := own
	if c.Groups == UnknownGroups {
		for name := range a.Rules.groups { //det:ok the result depends only on the set of denials
			all = append(all, Principal{GroupType, name})
		}
	}
	for i, who := range all {
		g := a.Rules.of[who]
		if g == nil {
			continue
		}
		for r := range g[t].rules() {
			h := newHostMatcher(r.Host)
			if !h.matches(c.Host) || r.Operation != op && r.Operation != All {
				continue
			}
			if r.Permission != Allow {
				denies = append(denies, r)
			} else if i < len(own) {
				allows = append(allows, r)
			}
		}
	}
	return slices.ContainsFunc(allows, func(r *Rule) bool {
		return !slices.ContainsFunc(denies, func(d *Rule) bool {
			return d.matches(t, r.Name) && (r.Pattern == Literal || d.Pattern == Prefixed || d.Name == Everything)
		})
	})
}

// Operations returns the operations that the caller may perform on a resource, as a bit set indexed
// by operation.
func (a *Authorizer) Operations(c Caller, t ResourceType, name string) int32 {
	var bits int32
	for _, op := range OperationsOf(t) {
		if a.Allowed(c, op, t, name) {
			bits |= 1 << op
		}
	}
	return bits
}

// OperationsOf returns the operations that apply to a resource type.
func OperationsOf(t ResourceType) []Operation {
	switch t {
	case Topic:
		return []Operation{Read, Write, Create, Describe, Delete, Alter, DescribeConfigs, AlterConfigs}
	case Group:
		return []Operation{Read, Describe, Delete, DescribeConfigs, AlterConfigs}
	case Cluster:
		return []Operation{Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, Alter, Describe}
	case TransactionalID:
		return []Operation{Describe, Write, TwoPhaseCommit}
	case DelegationToken:
		return []Operation{Describe}
	case UserResource:
		return []Operation{CreateTokens, DescribeTokens}
	}
	return nil
}

// Reason explains a decision.
type Reason int8

const (
	// ByRule means that an ACL decided.
	ByRule Reason = iota
	// SuperUser means that the principal is a super user.
	SuperUser
	// Unspoken means that the resource has no ACL, and AllowUnspoken is set.
	Unspoken
	// NotAllowed means that no ACL allows the operation.
	NotAllowed
)

// Decision is the result of Explain.
type Decision struct {
	Allowed bool
	Reason  Reason
	Rule    *Rule // the deciding ACL, if any
}

// Explain makes the same decision as Allowed, and returns its reason. It is slower.
func (a *Authorizer) Explain(c Caller, op Operation, t ResourceType, name string) Decision {
	if _, super := a.SuperUser(c); super {
		return Decision{Allowed: true, Reason: SuperUser}
	}
	if source, copies := copiedTopic(op, t, name); copies && !a.Allowed(c, op, t, source) {
		return a.Explain(c, op, t, source)
	}
	var allows *Rule
	principals := c.principals()
	for r := range a.Rules.about(t, name) {
		h := newHostMatcher(r.Host)
		of, _ := ParsePrincipal(r.Principal) // the set has only valid ones
		applies := slices.Contains(principals, of) || c.mayBeDeniedBy(r)
		if !applies || r.covers()&(1<<op) == 0 || !h.matches(c.Host) {
			continue
		}
		if r.Permission == Deny {
			return Decision{Rule: r}
		}
		if allows == nil {
			allows = r
		}
	}
	switch {
	case allows != nil:
		return Decision{Allowed: true, Rule: allows}
	case a.AllowUnspoken && (a.Rules == nil || !a.Rules.hasACL(t, name)):
		return Decision{Allowed: true, Reason: Unspoken}
	}
	return Decision{Reason: NotAllowed}
}
