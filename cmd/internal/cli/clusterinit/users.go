package clusterinit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin"
)

// users makes the changes of a rotation in the cluster's users. Each method can be repeated.
type users struct {
	nodes
	client *admin.Client
	// services holds the usual user of each kind of service, whether or not it runs.
	services []string
}

// checkMembers rejects a running broker or a voter that the files do not describe, because it would be locked out.
func (u users) checkMembers(ctx context.Context) error {
	brokers, err := u.client.BrokerIDs(ctx)
	if err != nil {
		return err
	}
	quorum, err := u.client.DescribeQuorum(ctx)
	if err != nil {
		return err
	}
	for _, id := range slices.Concat(brokers, quorum.VoterIDs()) {
		if !slices.ContainsFunc(u.Hosts, func(h host) bool { return h.ID == int(id) }) {
			return fmt.Errorf("node %d is a member of the cluster, but not a host in %s, so it would be locked out: "+
				"decommission and stop it first", id, layoutFile)
		}
	}
	return nil
}

func (u users) setNodePassword(ctx context.Context, mechanism, password string) error {
	return u.client.SetCredentials(ctx, nodeUser, password, map[string]int32{mechanism: admin.SCRAMIterations})
}

// admitBoth lets all nodes accept the old and the new password of the nodes. A node otherwise accepts only the
// password in its own files. The interim users get their passwords from the nodes that start them.
func (u users) admitBoth(ctx context.Context) error {
	err := u.setNodePassword(ctx, usualMechanism, u.Old[nodeKey])
	if err != nil {
		return err
	}
	err = u.setNodePassword(ctx, interimMechanism, u.New[nodeKey])
	if err != nil {
		return err
	}
	for _, name := range u.services {
		rights, err := u.client.RightsOf(ctx, name)
		if err == nil {
			err = u.client.AddRights(ctx, rights.For(name+interimSuffix))
		}
		if err != nil {
			return fmt.Errorf("copy the rights of %s: %w", name, err)
		}
	}
	return nil
}

// checkInterimRights rejects rights that a service would lose when it returns to its usual user.
func (u users) checkInterimRights(ctx context.Context) error {
	for _, name := range u.services {
		exists, err := u.client.UserExists(ctx, name)
		if err != nil {
			return err
		}
		if !exists {
			continue
		}
		usual, err := u.client.RightsOf(ctx, name)
		if err != nil {
			return err
		}
		interim, err := u.client.RightsOf(ctx, name+interimSuffix)
		if err != nil {
			return err
		}
		extra := interim.Beyond(usual)
		if len(extra) > 0 {
			return fmt.Errorf("%s lacks these rights of %s: add them to the first, or remove them from the second: %s",
				name, interim.Name, strings.Join(extra, "; "))
		}
	}
	return nil
}

// revokeOld invalidates the old passwords. It sets a random password for the usual user of a service, which no
// instance uses now. The next restart sets the password that follows from the new secret.
func (u users) revokeOld(ctx context.Context) error {
	err := u.setNodePassword(ctx, usualMechanism, u.New[nodeKey])
	if err != nil {
		return err
	}
	for _, name := range u.services {
		exists, err := u.client.UserExists(ctx, name)
		if exists {
			err = u.client.SetPassword(ctx, name, rand.Text())
		}
		if err != nil {
			return fmt.Errorf("user %s: %w", name, err)
		}
	}
	for _, mechanism := range []string{usualMechanism, interimMechanism} {
		// An administrator who was removed, or who has chosen another password, stays as it is.
		isGenerated, err := u.signsIn(ctx, mechanism, u.Old[adminKey])
		if isGenerated {
			iterations := map[string]int32{mechanism: admin.SCRAMIterations}
			err = u.client.SetCredentials(ctx, adminUser, u.New[adminKey], iterations)
		}
		if err != nil {
			return fmt.Errorf("user %s: %w", adminUser, err)
		}
	}
	return nil
}

// signsIn reports whether the cluster accepts a password of the administrator.
func (u users) signsIn(ctx context.Context, mechanism, password string) (bool, error) {
	connector, err := u.connector(adminUser, mechanism, password)
	if err != nil {
		return false, err
	}
	client, err := connector.Connect(ctx)
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	client.Close()
	return true, nil
}

// removeInterim removes the interim users, and the stored passwords of the nodes. A stored password overrides the
// nodes' files, so it would lock them out of a cluster that is restored after the next rotation.
func (u users) removeInterim(ctx context.Context) error {
	for _, name := range u.services {
		rights, err := u.client.RightsOf(ctx, name+interimSuffix)
		if err == nil {
			err = u.removePassword(ctx, rights.Name)
		}
		if err == nil {
			err = u.client.RemoveRights(ctx, rights)
		}
		if err != nil {
			return fmt.Errorf("remove %s: %w", rights.Name, err)
		}
	}
	return u.removePassword(ctx, nodeUser)
}

// removePassword ignores the failure of a removal that has taken effect, because removing the nodes' user closes
// the connection that carries the request.
func (u users) removePassword(ctx context.Context, name string) error {
	err := u.client.DeleteUser(ctx, name, false)
	if err == nil || errors.Is(err, kerr.ResourceNotFound) {
		return nil
	}
	remaining, listErr := u.client.ListUsers(ctx)
	if listErr != nil || slices.ContainsFunc(remaining, func(user admin.User) bool { return user.User == name }) {
		return err
	}
	return nil
}
