package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/tenant"
)

// UserRights holds all that the cluster stores for a user's name, except its password.
type UserRights struct {
	Name string
	UserAccess
	Denials []acl.Rule
	// Quotas holds the quotas of the user, and those of the user with a client ID.
	Quotas []UserQuota
}

// UserQuota is one quota of a user.
type UserQuota struct {
	// Others holds the components of the entity besides the user.
	Others kadm.ClientQuotaEntity
	kadm.ClientQuotaValue
}

func (q UserQuota) String() string {
	text := fmt.Sprintf("quota %s=%.15g", q.Key, q.Value)
	if len(q.Others) > 0 {
		text += " with " + q.Others.String()
	}
	return text
}

// RightsOf returns the rights of a user's name.
func (c *Client) RightsOf(ctx context.Context, name string) (r UserRights, err error) {
	r.Name = name
	r.UserAccess, err = c.AccessOf(ctx, name)
	if err != nil {
		return r, err
	}
	rules, err := c.ListACLs(ctx)
	if err != nil && !errors.Is(err, kerr.SecurityDisabled) {
		return r, err
	}
	r.Denials = slices.DeleteFunc(rules, func(rule acl.Rule) bool {
		return rule.Principal != acl.User(name).String() || rule.Permission != acl.Deny
	})
	quotas, err := c.ListQuotas(ctx)
	isUser := func(part kadm.ClientQuotaEntityComponent) bool {
		return part.Type == "user" && part.Name != nil && *part.Name == name
	}
	for _, q := range quotas {
		if !slices.ContainsFunc(q.Entity, isUser) {
			continue
		}
		others := slices.DeleteFunc(q.Entity, isUser)
		for _, value := range q.Values {
			r.Quotas = append(r.Quotas, UserQuota{others, value})
		}
	}
	return r, err
}

// For returns the same rights for another name.
func (r UserRights) For(name string) UserRights {
	r.Name = name
	for _, rules := range []*[]acl.Rule{&r.Grants, &r.Denials} {
		*rules = slices.Clone(*rules)
		for i := range *rules {
			(*rules)[i].Principal = acl.User(name).String()
		}
	}
	return r
}

// Lines describes the rights, one per line.
func (r UserRights) Lines() []string {
	lines := r.UserAccess.Lines()
	for _, rule := range r.Denials {
		lines = append(lines, rule.String())
	}
	for _, q := range r.Quotas {
		lines = append(lines, q.String())
	}
	return lines
}

// Beyond describes the rights that another user does not have, one per line.
func (r UserRights) Beyond(other UserRights) []string {
	shared := other.For(r.Name).Lines()
	return slices.DeleteFunc(r.Lines(), func(line string) bool { return slices.Contains(shared, line) })
}

// AddRights adds rights to their name. The limits come first, so that a failure never leaves more access than
// the rights have. It cannot make a super user.
func (c *Client) AddRights(ctx context.Context, r UserRights) error {
	err := c.alterUserQuotas(ctx, r, false)
	if err != nil {
		return err
	}
	err = c.CreateACLs(ctx, slices.Concat(r.Denials, r.Grants))
	if err != nil {
		return err
	}
	join := kadm.AlterConfig{Op: kadm.AppendConfig, Name: tenant.Members, Value: new(acl.User(r.Name).String())}
	for _, name := range r.Tenants {
		err := c.AlterTenant(ctx, name, []kadm.AlterConfig{join}, false)
		if err != nil {
			return err
		}
	}
	return nil
}

// RemoveRights removes rights from their name. The limits come last.
func (c *Client) RemoveRights(ctx context.Context, r UserRights) error {
	err := c.RemoveAccess(ctx, r.Name, r.UserAccess)
	if err != nil {
		return err
	}
	_, err = c.DeleteACLs(ctx, r.Denials)
	if err != nil {
		return err
	}
	return c.alterUserQuotas(ctx, r, true)
}

func (c *Client) alterUserQuotas(ctx context.Context, r UserRights, remove bool) error {
	for _, q := range r.Quotas {
		err := c.AlterQuota(ctx, kadm.AlterClientQuotaEntry{
			Entity: append(kadm.ClientQuotaEntity{{Type: "user", Name: &r.Name}}, q.Others...),
			Ops:    []kadm.AlterClientQuotaOp{{Key: q.Key, Value: q.Value, Remove: remove}},
		}, false)
		if err != nil {
			return fmt.Errorf("%s: %w", q, err)
		}
	}
	return nil
}
