package mirroring

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/java/regex"
	"github.com/moldau/moldau/internal/protocol/mirrorapi"
)

type rule = mirrorinfo.ACL

// everyone is the principal that matches all users.
const everyone = "User:*"

// compareRules sorts rules that deny before rules that allow.
func compareRules(a, b rule) int {
	return cmp.Or(cmp.Compare(a.Permission, b.Permission), cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pattern, b.Pattern),
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation))
}

func has(sorted []rule, r rule) bool {
	_, found := slices.BinarySearchFunc(sorted, r, compareRules)
	return found
}

// without returns the rules of a that are not in the sorted list b.
func without(a, b []rule) []rule {
	return slices.DeleteFunc(slices.Clone(a), func(r rule) bool { return has(b, r) })
}

// ACLScope decides which ACLs follow the source.
type ACLScope struct {
	Selected regex.Matcher
	// Target has all topics of the target.
	Target *Catalog
	// Topics lists the topics that follow the source, sorted by name.
	Topics []string
	// Split means that applications already run in the target, and depend on its ACLs.
	Split bool
	// Final also deletes the ACLs that the target had before the mirror, if the source has deleted them.
	Final bool
	// Reversing decides anew which ACLs are held, by a comparison of both clusters with Ancestor.
	Reversing bool
	// Ancestor has the ACLs that both clusters had at the last copy. It is nil if they are unknown.
	Ancestor map[mirrorinfo.ACL]bool

	// related lists the topics that have been mirrored between the clusters, and hidden lists such topics
	// that may still exist, but that the caller may not describe in the target.
	related, hidden []string

	losesDenials bool // the target would ignore the denials for user groups that the source enforces
	mayBeOpen    bool // the target may allow all access to resources without ACLs

	err error // the first error of Selected, after which no ACL may change
}

// NewACLScope returns the scope for the topics that a mirror copies. target must have all topics, because
// applications can depend on the ACLs that the mirror has copied while it selected other topics.
func NewACLScope(mirror string, selected regex.Matcher, topics []*Topic, source, target *Catalog) *ACLScope {
	s := &ACLScope{Selected: selected, Target: target}
	for _, t := range topics {
		s.Topics = append(s.Topics, t.Name)
	}
	slices.Sort(s.Topics)
	s.related = relatedTopics(mirror, source, target)
	s.Split = slices.ContainsFunc(target.Topics, func(t *Topic) bool {
		_, follows := slices.BinarySearch(s.Topics, t.Name)
		return !follows && writtenInTarget(mirror, t, source, target)
	})
	return s
}

// writtenInTarget reports whether the applications of a topic run in the target, although the topic has
// been mirrored between the two clusters, or by this mirror from an earlier source.
func writtenInTarget(mirror string, t *Topic, source, target *Catalog) bool {
	if wasCopied(mirror, t, source) && (t.State() == mirrorapi.Stopping || t.State() == mirrorapi.Promoted || t.Recovering()) {
		return true
	}
	from := source.Topic(t.Name)
	return from != nil && from.Source().ClusterID == target.ClusterID && !t.State().ReadOnly()
}

func wasCopied(mirror string, t *Topic, source *Catalog) bool {
	return t.Source().ClusterID == source.ClusterID || t.Generation().Mirror == mirror
}

// mayBeSplit reports whether applications run in the target, or whether the mirror cannot rule that out.
func (s *ACLScope) mayBeSplit() bool { return s.Split || len(s.hidden) > 0 }

func (s *ACLScope) selected(topic string) (ok bool) {
	if s.err == nil {
		ok, s.err = s.Selected(topic)
	}
	return ok
}

