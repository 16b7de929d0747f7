package declare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// verifier lets the target validate the changes of a plan without applying them.
type verifier struct {
	t *Target
	// The earlier changes of a plan can remove the reason for a rejection.
	permissionsChange, policiesChange, registryChanges bool
}

// verify returns the reasons why the target would reject changes.
func verify(ctx context.Context, t *Target, plan *Plan) (resource.Problems, error) {
	v := verifier{t: t}
	var creations, others []*Change
	for _, c := range plan.Changes {
		v.permissionsChange = v.permissionsChange || c.stage == stageOwnACLs
		v.policiesChange = v.policiesChange || c.stage == stageTenantUpdate || c.stage == stageConfig && c.Name == resource.ConfigTopicPolicy
		v.registryChanges = v.registryChanges || c.ID == ID{Config, resource.ConfigRegistry}
		if c.stage == stageTopicCreate {
			creations = append(creations, c)
		} else if c.from != nil {
			others = append(others, c)
		}
	}
	errs := createTopics(ctx, t, topicCreations(creations), true)
	changes := slices.Concat(creations, others)
	problems := make([]resource.Problems, len(changes))
	err := each(len(changes), func(i int) (err error) {
		if i < len(creations) {
			problems[i], err = v.classify(changes[i], errs[i])
		} else {
			problems[i], err = v.verify(ctx, changes[i])
		}
		if err != nil {
			return fmt.Errorf("cannot validate %s: %w", changes[i].ID, err)
		}
		return nil
	})
	return slices.Concat(problems...), err
}

func (v verifier) verify(ctx context.Context, c *Change) (resource.Problems, error) {
	var err error
	switch op := c.op.(type) {
	case *updateSubject:
		return op.verify(ctx, v.t.Registry, c.from, v.registryChanges)
	case updateConnector:
		return op.verify(ctx, v.t, c.from)
	case updateTopic:
		if len(op.configs) > 0 {
			err = alterConfigs(ctx, v.t, admin.ConfigResource{Type: kmsg.ConfigResourceTypeTopic, Name: op.name}, op.configs, true)
		}
		err = cmp.Or(err, op.createPartitions(ctx, v.t, true))
	case alterConfig:
		err = alterConfigs(ctx, v.t, op.resource(), op.edits, true)
	case alterQuota:
		err = op.send(ctx, v.t, true)
	case alterTenant:
		bounded, cancel := v.t.Admin.Bound(ctx)
		defer cancel()
		err = v.t.Admin.AlterTenant(bounded, op.name, op.edits, true)
	}
	return v.classify(c, err)
}

// classify turns a rejection by the cluster into a problem at the field that it concerns.
func (v verifier) classify(c *Change, err error) (resource.Problems, error) {
	var rejection *admin.Error
	if !errors.As(err, &rejection) {
		return nil, err
	}
	path := cmp.Or(c.from.PathIn(rejection.Message, "spec.config."), "spec")
	switch rejection.Code {
	case kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.GroupAuthorizationFailed:
		if v.permissionsChange {
			return nil, nil
		}
	case kerr.PolicyViolation:
		if v.policiesChange {
			return nil, nil
		}
	case kerr.ThrottlingQuotaExceeded:
		return nil, nil
	case kerr.InvalidReplicationFactor:
		path = "spec.replicas"
	case kerr.InvalidPartitions:
		path = "spec.partitions"
	default:
		if rejection.Code.Retriable {
			return nil, err
		}
	}
	return resource.Problems{c.from.Problemf(path, "%v", rejection)}, nil
}
