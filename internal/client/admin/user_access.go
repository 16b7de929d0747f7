package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/tenant"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// UserAccess is the access that belongs to a user's name. It outlives the user's password.
type UserAccess struct {
	// Grants holds the allowing ACLs, without those of tenants.
	Grants []acl.Rule
	// Tenants holds the names of the tenants that have the user as a member.
	Tenants   []string
	SuperUser bool
}

// Removable describes the ACLs and the memberships, one per line.
func (a UserAccess) Removable() (lines []string) {
	for _, r := range a.Grants {
		lines = append(lines, r.String())
	}
	for _, name := range a.Tenants {
		lines = append(lines, "member of tenant "+name)
	}
	return lines
}

// Lines is like Removable, but also reports a super user.
func (a UserAccess) Lines() []string {
	if a.SuperUser {
		return append(a.Removable(), "all permissions, because super.users lists this name")
	}
	return a.Removable()
}

// AccessOf returns the access of a user's name. It is empty if the cluster has no authorizer.
func (c *Client) AccessOf(ctx context.Context, name string) (access UserAccess, err error) {
	rules, err := c.ListACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return access, nil
	}
	if err != nil {
		return access, err
	}
	who := acl.User(name)
	access.Grants = slices.DeleteFunc(rules, func(r acl.Rule) bool {
		return r.Principal != who.String() || r.Permission != acl.Allow
	})
	tenants, err := c.visibleTenants(ctx)
	if err != nil {
		return access, err
	}
	for _, t := range tenants {
		if slices.Contains(t.Members, who) {
			implied := t.Rules()
			isImplied := func(r acl.Rule) bool { return slices.Contains(implied, r) }
			access.Tenants = append(access.Tenants, t.Name)
			access.Grants = slices.DeleteFunc(access.Grants, isImplied)
		}
	}
	authorizer, err := c.Authorizer(ctx, nil)
	if err != nil {
		return access, err
	}
	access.SuperUser = slices.Contains(authorizer.SuperUsers, who)
	return access, nil
}

// visibleTenants is like ListTenants, but returns none if the cluster has no tenants or hides them from the caller.
func (c *Client) visibleTenants(ctx context.Context) ([]Tenant, error) {
	tenants, err := c.ListTenants(ctx)
	if errors.Is(err, ErrTenantsUnsupported) || IsUnsupported(err) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, nil
	}
	return tenants, err
}

// RemoveAccess deletes a user's grants and memberships. The denials remain, because the same name can still
// authenticate with a certificate or a token.
func (c *Client) RemoveAccess(ctx context.Context, name string, access UserAccess) error {
	leave := kadm.AlterConfig{Op: kadm.SubtractConfig, Name: tenant.Members, Value: new(acl.User(name).String())}
	for _, t := range access.Tenants {
		err := c.AlterTenant(ctx, t, []kadm.AlterConfig{leave}, false)
		if err != nil {
			return err
		}
	}
	_, err := c.DeleteACLs(ctx, access.Grants)
	return err
}

// ErrTenantACL matches the error for the deletion of an ACL that belongs to a tenant.
var ErrTenantACL = errors.New("the ACL belongs to a tenant")

// CheckNotOfTenant returns an error if one of the ACLs belongs to the member of a tenant. Without that ACL, the tenant
// would list a member who has no access.
func (c *Client) CheckNotOfTenant(ctx context.Context, rules []acl.Rule) error {
	tenants, err := c.visibleTenants(ctx)
	for _, t := range tenants {
		for _, r := range t.Rules() {
			if slices.Contains(rules, r) {
				return detailf(ErrTenantACL, "the ACL belongs to the tenant %s: to remove it, "+
					"run `moldau tenant update %[1]s --remove-member %s`", t.Name, r.Principal)
			}
		}
	}
	return err
}

// IsLastAdministrator reports whether a user may manage users and ACLs, and no other person with a password may.
// caller is the name of the client's own user, or "". The caller counts as an administrator, because the cluster
// can hide its super users.
func (c *Client) IsLastAdministrator(ctx context.Context, name, caller string) (bool, error) {
	users, err := c.ListUsers(ctx)
	if err != nil {
		return false, err
	}
	rules, err := c.ListACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) { // every user administers the cluster
		return name == caller && !slices.ContainsFunc(users, func(u User) bool { return isOtherPerson(u, name) }), nil
	}
	if err != nil {
		return false, err
	}
	authorizer, err := c.Authorizer(ctx, rules)
	if err != nil {
		return false, err
	}
	administers := func(user string) bool {
		who := acl.Caller{Principal: acl.User(user)}
		return user == caller || authorizer.Allowed(who, acl.Alter, acl.Cluster, acl.ClusterName)
	}
	remains := func(u User) bool { return isOtherPerson(u, name) && administers(u.User) }
	return administers(name) && !slices.ContainsFunc(users, remains), nil
}

func isOtherPerson(u User, than string) bool {
	return u.User != than && !strings.HasPrefix(u.User, rulecheck.ReservedPrefix)
}

// CheckDenials returns an error for the denial of a super user, to whom no ACL applies. If the cluster does not show
// its super users, it returns nil.
func (c *Client) CheckDenials(ctx context.Context, rules []acl.Rule) error {
	isDenial := func(r acl.Rule) bool { return r.Permission == acl.Deny }
	if !slices.ContainsFunc(rules, isDenial) {
		return nil
	}
	authorizer, err := c.Authorizer(ctx, nil)
	if err != nil {
		return nil // the creation of the ACLs reports a cluster that fails
	}
	for _, r := range rules {
		who, _ := acl.ParsePrincipal(r.Principal)
		if isDenial(r) && slices.Contains(authorizer.SuperUsers, who) {
			return fmt.Errorf("no ACL applies to the super user %s: remove it from super.users on all nodes", who)
		}
	}
	return nil
}
