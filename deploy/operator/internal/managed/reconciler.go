// Package managed reconciles KafkaTopic, KafkaUser and KafkaConnector resources. Package declare
// plans and executes the changes, exactly as it does for "moldau apply".
package managed

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/access"
	"github.com/moldau/moldau/deploy/operator/internal/api"
)

const (
	// The pauses before the next pass: after a transient failure, and otherwise.
	retryPause, resyncPause = 5 * time.Second, time.Minute
	// passTimeout limits one pass. Replica moves continue in the cluster after it.
	passTimeout = time.Minute
	workers     = 4
	// byTarget is the index of resources by their cluster and by their name in that cluster.
	byTarget = "target"
)

// shared holds what the reconcilers of all kinds use.
type shared struct {
	kube   client.Client
	cache  client.Reader
	events events.EventRecorder
	pool   access.Pool
	domain string
}

// specOf constrains P to be the pointer to a spec type S.
type specOf[S any] interface {
	*S
	resource.Spec
}

type reconciler[S any, P specOf[S]] struct{ *shared }

// Register adds the controllers for topics, users and connectors to a manager. kube must not use a cache.
func Register(ctx context.Context, m manager.Manager, kube client.Client, domain string) error {
	s := &shared{kube: kube, cache: m.GetCache(), events: m.GetEventRecorder("moldau-operator"), domain: domain}
	metrics.Registry.MustRegister(deletedTopics(ctx, s.cache))
	return errors.Join(register[resource.TopicSpec](ctx, m, s), register[resource.UserSpec](ctx, m, s), register[resource.ConnectorSpec](ctx, m, s))
}

func register[S any, P specOf[S]](ctx context.Context, m manager.Manager, s *shared) error {
	err := m.GetFieldIndexer().IndexField(ctx, &api.Object[S, api.ManagedStatus]{}, byTarget, func(o client.Object) []string {
		i, _ := newItem[S, P](o.(*api.Object[S, api.ManagedStatus]))
		return []string{i.key()}
	})
	if err != nil {
		return err
	}
	edited := predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}, predicate.LabelChangedPredicate{})
	return builder.ControllerManagedBy(m).For(&api.Object[S, api.ManagedStatus]{}, builder.WithPredicates(edited)).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers}).Complete(reconciler[S, P]{s})
}

// item is a resource of any kind during one pass.
type item struct {
	resource.Resource
	object   client.Object
	status   *api.ManagedStatus
	cluster  string // from the label
	warnings []string
	save     func(context.Context) error // writes the status if it has changed
}

// newItem decodes a resource. The item is usable even if its spec is invalid.
func newItem[S any, P specOf[S]](o *api.Object[S, api.ManagedStatus]) (*item, error) {
	spec, err := api.Decode[S](o.Spec)
	return &item{
		Resource: resource.Resource{Name: o.Name, Labels: o.Labels, Annotations: o.Annotations, Spec: P(spec)},
		object:   o, status: &o.Status, cluster: cmp.Or(o.Labels[api.LabelCluster], o.Labels["strimzi.io/cluster"]),
	}, err
}

// key identifies the object that the resource manages, or wants to manage.
func (i *item) key() string {
	return cmp.Or(i.status.Cluster, i.cluster) + "/" + cmp.Or(i.status.Name, i.Target())
}

// Reconcile implements reconcile.Reconciler.
func (r reconciler[S, P]) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	object := &api.Object[S, api.ManagedStatus]{}
	if err := r.kube.Get(ctx, request.NamespacedName, object); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	i, invalid := newItem[S, P](object)
	deleted := object.DeletionTimestamp != nil
	if !deleted {
		if err := api.SetFinalizer(ctx, r.kube, object, i.cleansUp()); err != nil {
			return reconcile.Result{}, err
		}
	}
	stored := api.Clone(object)
	i.save = func(ctx context.Context) error {
		change := client.MergeFrom(stored)
		if data, err := change.Data(object); err != nil || string(data) == "{}" {
			return err
		}
		stored = api.Clone(object)
		return r.kube.Status().Patch(ctx, api.Clone(object), change)
	}
	limited, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	rival, err := r.rival(ctx, i)
	switch {
	case err != nil:
	case deleted:
		if err = r.cleanUp(limited, i, rival); err == nil {
			return reconcile.Result{}, api.SetFinalizer(ctx, r.kube, object, false)
		}
	case invalid != nil:
		err = rejectf("InvalidSpec", "%v", invalid)
	default:
		err = r.sync(limited, i, rival)
	}
	pause := r.setConditions(i, err)
	if err := i.save(ctx); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	return reconcile.Result{RequeueAfter: pause}, nil
}

// rival returns the name of the resource that manages the same object instead of i, or "".
func (r reconciler[S, P]) rival(ctx context.Context, i *item) (string, error) {
	var list api.List[S, api.ManagedStatus]
	if err := r.cache.List(ctx, &list, client.InNamespace(i.object.GetNamespace()), client.MatchingFields{byTarget: i.key()}); err != nil {
		return "", err
	}
	for _, o := range list.Items {
		if other, _ := newItem[S, P](&o); other.Name != i.Name && (!other.Unmanaged() && precedes(other, i) || inherits(other, i)) {
			return other.Name, nil
		}
	}
	return "", nil
}

// precedes reports whether a has a better claim to an object than b. The resource that already
// manages the object wins, and otherwise the older resource.
func precedes(a, b *item) bool {
	if manages := a.status.Name != ""; manages != (b.status.Name != "") {
		return manages
	}
	return cmp.Or(a.object.GetCreationTimestamp().Compare(b.object.GetCreationTimestamp().Time), cmp.Compare(a.Name, b.Name)) < 0
}

// inherits reports whether a takes over the topic of the deleted resource b. Deleting that topic
// would make a replace it with an empty topic.
func inherits(a, b *item) bool {
	return b.Spec.Kind() == resource.KindTopic && b.object.GetDeletionTimestamp() != nil && a.object.GetDeletionTimestamp() == nil
}

// setConditions describes the result of a pass, and returns the pause before the next pass.
func (s *shared) setConditions(i *item, err error) time.Duration {
	reason, message, pause := api.ConditionReady, "the cluster matches the specification", resyncPause
	if problems, ok := errors.AsType[resource.Problems](err); ok {
		reason, message = "InvalidSpec", problems.Error()
	} else if rejected, ok := errors.AsType[*rejection](err); ok {
		reason, message = rejected.reason, rejected.message
	} else if err != nil {
		reason, message, pause = "Failed", err.Error(), retryPause
	}
	generation := i.object.GetGeneration()
	i.status.ObservedGeneration = generation
	api.SetWarning(&i.status.Conditions, generation, strings.Join(i.warnings, "; "))
	if api.SetCondition(&i.status.Conditions, generation, api.ConditionReady, err == nil, reason, message) && err != nil {
		api.Record(s.events, i.object, corev1.EventTypeWarning, reason, message)
	}
	return pause
}
