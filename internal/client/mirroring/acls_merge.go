package mirroring

import (
	"fmt"
	"maps"
	"slices"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
)

// merge plans as if the source agreed with the target on the held ACLs. A reversal decides which those
// are. They stay held until both clusters agree, so that neither the mirror nor a promotion undoes that.
// See docs/adr/0086-final-state-of-a-cutover.md.
func (s *ACLScope) merge(source, target, created []rule, seen *mirrorinfo.Seen) ACLPlan {
	missing, extra := without(source, target), without(target, source)
	differences := slices.SortedFunc(slices.Values(slices.Concat(missing, extra)), compareRules)
	reasons := map[rule]string{}
	for _, r := range differences {
		if seen.Held[r] {
			reasons[r] = "'moldau mirror reverse' has decided so"
		}
	}
	if s.Reversing {
		own := slices.DeleteFunc(without(extra, created), func(r rule) bool { return seen.ACLs[r] })
		reasons = s.hold(missing, extra, own, target)
	}
	arriving := slices.DeleteFunc(slices.Clone(missing), func(r rule) bool { return reasons[r] != "" || !s.copies(r) })
	var held []rule
	var notes []string
	shared := maps.Clone(seen.ACLs)
	for _, r := range differences {
		if reasons[r] == "" {
			continue
		}
		format := "the source has deleted the ACL (%s), but it stays, because %s"
		if has(missing, r) {
			format = "the ACL (%s) is not copied, because %s"
			if grant, found := restricted(r, arriving); found && r.Permission == acl.Deny {
				notes = append(notes, fmt.Sprintf("the target has deleted the ACL (%s), but needs it again, because it restricts the new ACL (%s)", acl.Rule(r), acl.Rule(grant)))
				delete(shared, r) // or the plan could keep the deletion
				continue
			}
		}
		held = append(held, r)
		if s.copies(r) {
			notes = append(notes, fmt.Sprintf(format, acl.Rule(r), reasons[r]))
		}
	}
	source = slices.Concat(without(source, held), without(held, missing))
	slices.SortFunc(source, compareRules)
	p := s.plan(source, target, created, shared)
	p.held, p.Shared = held, slices.Concat(p.Shared, notes, s.explainReach(p.Create))
	return p
}

// hold returns the differences that a reversal must not carry back, with the reasons. Only the source has
// missing, and only the target has extra, of which the source has never had own. It includes ACLs outside
// the scope, because the mirror may have another scope.
func (s *ACLScope) hold(missing, extra, own, target []rule) map[rule]string {
	reasons := map[rule]string{}
	deleted := without(slices.SortedFunc(maps.Keys(s.Ancestor), compareRules), target)
	for _, r := range missing {
		revoked := slices.IndexFunc(deleted, func(old rule) bool { return old.Permission == acl.Allow && restricts(old, r) })
		switch {
		case s.Ancestor[r]:
			reasons[r] = "the target has deleted it since the last copy"
		case r.Permission != acl.Allow:
		case s.Ancestor == nil:
			reasons[r] = "it is unknown whether the target has revoked it"
		case revoked >= 0:
			reasons[r] = fmt.Sprintf("it overlaps the ACL (%s), which the target has revoked", acl.Rule(deleted[revoked]))
		case s.mayBeSplit() && (r.Resource != acl.Topic || r.Pattern != acl.Literal || r.Name == acl.Everything):
			reasons[r] = "only some topics are reversed, and it could give access to the target's other applications"
		}
	}
	for _, r := range extra {
		grant, found := restricted(r, own)
		twin := slices.IndexFunc(deleted, func(old rule) bool { return old.Permission == acl.Deny && has(missing, old) && overlap(old, r) })
		switch {
		case r.Permission != acl.Deny || !s.Ancestor[r]:
		case found:
			reasons[r] = fmt.Sprintf("it restricts the ACL (%s), which only the target has", acl.Rule(grant))
		case twin >= 0: // each cluster relies on the denial that the other has deleted
			reasons[r] = fmt.Sprintf("it overlaps the ACL (%s), which the target has deleted", acl.Rule(deleted[twin]))
		}
	}
	return reasons
}

// restricted returns the first grant that a denial restricts.
func restricted(denial rule, rules []rule) (grant rule, found bool) {
	i := slices.IndexFunc(rules, func(r rule) bool { return restricts(denial, r) })
	if i < 0 {
		return rule{}, false
	}
	return rules[i], true
}

// explainReach reports the grants with which a reversal opens a topic that has never been mirrored.
func (s *ACLScope) explainReach(created []rule) (notes []string) {
	for _, r := range created {
		if !s.Reversing || r.Resource != acl.Topic || r.Permission != acl.Allow {
			continue
		}
		i := slices.IndexFunc(s.Target.Topics, func(t *Topic) bool {
			_, follows := slices.BinarySearch(s.Topics, t.Name)
			return !follows && !t.State().ReadOnly() && includes(r, rule{Name: t.Name})
		})
		if i >= 0 {
			notes = append(notes, fmt.Sprintf("the new ACL (%s) also gives access to topics that are not reversed, such as %s", acl.Rule(r), s.Target.Topics[i].Name))
		}
	}
	return notes
}