// copies reports whether an ACL of the source belongs in the target. ACLs on the cluster do not, because
// they would make the source's administrators administrators of the target.
func (s *ACLScope) copies(r rule) bool {
	switch {
	case r.Resource == acl.Group || r.Resource == acl.TransactionalID:
		return true
	case r.Resource == acl.Cluster:
		return r.Operation == acl.IdempotentWrite
	case r.Resource != acl.Topic:
		return false
	case r.Pattern == acl.Prefixed:
		return s.selected(r.Name) || s.selected(r.Name+"x") || slices.ContainsFunc(s.Topics, func(t string) bool { return strings.HasPrefix(t, r.Name) })
	}
	if r.Name == acl.Everything || s.ofOneTopic(r) {
		return true
	}
	return s.selected(r.Name) && s.Target.Topic(r.Name) == nil && r.Name != mirrorinfo.Topic && !slices.Contains(s.hidden, r.Name)
}

// ofOneTopic reports whether an ACL applies only to a topic that follows the source.
func (s *ACLScope) ofOneTopic(r rule) bool {
	_, found := slices.BinarySearch(s.Topics, r.Name)
	return found && r.Resource == acl.Topic && r.Pattern == acl.Literal
}

// ACLPlan lists the changes of the target's ACLs.
type ACLPlan struct {
	Create, Delete []mirrorinfo.ACL
	// Withheld explains the changes that only an administrator of the target may make.
	Withheld []string
	// Shared explains the other differences that remain.
	Shared []string

	wanted   []rule // the source's ACLs, adjusted for the denials that are not copied
	held     []rule // the ACLs that stay as they are in the target, sorted
	followed []rule // the ACLs in scope that both clusters have afterwards
}

// plan compares sorted lists of ACLs. created lists those that the mirror has created.
func (s *ACLScope) plan(source, target, created []rule, seen map[rule]bool) (p ACLPlan) {
	guard := newLockoutGuard(target)
	wanted, unguarded := s.compensate(source, target, guard)
	if s.mayBeOpen {
		own := slices.DeleteFunc(without(target, created), isClosing)
		wanted = s.addClosing(wanted, source, target, own, guard)
	}
	source = wanted
	p.wanted = source
	for _, r := range source {
		switch {
		case !s.copies(r):
		case has(target, r):
			p.followed = append(p.followed, r)
		case s.mayBeSplit() && seen[r] && !s.ofOneTopic(r): // it was deleted in the target
		case r.Resource == acl.Cluster && !guard.clusterHasACL: // with allow.everyone.if.no.acl.found, it would close the cluster
		case guard.deniesAdministrator(r):
			p.Withheld = append(p.Withheld, fmt.Sprintf("the ACL (%s) is not copied, because it could lock out the mirror or an administrator", acl.Rule(r)))
		default:
			p.Create, p.followed = append(p.Create, r), append(p.followed, r)
		}
	}
	var gone []rule
	for _, r := range without(target, source) {
		_, inSource := unguarded[r]
		switch {
		case !has(created, r) && !(s.Final && seen[r] && s.copies(r)):
		case !s.mayBeSplit() || s.ofOneTopic(r):
			gone = append(gone, r)
		case inSource:
		case !s.Split:
			p.Withheld = append(p.Withheld, fmt.Sprintf("the source has deleted the ACL (%s), but it stays, because topic %s may have been promoted: "+
				"allow Describe and DescribeConfigs on that topic in the target", acl.Rule(r), s.hidden[0]))
		default:
			p.Shared = append(p.Shared, fmt.Sprintf("the source has deleted the ACL (%s), but it stays, because applications in the target may need it", acl.Rule(r)))
		}
	}
	rest := &acl.Authorizer{Rules: acl.Compile(toACLs(without(target, gone)))}
	for _, r := range gone {
		if !guard.needs(r, has(created, r), rest) {
			p.Delete = append(p.Delete, r)
		} else if _, inSource := unguarded[r]; !inSource {
			p.Withheld = append(p.Withheld, fmt.Sprintf("the source has deleted the ACL (%s), but it stays, because the mirror or an administrator may need it", acl.Rule(r)))
		}
	}
	p.explainUnguarded(unguarded, without(target, p.Delete), s.losesDenials)
	revoked := slices.DeleteFunc(without(target, source), func(r rule) bool {
		return r.Permission != acl.Allow || has(p.Delete, r) || !has(created, r) && !seen[r]
	})
	p.keepExceptions(revoked)
	return p
}

