package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

// ParseCaller returns the caller for an access check. The prefixes User: and Group: are optional. The
// principal Group:NAME stands for any member of that group.
func ParseCaller(principal, host string, groups []string) (who acl.Caller, err error) {
	p, typed := acl.ParsePrincipal(principal)
	if !typed {
		p = acl.User(principal)
	}
	var names []string
	if p.Type == acl.GroupType {
		names = append(names, p.Name)
	}
	for _, name := range groups {
		names = append(names, strings.TrimPrefix(strings.TrimSpace(name), acl.GroupType+":"))
	}
	set, err := acl.NewGroups(names...)
	return acl.Caller{Principal: p, Host: acl.Address(host), Groups: set}, err
}

// GroupsWarning returns a warning if the brokers assign no user groups, or else "".
func (c *Client) GroupsWarning(ctx context.Context) (string, error) {
	assigned, err := usergroups.Assigned(ctx, c.raw)
	if assigned || err != nil {
		return "", err
	}
	return "the brokers do not report that they assign user groups, so ACLs for groups may have no effect there: " +
		"Moldau needs " + usergroups.ClaimProperty, nil
}

// LosesGroupDenials reports whether the rules have a denial for a user group that any broker of the
// source enforces, and that any broker of the target would ignore.
func LosesGroupDenials(ctx context.Context, source, target *Client, rules []acl.Rule) (bool, error) {
	if !slices.ContainsFunc(rules, acl.Rule.DeniesGroup) {
		return false, nil
	}
	enforced, err := source.anyBroker(ctx, func(id int32) (bool, error) { return source.assignsGroups(ctx, id) })
	if !enforced {
		return false, err
	}
	return target.anyBroker(ctx, func(id int32) (bool, error) {
		assigned, err := target.assignsGroups(ctx, id)
		return !assigned, err
	})
}

func (c *Client) assignsGroups(ctx context.Context, broker int32) (bool, error) {
	return usergroups.Assigned(ctx, c.broker(broker))
}

// AccessCheck is an explained authorization decision.
type AccessCheck struct {
	acl.Decision
	// SuperUser is the deciding entry of super.users, if any.
	SuperUser acl.Principal
	// Notes explain how user groups affect the decision. Only tokens contain the groups, so the cluster
	// cannot look them up.
	Notes []string
}

// groupNotesMax is the maximum number of other groups that an AccessCheck names.
const groupNotesMax = 10

// CheckAccess evaluates the cluster's ACLs for one operation.
func (c *Client) CheckAccess(ctx context.Context, who acl.Caller, op acl.Operation, on acl.ResourceType, name string) (AccessCheck, error) {
	rules, err := c.ListACLs(ctx)
	if err != nil {
		return AccessCheck{}, err
	}
	authorizer, err := c.Authorizer(ctx, rules)
	if err != nil {
		return AccessCheck{}, err
	}
	check := AccessCheck{Decision: authorizer.Explain(who, op, on, name)}
	check.SuperUser, _ = authorizer.SuperUser(who)
	if who.Groups == "" {
		check.Notes = decisiveGroups(rules, func(groups acl.Groups) (acl.Decision, bool) {
			member := acl.Caller{Principal: who.Principal, Host: who.Host, Groups: groups}
			if authorizer.Allowed(member, op, on, name) == check.Allowed {
				return acl.Decision{}, false
			}
			return authorizer.Explain(member, op, on, name), true
		})
		return check, nil
	}
	warning, err := c.GroupsWarning(ctx)
	if warning != "" {
		check.Notes = []string{warning}
	}
	return check, err
}

// decisiveGroups describes the ACLs of the groups whose members get another decision.
func decisiveGroups(rules []acl.Rule, differs func(acl.Groups) (acl.Decision, bool)) (notes []string) {
	seen := map[string]bool{}
	for _, r := range rules {
		if !r.ForGroup() || seen[r.Principal] {
			continue
		}
		seen[r.Principal] = true
		d, found := differs(acl.Groups(strings.TrimPrefix(r.Principal, acl.GroupType+":")))
		if !found || d.Rule == nil || d.Rule.Principal != r.Principal {
			continue
		}
		if len(notes) == groupNotesMax {
			return append(notes, "the result also differs for further groups")
		}
		notes = append(notes, fmt.Sprintf("the result differs if the user is in %s (%s)", r.Principal, d.Rule))
	}
	return notes
}
