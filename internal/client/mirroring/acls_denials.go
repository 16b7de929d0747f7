package mirroring

import (
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

// compensate adjusts the source's ACLs, so that the copies allow nothing that a denial which is not
// copied forbids. A denial for everyone is repeated for each user whose grant it restricts. Where that
// could lock out an administrator, the grant is removed, and unguarded maps it to the denial.
func (s *ACLScope) compensate(source, target []rule, guard lockoutGuard) (wanted []rule, unguarded map[rule]rule) {
	wanted, unguarded = slices.Clone(source), map[rule]rule{}
	for _, denial := range source {
		ofCluster := denial.Resource == acl.Cluster && denial.Permission == acl.Deny && denial.Operation == acl.All
		omitted := !has(target, denial) && (ofCluster || guard.deniesAdministrator(denial) && s.copies(denial))
		ignored := s.losesDenials && acl.Rule(denial).DeniesGroup() && s.copies(denial)
		if !omitted && !ignored {
			continue
		}
		for _, grant := range source {
			if !restricts(denial, grant) || !s.copies(grant) {
				continue
			}
			narrow := denial
			narrow.Principal = grant.Principal
			if ofCluster || denial.Principal != everyone || guard.deniesAdministrator(narrow) || slices.Contains(guard.administrators, everyone) {
				unguarded[grant] = denial
			} else {
				wanted = append(wanted, narrow)
			}
		}
	}
	wanted = slices.DeleteFunc(wanted, func(r rule) bool {
		_, found := unguarded[r]
		return found
	})
	slices.SortFunc(wanted, compareRules)
	return slices.Compact(wanted), unguarded
}

// restricts reports whether a denial can forbid something that a grant allows.
func restricts(denial, grant rule) bool {
	if grant.Permission != acl.Allow || !overlap(denial, grant) {
		return false
	}
	switch denial.Operation {
	case acl.All, grant.Operation:
		return true
	case acl.Describe:
		return slices.Contains([]acl.Operation{acl.All, acl.Read, acl.Write, acl.Delete, acl.Alter}, grant.Operation)
	case acl.DescribeConfigs:
		return grant.Operation == acl.All || grant.Operation == acl.AlterConfigs
	}
	return grant.Operation == acl.All
}

// explainUnguarded reports the grants that compensate has removed. remaining is what the target keeps.
func (p *ACLPlan) explainUnguarded(unguarded map[rule]rule, remaining []rule, losesDenials bool) {
	for _, grant := range slices.SortedFunc(maps.Keys(unguarded), compareRules) {
		format := "the ACL (%s) is not copied, because the target does not have the ACL (%s), which restricts it"
		if has(remaining, grant) {
			format = "the target allows more than the source, because it has the ACL (%s) without the ACL (%s), which restricts it"
		}
		if losesDenials && acl.Rule(unguarded[grant]).ForGroup() {
			format = "the ACL (%s) is not copied"
			if has(remaining, grant) {
				format = "the ACL (%s) allows more in the target than in the source"
			}
			format += ", because the target cannot enforce the ACL (%s), which restricts it: its brokers need " + usergroups.ClaimProperty
		}
		p.Withheld = append(p.Withheld, fmt.Sprintf(format, acl.Rule(grant), acl.Rule(unguarded[grant])))
	}
}
