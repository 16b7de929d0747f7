package cluster

import (
	"context"
	"errors"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// syncServices runs the services of the spec. Their state is in the cluster's topics.
func (p *pass) syncServices(ctx context.Context) {
	p.status.Services = map[string]string{}
	for _, s := range p.Enabled() {
		p.status.Services[s.Name] = p.URL(s.Name)
		p.fail(p.syncService(ctx, s))
	}
}

func (p *pass) syncService(ctx context.Context, s render.Service) error {
	digest := p.AccountDigest(s, p.credentials)
	wanted := p.StatefulSet(s, []byte(p.login.Trusted), digest)
	p.keep(wanted)
	if err := errors.Join(applyAll(ctx, p, p.ServicesOf(s)), p.apply(ctx, p.BudgetOf(s))); err != nil {
		return err
	}
	var set appsv1.StatefulSet
	key := client.ObjectKeyFromObject(wanted)
	if err := client.IgnoreNotFound(p.kube.Get(ctx, key, &set)); err != nil {
		return err
	}
	if !metav1.IsControlledBy(&set, p.object) || set.Spec.Template.Annotations[render.AnnotationAccount] != digest {
		if err := p.syncAccount(ctx, p.Account(s)); err != nil {
			return fmt.Errorf("cannot create the user of spec.%s: %w", s.Name, err)
		}
	}
	if err := p.apply(ctx, wanted); err != nil {
		return err
	}
	set = appsv1.StatefulSet{}
	if err := p.kube.Get(ctx, key, &set); err != nil {
		return err
	}
	status, want := set.Status, s.Instances()
	if status.ObservedGeneration == set.Generation && status.ReadyReplicas == want && status.UpdatedReplicas == want {
		return nil
	}
	var pods corev1.PodList
	if err := p.kube.List(ctx, &pods, client.InNamespace(p.Namespace), client.MatchingLabels(p.Selector(s.Name))); err != nil {
		return err
	}
	trouble := ""
	if len(pods.Items) < int(want) { // for example, its service account does not exist
		trouble = fmt.Sprintf(" (if pods stay missing, see the events of the StatefulSet %s)", set.Name)
	}
	for i := 0; i < len(pods.Items) && trouble == ""; i++ {
		trouble = troubleOf(&pods.Items[i])
	}
	p.await("Starting"+s.Title, fmt.Sprintf("%d of %d pods of spec.%s are ready, and %d are up to date%s", status.ReadyReplicas, want, s.Name, status.UpdatedReplicas, trouble))
	return nil
}

// syncAccount sets the password and the ACLs of a service's user.
func (p *pass) syncAccount(ctx context.Context, a render.Account) error {
	source := resource.SecretSource{SecretKeyRef: &resource.SecretKeyRef{Name: p.CredentialsSecret(), Key: a.PasswordKey}}
	user := resource.Resource{Name: a.User, Spec: &resource.UserSpec{
		Authentication: &resource.Authentication{Type: resource.SCRAMSHA512, Password: &resource.Secret{ValueFrom: &source}},
		Authorization:  &resource.Authorization{Type: "simple", ACLs: a.ACLs},
	}}
	ctx, cancel := p.admin.Bound(ctx)
	defer cancel()
	options := declare.Options{
		Operator: true, UpdateSecrets: true, Secrets: func(resource.SecretSource) (string, error) { return string(p.credentials[a.PasswordKey]), nil },
	}
	if a.User != render.ConnectUser { // a changed config can need fewer ACLs
		options.Prune = declare.ScopeOf(&user)
	}
	target := &declare.Target{Admin: p.admin, Caller: "User:" + render.OperatorUser}
	plan, err := declare.Prepare(ctx, target, []resource.Resource{user}, options)
	if err != nil {
		return err
	}
	return declare.Execute(ctx, target, plan)
}
