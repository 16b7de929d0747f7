package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// SCRAMIterations is the iteration count of new credentials. It sets the cost of
// guessing the password of a stolen credential, and is within Kafka's limits.
const SCRAMIterations = 8192

// User is a user with SCRAM credentials.
type User struct {
	User       string         `json:"user"`
	Mechanisms map[string]int `json:"iterationsByMechanism"` // iteration counts by SASL mechanism
}

// ListUsers returns the users that have SCRAM credentials, sorted by name.
func (c *Client) ListUsers(ctx context.Context) ([]User, error) {
	all, err := c.adm.DescribeUserSCRAMs(ctx)
	if err != nil {
		return nil, RequestError(err, "")
	}
	users := []User{}
	for _, u := range all.Sorted() {
		if u.Err != nil {
			return nil, RequestError(u.Err, u.ErrMessage)
		}
		user := User{User: u.User, Mechanisms: map[string]int{}}
		for _, credential := range u.CredInfos {
			user.Mechanisms[credential.Mechanism.String()] = int(credential.Iterations)
		}
		users = append(users, user)
	}
	return users, nil
}

// UserExists reports whether a user has SCRAM credentials.
func (c *Client) UserExists(ctx context.Context, name string) (bool, error) {
	credentials, err := c.credentials(ctx, name)
	if errors.Is(err, kerr.ResourceNotFound) {
		return false, nil
	}
	return len(credentials) > 0, err
}

func (c *Client) credentials(ctx context.Context, name string) ([]kadm.CredInfo, error) {
	all, err := c.adm.DescribeUserSCRAMs(ctx, name)
	if err != nil {
		return nil, RequestError(err, "")
	}
	return all[name].CredInfos, RequestError(all[name].Err, all[name].ErrMessage)
}

// SetPassword creates a user or replaces the user's password. It sets
// credentials for both SCRAM mechanisms, so that clients can use either.
func (c *Client) SetPassword(ctx context.Context, name, password string) error {
	return c.SetCredentials(ctx, name, password, map[string]int32{kadm.ScramSha256.String(): SCRAMIterations, kadm.ScramSha512.String(): SCRAMIterations})
}

// SetCredentials is like SetPassword for the given mechanisms and iteration counts.
func (c *Client) SetCredentials(ctx context.Context, name, password string, iterations map[string]int32) error {
	var upserts []kadm.UpsertSCRAM
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		if n, ok := iterations[m.String()]; ok {
			upserts = append(upserts, kadm.UpsertSCRAM{User: name, Mechanism: m, Iterations: n, Password: password})
		}
	}
	return alterCredentials(upserts, func(upserts ...kadm.UpsertSCRAM) (kadm.AlteredUserSCRAMs, error) {
		return c.adm.AlterUserSCRAMs(ctx, nil, upserts)
	})
}

// DeleteUser deletes all SCRAM credentials of a user. Moldau then closes the
// user's connections. If dryRun is true, DeleteUser only checks that the user exists.
func (c *Client) DeleteUser(ctx context.Context, name string, dryRun bool) error {
	credentials, err := c.credentials(ctx, name)
	if err != nil || dryRun {
		return err
	}
	var mechanisms []string
	for _, credential := range credentials {
		mechanisms = append(mechanisms, credential.Mechanism.String())
	}
	return c.DeleteCredentials(ctx, name, mechanisms)
}

// DeleteCredentials deletes a user's credentials for the given SCRAM mechanisms.
func (c *Client) DeleteCredentials(ctx context.Context, name string, mechanisms []string) error {
	var deletions []kadm.DeleteSCRAM
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		if slices.Contains(mechanisms, m.String()) {
			deletions = append(deletions, kadm.DeleteSCRAM{User: name, Mechanism: m})
		}
	}
	return alterCredentials(deletions, func(deletions ...kadm.DeleteSCRAM) (kadm.AlteredUserSCRAMs, error) {
		return c.adm.AlterUserSCRAMs(ctx, deletions, nil)
	})
}

// alterCredentials sends all changes in one request. If the cluster accepts only
// one change per user in a request, it sends the changes one at a time.
func alterCredentials[Change any](changes []Change, send func(...Change) (kadm.AlteredUserSCRAMs, error)) error {
	all, err := send(slices.Clone(changes)...) // kadm modifies its argument
	if err != nil || !errors.Is(all.Error(), kerr.DuplicateResource) {
		return scramError(all, err)
	}
	for _, change := range changes {
		if err := scramError(send(change)); err != nil {
			return err
		}
	}
	return nil
}

func scramError(all kadm.AlteredUserSCRAMs, err error) error {
	if err != nil {
		return RequestError(err, "")
	}
	for _, r := range all.Sorted() {
		if r.Err != nil {
			return RequestError(r.Err, r.ErrMessage)
		}
	}
	return nil
}
