package mirroring

import (
	"slices"

	"github.com/moldau/moldau/acl"
)

// With allow.everyone.if.no.acl.found, a resource without ACLs is open to all users. If the mirror
// withholds all ACLs of a resource, it therefore creates a closing ACL, which applies to no real user.

// closingPrincipal is the principal of a closing ACL.
const closingPrincipal = "User:moldau-mirror-closed"

func isClosing(r rule) bool { return r.Principal == closingPrincipal }

// addClosing returns wanted with a closing ACL for each resource pattern that has ACLs in the source
// and would have none in the target. own lists the target's ACLs that the mirror has not created.
func (s *ACLScope) addClosing(wanted, source, target, own []rule, guard lockoutGuard) []rule {
	arriving := slices.DeleteFunc(slices.Clone(wanted), func(r rule) bool {
		return !s.copies(r) || (guard.deniesAdministrator(r) && !has(target, r))
	})
	present := slices.Concat(arriving, own)
	for _, r := range without(source, arriving) {
		covers := func(other rule) bool {
			isWideEnough := other.Pattern == acl.Prefixed || other.Name == acl.Everything || r.Pattern == acl.Literal
			return other.Resource == r.Resource && isWideEnough && includes(other, r)
		}
		if r.Resource != acl.Cluster && s.copies(r) && !slices.ContainsFunc(present, covers) {
			wanted = append(wanted, rule{
				Resource: r.Resource, Name: r.Name, Pattern: r.Pattern,
				Principal: closingPrincipal, Host: acl.Everything, Operation: acl.All, Permission: acl.Deny,
			})
		}
	}
	slices.SortFunc(wanted, compareRules)
	return slices.Compact(wanted)
}