// keepExceptions keeps the denials that restrict a grant which stays although the source has revoked it.
// Their deletion would allow what the source has never allowed.
func (p *ACLPlan) keepExceptions(revoked []rule) {
	p.Delete = slices.DeleteFunc(p.Delete, func(r rule) bool {
		if r.Permission != acl.Deny {
			return false
		}
		i := slices.IndexFunc(revoked, func(grant rule) bool { return overlap(grant, r) })
		if i >= 0 {
			p.Shared = append(p.Shared, fmt.Sprintf("the source has deleted the ACL (%s), but it stays, because it restricts the ACL (%s)", acl.Rule(r), acl.Rule(revoked[i])))
		}
		return i >= 0
	})
}

// overlap reports whether two ACLs can apply to the same principal and resource. Any user can be a
// member of any group.
func overlap(a, b rule) bool {
	principals := a.Principal == b.Principal || a.Principal == everyone || b.Principal == everyone || acl.Rule(a).ForGroup() || acl.Rule(b).ForGroup()
	return a.Resource == b.Resource && principals && (includes(a, b) || includes(b, a))
}

// includes reports whether the resource pattern of outer covers the name of inner.
func includes(outer, inner rule) bool {
	if outer.Pattern == acl.Prefixed {
		return strings.HasPrefix(inner.Name, outer.Name)
	}
	return outer.Name == inner.Name || outer.Name == acl.Everything
}

// lockoutGuard protects the principals that may alter the target. Whoever copies ACLs is one of them, or
// a super user, whom no ACL can lock out.
type lockoutGuard struct {
	administrators []string
	clusterHasACL  bool
}

func newLockoutGuard(target []rule) (g lockoutGuard) {
	for _, r := range target {
		g.clusterHasACL = g.clusterHasACL || r.Resource == acl.Cluster
		if r.Resource == acl.Cluster && r.Permission == acl.Allow && (r.Operation == acl.Alter || r.Operation == acl.All) {
			g.administrators = append(g.administrators, r.Principal)
		}
	}
	return g
}

// mirrorUses reports whether a mirror or a cutover accesses resources of the ACL's type.
func mirrorUses(r rule) bool { return r.Resource == acl.Topic || r.Resource == acl.Group }

func (g lockoutGuard) deniesAdministrator(r rule) bool {
	if r.Permission != acl.Deny || !mirrorUses(r) {
		return false
	}
	if r.Principal == everyone {
		return r.Host == acl.Everything && len(g.administrators) > 0
	}
	if r.Principal == acl.GroupType+":"+acl.Everything {
		return slices.ContainsFunc(g.administrators, func(name string) bool { return acl.Rule{Principal: name}.ForGroup() })
	}
	return slices.Contains(g.administrators, r.Principal)
}

// needs reports whether an administrator would lose a permission with an ACL, after which only rest
// remains. The mirror has worked without the ACLs for everyone that it has created.
func (g lockoutGuard) needs(r rule, created bool, rest *acl.Authorizer) bool {
	if r.Permission != acl.Allow || !mirrorUses(r) || r.Principal == everyone && created {
		return false
	}
	return slices.ContainsFunc(g.administrators, func(name string) bool {
		who, _ := acl.ParsePrincipal(name) // the cluster has validated it
		return (r.Principal == name || r.Principal == everyone) && !rest.Allowed(acl.Caller{Principal: who, Host: r.Host}, r.Operation, r.Resource, r.Name)
	})
}

func toACLs(rules []rule) (converted []acl.Rule) {
	for _, r := range rules {
		converted = append(converted, acl.Rule(r))
	}
	return converted
}
