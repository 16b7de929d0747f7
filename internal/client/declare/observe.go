package declare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// observed is the state of a target. It covers the declared objects and the objects in a scope.
type observed struct {
	// unsupported holds the reason why the target cannot have objects of a kind.
	unsupported map[Kind]error

	brokers    []int32
	superUsers []string
	auditTopic string
	// superUsersHidden means that the cluster may have super users that it does not reveal.
	superUsersHidden bool

	configs    map[string]*configs
	tenants    map[string]admin.Tenant
	topics     map[string]*topicState
	users      map[string]userState
	acls       map[string][]acl.Rule // by principal
	quotas     map[string]quotaState
	subjects   map[string]*subjectState
	connectors map[string]connectorState

	owners              admin.Owners
	mirroredACLs        map[acl.Rule]bool
	globalCompatibility string
	passwordProperties  map[string]map[string]bool // by connector class
}

type userState struct {
	iterations map[string]int32 // by mechanism
	password   passwordCheck
}

// passwordCheck is the result of comparing a user's password with the desired one.
type passwordCheck int

const (
	passwordUnchecked passwordCheck = iota
	passwordMatches
	passwordDiffers
)

type quotaState struct {
	entity *resource.QuotaSpec
	values map[string]float64
}

// observer reads the state of a target.
type observer struct {
	observed
	*Target
	want  *desired
	scope Scope
}

// observe reads only the kinds that are declared or in the scope, so the caller needs no other permissions.
func observe(ctx context.Context, t *Target, want *desired, scope Scope) (*observed, error) {
	o := &observer{Target: t, want: want, scope: scope}
	o.unsupported = map[Kind]error{}
	steps := []struct {
		what   string
		needed bool
		read   func(context.Context) error
	}{
		{"brokers", true, o.readBrokers},
		{"tenants", o.needs(Tenant) || o.needs(ACL), o.readTenants},
		{"configs", o.needs(Config), o.readConfigs},
		{"topics", o.needs(Topic), o.readTopics},
		{"users", o.needs(User), o.readUsers},
		{"ACLs", o.needs(ACL) || scope.has(User), o.readACLs},
		{"quotas", o.needs(Quota), o.readQuotas},
		{"schemas", o.needs(Schema), o.readSubjects},
		{"connectors", o.needs(Connector), o.readConnectors},
	}
	for _, step := range steps {
		if !step.needed {
			continue
		}
		if err := step.read(ctx); err != nil {
			return nil, fmt.Errorf("cannot read the %s: %w", step.what, err)
		}
	}
	return &o.observed, nil
}

func (o *observer) needs(kind Kind) bool { return len(o.want.objects[kind]) > 0 || o.scope.has(kind) }

// covers reports whether an object is declared or in the scope.
func (o *observer) covers(id ID) bool {
	return o.want.objects[id.Kind][id.Name] != nil || o.scope.Contains(id)
}

func (o *observer) readTenants(ctx context.Context) error {
	ctx, cancel := o.Admin.Bound(ctx)
	defer cancel()
	tenants, err := o.Admin.ListTenants(ctx)
	switch {
	case errors.Is(err, admin.ErrTenantsUnsupported), admin.IsUnsupported(err):
		o.unsupported[Tenant] = admin.ErrTenantsUnsupported
		return nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed) && !o.needs(Tenant):
		return nil // the cluster rejects the deletion of the ACLs of tenants
	}
	o.tenants = map[string]admin.Tenant{}
	for _, t := range tenants {
		o.tenants[t.Name] = t
	}
	return err
}

func (o *observer) readUsers(ctx context.Context) error {
	bounded, cancel := o.Admin.Bound(ctx)
	defer cancel()
	users, err := o.Admin.ListUsers(bounded)
	if err != nil {
		return err
	}
	states := make([]userState, len(users))
	_ = each(len(users), func(i int) error {
		states[i].iterations = map[string]int32{}
		for mechanism, n := range users[i].Mechanisms {
			states[i].iterations[mechanism] = int32(n)
		}
		if want := o.want.objects[User][users[i].User]; want != nil && !want.password.unknown && o.CheckPassword != nil {
			states[i].password = o.checkPassword(ctx, users[i], want.password.value)
		}
		return nil
	})
	o.users = map[string]userState{}
	for i, u := range users {
		o.users[u.User] = states[i]
	}
	return nil
}

// checkPassword tries each mechanism of a user, because the listener may accept only one.
func (o *observer) checkPassword(ctx context.Context, u admin.User, password string) (result passwordCheck) {
	for _, mechanism := range sortedKeys(u.Mechanisms) {
		switch ok, err := o.CheckPassword(ctx, u.User, mechanism, password); {
		case err != nil:
		case !ok:
			return passwordDiffers
		default:
			result = passwordMatches
		}
	}
	return result
}

func (o *observer) readACLs(ctx context.Context) error {
	ctx, cancel := o.Admin.Bound(ctx)
	defer cancel()
	rules, err := o.Admin.ListACLs(ctx)
	if errors.Is(err, kerr.SecurityDisabled) {
		o.unsupported[ACL] = errors.New("the cluster cannot enforce ACLs, because it has no authorizer: set authorizer.class.name on its nodes")
		return nil
	}
	o.acls = map[string][]acl.Rule{}
	for _, r := range rules {
		o.acls[r.Principal] = append(o.acls[r.Principal], r)
	}
	if err != nil || !o.scope.has(ACL) {
		return err
	}
	return o.readMirroredACLs(ctx)
}

func (o *observer) readQuotas(ctx context.Context) error {
	ctx, cancel := o.Admin.Bound(ctx)
	defer cancel()
	quotas, err := o.Admin.ListQuotas(ctx)
	o.quotas = map[string]quotaState{}
	for _, q := range quotas {
		state := quotaState{entity: specOf(q.Entity), values: map[string]float64{}}
		for _, v := range q.Values {
			state.values[v.Key] = v.Value
		}
		if state.entity != nil && len(state.values) > 0 {
			o.quotas[state.entity.Entity()] = state
		}
	}
	return err
}

// concurrency is the number of requests that run concurrently for different objects.
const concurrency = 8

// each calls f concurrently for the numbers below n, and returns the error for the lowest number.
func each(n int, f func(i int) error) error {
	errs, slots := make([]error, n), make(chan struct{}, concurrency)
	var calls sync.WaitGroup
	for i := range n {
		slots <- struct{}{}
		calls.Go(func() {
			errs[i] = f(i)
			<-slots
		})
	}
	calls.Wait()
	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return errs[i]
	}
	return nil
}
