package service

import (
	"context"
	"errors"
	"slices"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/protocol/usergroups"
)

var errGroupsUnknown = errors.New("the cluster denies operations to user groups, but this service does not read the groups of tokens: set " +
	usergroups.ClaimProperty + " as on the brokers")

// withoutGroups returns a cache for the callers of a service that validates tokens but has no groups
// claim. It fails while those callers could bypass a denial that the brokers enforce.
func (b *aclCache) withoutGroups() *aclCache {
	return &aclCache{host: b.host, superUsers: b.superUsers, allowIfNoACL: b.allowIfNoACL, groupsUnknown: true, own: b.own, ids: map[[16]byte]string{}}
}

func (b *aclCache) checkGroupDenials(ctx context.Context, list []acl.Rule) error {
	if !slices.ContainsFunc(list, acl.Rule.DeniesGroup) {
		return nil
	}
	client, err := b.own()
	if err != nil {
		return err
	}
	assigned, err := usergroups.Assigned(ctx, client)
	if assigned {
		return errGroupsUnknown
	}
	return err
}

// checkForwarding applies the check of withoutGroups to a new caller, whose requests the service may
// forward to another service without a decision of its own.
func (b *aclCache) checkForwarding() error {
	if !b.groupsUnknown {
		return nil
	}
	_, err := b.rules(b.host.Life)
	return err
}
