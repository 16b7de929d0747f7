package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/base/timeout"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/security/denial"
)

// Owner is a user for whom a service continues to work after the request. Services store it.
type Owner struct {
	Name string `json:"name"`
	// Groups holds the groups of the token with which the user became the owner.
	Groups acl.Groups `json:"groups,omitempty"`
	// HadPassword makes the removal of the password end the access. Other users have no account to remove.
	HadPassword bool `json:"hadPassword,omitempty"`
}

// Owner returns the caller as an owner. It has no name for a nil Caller, and for a token that the cluster validates.
func (c *Caller) Owner() Owner {
	if c == nil {
		return Owner{}
	}
	return Owner{Name: c.Name, Groups: c.who.Groups}
}

// ErrPermissionsHidden reports that the service's user may not read the permissions of other users.
var ErrPermissionsHidden = errors.New("this service's user needs Describe and DescribeConfigs on the cluster")

// Permissions is the access of all users to topics at one time. It decides for owners, whose credentials a service
// does not keep.
type Permissions struct {
	authorizer *acl.Authorizer
	passwords  map[string]bool // the users who have a password
	// passwordsOnly reports that a user without a password cannot call this service.
	passwordsOnly bool
}

// ReadPermissions reads the current permissions with the service's own credentials.
func (h *Host) ReadPermissions(ctx context.Context) (*Permissions, error) {
	ctx, cancel := timeout.Context(ctx, h.Clock, callerTimeout)
	defer cancel()
	c := h.httpServer.callers
	p := &Permissions{passwords: map[string]bool{}}
	err := errors.Join(c.readPasswords(ctx, p), c.readRules(ctx, p))
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, ErrPermissionsHidden
	}
	return p, err
}

func (c *callers) readPasswords(ctx context.Context, p *Permissions) error {
	if c.passwords != nil {
		p.passwordsOnly = true
		for name := range c.passwords.current() { //det:ok builds a map
			p.passwords[name] = true
		}
		return nil
	}
	if c.method != "BASIC" {
		return nil
	}
	client, err := c.rules.own()
	if err != nil {
		return err
	}
	users, err := admin.NewClient(client, callerTimeout).ListUsers(ctx)
	for _, u := range users {
		p.passwords[u.User] = true
	}
	p.passwordsOnly = strings.HasPrefix(c.host.clients.security.mechanism, "SCRAM-")
	return err
}

func (c *callers) readRules(ctx context.Context, p *Permissions) error {
	p.authorizer = &acl.Authorizer{AllowUnspoken: true}
	if c.passwordRules.allowAll {
		return nil
	}
	client, err := c.rules.own()
	if err != nil {
		return err
	}
	cluster := admin.NewClient(client, callerTimeout)
	rules, err := cluster.ListACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	}
	if err != nil {
		return err
	}
	p.authorizer, err = cluster.Authorizer(ctx, fromAnyHost(rules))
	if err != nil {
		return err
	}
	p.authorizer.SuperUsers = append(p.authorizer.SuperUsers, c.rules.superUsers...) // Apache Kafka hides its own
	p.authorizer.AllowUnspoken = p.authorizer.AllowUnspoken || c.rules.allowIfNoACL
	return nil
}

// fromAnyHost returns the ACLs of topics for an owner, who connects from no host. A grant applies whatever its host
// is, and a denial only if it has all hosts.
func fromAnyHost(rules []acl.Rule) []acl.Rule {
	rules = slices.DeleteFunc(rules, func(r acl.Rule) bool { return r.Resource != acl.Topic })
	for i, r := range rules {
		if r.Permission == acl.Allow {
			rules[i].Host = acl.Everything
		}
	}
	return rules
}

// Complete returns the owner as it is stored.
func (p *Permissions) Complete(o Owner) Owner {
	o.HadPassword = p.passwords[o.Name]
	return o
}

// Check returns an error unless an owner exists, and may perform an operation on all topics.
func (p *Permissions) Check(o Owner, op acl.Operation, topics []string) error {
	if (p.passwordsOnly || o.HadPassword) && !p.passwords[o.Name] {
		return fmt.Errorf("the user %s does not exist", o.Name)
	}
	who := acl.Caller{Principal: acl.User(o.Name), Groups: o.Groups}
	for _, topic := range topics {
		if !p.authorizer.Allowed(who, op, acl.Topic, topic) {
			needed := denial.Permission{User: o.Name, Operation: op, Resource: acl.Topic, Name: topic}
			return fmt.Errorf("the user %s may not %s the topic %s%s",
				o.Name, strings.ToLower(op.String()), topic, needed.Remedy())
		}
	}
	return nil
}
