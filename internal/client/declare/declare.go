package declare

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/base/retry"
	"github.com/moldau/moldau/internal/base/sleep"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/balance/moves"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
)

// ErrNoSecret matches the error of Options.Secrets for a source that does not exist.
var ErrNoSecret = errors.New("the secret does not exist")

// Target is a cluster with its services.
type Target struct {
	Admin *admin.Client
	// Registry and Connect are nil if the address of the service is unknown.
	Registry *registryclient.Client
	Connect  *connectclient.Client
	// CheckPassword reports whether a user can authenticate with a password. If it is nil or fails,
	// the passwords of existing users cannot be compared.
	CheckPassword func(ctx context.Context, user, mechanism, password string) (bool, error)
	// Caller is the principal of Admin, such as "User:admin", or "" if it is unknown.
	Caller string
	// Moves limits the replica moves that change a replication factor.
	Moves moves.Limits
}

// Options configures Prepare.
type Options struct {
	// Secrets returns the value of a secret.
	Secrets func(resource.SecretSource) (string, error)
	// UpdateSecrets writes the secrets that cannot be compared with their current values.
	UpdateSecrets bool
	// Prune selects the objects that are deleted if no resource declares them.
	Prune Scope
	// Operator is set by the Kubernetes operator, which may change the objects that it manages.
	Operator bool
	// StorePassword saves the generated password of a new user whose resource names no password. Execute
	// calls it before it creates the user. Without it, such a user is invalid. Secrets must afterwards
	// return the password for the key "password" of the Secret with the name of the resource.
	StorePassword func(name, password string) error
	// CheckGrants can reject the ACLs that the resources declare, including those of tenants. It may be nil.
	CheckGrants func([]acl.Rule) error
}

// Prepare returns the changes that bring the target to the state that the resources describe. It
// changes nothing. If resources are at fault, the error is of type resource.Problems.
func Prepare(ctx context.Context, t *Target, resources []resource.Resource, opts Options) (*Plan, error) {
	if err := resource.Validate(resources); err != nil {
		return nil, err
	}
	want, err := desire(resources, opts)
	if err != nil {
		return nil, err
	}
	if opts.CheckGrants != nil {
		if err := opts.CheckGrants(want.allRules()); err != nil {
			return nil, err
		}
	}
	have, err := observe(ctx, t, want, opts.Prune)
	if err != nil {
		return nil, err
	}
	plan, problems := compare(want, have, opts, t.Caller)
	if len(plan.Changes) > 0 { // most runs change nothing, and need not read the owners
		have.owners, err = t.Admin.ReadOwners(ctx)
		plan, problems = compare(want, have, opts, t.Caller)
		if err != nil {
			plan.Warnings = append(plan.Warnings, resource.Problem{Message: "cannot check whether the operator or MirrorMaker would undo the changes: " + err.Error()})
		}
	}
	rejected, err := verify(ctx, t, plan)
	if err != nil {
		return nil, err
	}
	for _, p := range rejected {
		p.Message = want.scrub(p.Message)
		problems = append(problems, p)
	}
	if err := problems.Err(); err != nil {
		return nil, err
	}
	return plan, nil
}

// pollInterval is the pause before a request is repeated because a change has not taken effect.
const pollInterval = 100 * time.Millisecond

// awaitIntervalMax is the longest pause between two checks of a plan's result.
const awaitIntervalMax = 5 * time.Second

// Await waits until the target shows the result of an executed plan, because brokers learn of changes
// asynchronously. It returns the changes that are still missing when ctx ends.
func Await(ctx context.Context, t *Target, plan *Plan) (missing []*Change, err error) {
	opts := plan.opts
	opts.UpdateSecrets = false
	for delay := pollInterval; ; delay = retry.Between(pollInterval, awaitIntervalMax).Next(delay) {
		have, err := observe(ctx, t, plan.want, opts.Prune)
		if err == nil {
			have.owners = plan.owners
			next, _ := compare(plan.want, have, opts, t.Caller)
			if missing = next.Changes; len(missing) == 0 {
				return nil, nil
			}
		}
		if sleep.For(ctx, delay) != nil {
			if len(missing) > 0 {
				return missing, nil
			}
			return nil, err
		}
	}
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
