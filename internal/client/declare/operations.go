package declare

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
)

// alterConfig changes the object of a KafkaConfig that Kafka's protocol defines.
type alterConfig struct {
	name  string // as in its ID
	edits []kadm.AlterConfig
}

func (op alterConfig) resource() admin.ConfigResource {
	configType, name := splitConfigName(op.name)
	return admin.ConfigResource{Type: configKindOf(configType).resource, Name: name}
}

func (op alterConfig) run(ctx context.Context, t *Target) error {
	return alterConfigs(ctx, t, op.resource(), op.edits, false)
}

func alterConfigs(ctx context.Context, t *Target, r admin.ConfigResource, edits []kadm.AlterConfig, validateOnly bool) error {
	ctx, cancel := t.Admin.Bound(ctx)
	defer cancel()
	return t.Admin.EditConfigs(ctx, r, edits, validateOnly)
}

// alterTenant changes a tenant, or the topic policy of the cluster if the name is empty.
type alterTenant struct {
	name  string
	edits []kadm.AlterConfig
}

func (op alterTenant) run(ctx context.Context, t *Target) error {
	ctx, cancel := t.Admin.Bound(ctx)
	defer cancel()
	return t.Admin.AlterTenant(ctx, op.name, op.edits, false)
}

type alterQuota kadm.AlterClientQuotaEntry

func (op alterQuota) run(ctx context.Context, t *Target) error { return op.send(ctx, t, false) }

func (op alterQuota) send(ctx context.Context, t *Target, validateOnly bool) error {
	ctx, cancel := t.Admin.Bound(ctx)
	defer cancel()
	return t.Admin.AlterQuota(ctx, kadm.AlterClientQuotaEntry(op), validateOnly)
}

// setPassword writes SCRAM credentials.
type setPassword struct {
	user, password string
	iterations     map[string]int32 // by mechanism
	// store, if set, saves a generated password.
	store func(password string) error
}

func (op setPassword) run(ctx context.Context, t *Target) error {
	if op.store != nil {
		op.password = rand.Text()
		if err := op.store(op.password); err != nil {
			return fmt.Errorf("cannot store the generated password: %w", err)
		}
	}
	ctx, cancel := t.Admin.Bound(ctx)
	defer cancel()
	return t.Admin.SetCredentials(ctx, op.user, op.password, op.iterations)
}

type deleteCredentials struct {
	user       string
	mechanisms []string
}

func (op deleteCredentials) run(ctx context.Context, t *Target) error {
	ctx, cancel := t.Admin.Bound(ctx)
	defer cancel()
	return t.Admin.DeleteCredentials(ctx, op.user, op.mechanisms)
}

type createACLs struct{ rules []acl.Rule }

// run creates the denying ACLs first, so that a failure never leaves more access than the files grant.
func (op createACLs) run(ctx context.Context, t *Target) error {
	return inBatches(ctx, t, admin.ACLBatches(op.rules, acl.Deny), t.Admin.CreateACLs)
}

type deleteACLs struct{ rules []acl.Rule }

// run deletes the denying ACLs last.
func (op deleteACLs) run(ctx context.Context, t *Target) error {
	return inBatches(ctx, t, admin.ACLBatches(op.rules, acl.Allow), func(ctx context.Context, rules []acl.Rule) error {
		_, err := t.Admin.DeleteACLs(ctx, rules)
		return err
	})
}

// inBatches gives each batch its own timeout.
func inBatches(ctx context.Context, t *Target, batches [][]acl.Rule, send func(context.Context, []acl.Rule) error) error {
	for _, batch := range batches {
		bounded, cancel := t.Admin.Bound(ctx)
		err := send(bounded, batch)
		cancel()
		if err != nil {
			return err
		}
	}
	return nil
}
