package declare

import (
	"context"
	"fmt"
	"slices"

	"github.com/moldau/moldau/acl"
)

// restrictFirst creates all denials of a stage, or deletes all of its grants, if the stage changes ACLs
// of a user group. Each change covers one principal, but a member is subject to the ACLs of several.
// restrictFirst returns the changes that may run. After a failure, those include no ACLs.
func (e execution) restrictFirst(ctx context.Context, changes []*Change) []*Change {
	var created, deleted []acl.Rule
	var ofACLs, others []*Change
	for _, c := range changes {
		switch op := c.op.(type) {
		case createACLs:
			created, ofACLs = append(created, op.rules...), append(ofACLs, c)
		case deleteACLs:
			deleted, ofACLs = append(deleted, op.rules...), append(ofACLs, c)
		default:
			others = append(others, c)
		}
	}
	if ctx.Err() != nil || !slices.ContainsFunc(slices.Concat(created, deleted), acl.Rule.ForGroup) {
		return changes
	}
	err := createACLs{withPermission(created, acl.Deny)}.run(ctx, e.t)
	if err == nil {
		err = deleteACLs{withPermission(deleted, acl.Allow)}.run(ctx, e.t)
	}
	if err == nil {
		return changes
	}
	for _, c := range ofACLs {
		e.record(c, fmt.Errorf("the changes that restrict access must succeed first: %w", err))
	}
	return others
}

func withPermission(rules []acl.Rule, p acl.Permission) []acl.Rule {
	return slices.DeleteFunc(slices.Clone(rules), func(r acl.Rule) bool { return r.Permission != p })
}
