// Package cluster reconciles KafkaCluster resources. It observes Kubernetes and the cluster, lets
// package decide choose a step, and executes that step.
//
// Every read bypasses the informer cache. A stale pod could otherwise look ready after its deletion,
// and permit a second restart.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/moldau/moldau/deploy/monitoring"
	"github.com/moldau/moldau/internal/client/admin"

	"github.com/moldau/moldau/deploy/operator/internal/access"
	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/decide"
	"github.com/moldau/moldau/deploy/operator/internal/pki"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

const (
	// The pauses before the next pass: after a step, while waiting, and for a ready cluster. The last
	// pause is also how long the disruption budget can miss a voter that is behind the metadata log.
	stepPause, waitPause, readyPause = 200 * time.Millisecond, 3 * time.Second, 10 * time.Second
	// passTimeout limits one pass.
	passTimeout = 2 * time.Minute
	// provisionRoundsMax limits how often one pass provisions and observes again.
	provisionRoundsMax = 4
	// workers is the number of clusters that are reconciled concurrently.
	workers = 8
	// paused is the reason of the Ready condition while an annotation stops the reconciliation.
	paused = "Paused"
)

// reconciler holds what all passes share.
type reconciler struct {
	kube    client.Client
	cache   client.Reader // only for the resources of package managed
	events  events.EventRecorder
	metrics *metrics
	domain  string
	home    string // the namespace of the operator
	alerts  []byte // a Prometheus rule file
}

// Register adds the controllers for clusters and racks to a manager. kube must not use a cache.
// home is the namespace of the operator.
func Register(m manager.Manager, kube client.Client, domain, home string) error {
	files, err := monitoring.Files()
	if err != nil {
		return err
	}
	r := &reconciler{
		kube: kube, cache: m.GetCache(), events: m.GetEventRecorder("moldau-operator"), metrics: newMetrics(),
		domain: domain, home: home, alerts: files["prometheus/alerts.yml"],
	}
	toCluster := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []reconcile.Request {
		return []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: o.GetNamespace(), Name: o.GetLabels()[api.LabelCluster]}}}
	})
	edited := predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{})
	return errors.Join(
		builder.ControllerManagedBy(m).For(&api.Cluster{}, builder.WithPredicates(edited)).
			Watches(&corev1.Pod{}, toCluster).Watches(&corev1.PersistentVolumeClaim{}, toCluster).
			WithOptions(controller.Options{MaxConcurrentReconciles: workers}).Complete(r),
		builder.ControllerManagedBy(m).Named("rack").For(&corev1.Pod{}).Complete(reconcile.AsReconciler(m.GetClient(), &racks{r})),
	)
}

// pass is one reconciliation of one cluster.
type pass struct {
	*reconciler
	object *api.Cluster
	status *api.ClusterStatus // becomes object.Status when it is saved
	*render.Cluster

	credentials map[string][]byte
	issuer      pki.Issuer          // has no CA if the user supplies the certificate
	tlsDigest   string              // identifies the content of the Secrets that the nodes mount
	addresses   map[string]exposure // of the listeners whose TLS files exist
	unaddressed []string            // the Services that have no address yet
	kept        map[string]bool     // KIND/NAME of the objects that the spec needs

	login  access.Login
	admin  *admin.Client // nil unless state.Observed is set
	state  decide.State
	pods   map[int32]*corev1.Pod
	claims map[int32]*corev1.PersistentVolumeClaim
	pools  map[int32]string

	invalid     error   // why the current spec is not in effect
	unreachable error   // why the cluster was not observed
	failures    []error // of work that does not hold up the rest of the pass
	warnings    []string
	pending     []decide.Step // waits outside of package decide
}

// Reconcile implements reconcile.Reconciler.
func (r *reconciler) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	p := &pass{reconciler: r, object: &api.Cluster{}, addresses: map[string]exposure{}, kept: map[string]bool{}}
	if err := r.kube.Get(ctx, request.NamespacedName, p.object); err != nil {
		r.metrics.forget(request.NamespacedName)
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	p.status = api.Clone(&p.object.Status)
	if p.object.DeletionTimestamp != nil {
		return reconcile.Result{}, p.finalize(ctx)
	}
	if p.object.Annotations[api.AnnotationPause] == "true" {
		message := "the annotation " + api.AnnotationPause + " is set, so missing pods are not replaced"
		return reconcile.Result{}, p.report(ctx, decide.Step{Action: decide.Wait, Reason: paused, Message: message})
	}
	if !p.accept() {
		return reconcile.Result{}, p.report(ctx, decide.Step{Action: decide.Wait})
	}
	step, err := p.run(ctx)
	if errors.Is(ctx.Err(), context.Canceled) { // the operator is stopping, and its successor repeats the pass
		return reconcile.Result{}, nil
	}
	p.fail(err)
	pause := stepPause
	if len(p.failures) > 0 || step.Action == decide.Wait || step.Action == decide.Done && len(p.pending) > 0 {
		pause = waitPause
	} else if step.Action == decide.Done {
		pause = readyPause
	}
	// The pass may have used up its time.
	ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), access.Timeout)
	defer cancel()
	if err := p.report(ctx, step); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	return reconcile.Result{RequeueAfter: pause}, nil
}

// accept selects the spec for this pass, and reports whether there is one. While the spec is
// invalid, the previous spec keeps pods and certificates in order.
func (p *pass) accept() bool {
	var err error
	if p.Cluster, p.invalid = render.New(p.object, p.object.Spec, p.domain); p.invalid == nil {
		p.status.AcceptedSpec = p.object.Spec
	} else if p.Cluster, err = render.New(p.object, p.status.AcceptedSpec, p.domain); err != nil {
		return false
	}
	return true
}

// run executes the next step, and returns it.
func (p *pass) run(ctx context.Context) (decide.Step, error) {
	none := decide.Step{Action: decide.Wait}
	if err := errors.Join(api.SetFinalizer(ctx, p.kube, p.object, p.deletesData()), p.observeKubernetes(ctx)); err != nil {
		return none, err
	}
	if err := p.syncCredentials(ctx); err != nil {
		return none, err
	}
	if p.fail(p.syncCertificates(ctx)); p.login.Trusted == "" {
		return none, nil
	}
	nodes, bootstrap := p.Services()
	err := p.apply(ctx, nodes, bootstrap)
	if errors.Is(err, errForeign) && !p.state.Formed { // the names of the nodes would resolve to another application
		return none, err
	}
	p.fail(err)
	p.fail(applyAll(ctx, p, p.NetworkPolicies(p.home)))
	if err := p.syncListeners(ctx); err != nil {
		return none, err
	}
	if len(p.unaddressed) > 0 {
		p.await(waitingForAddress, "waiting for the load balancers of the Services "+strings.Join(p.unaddressed, ", "))
	}
	p.fail(p.syncMonitors(ctx))
	if err := p.provision(ctx); err != nil {
		return none, err
	}
	if p.unreachable = p.observeCluster(ctx); p.unreachable == nil {
		defer p.admin.Close()
		p.fail(p.syncDynamicConfig(ctx))
		p.syncServices(ctx)
	}
	p.fail(p.maintain(ctx))
	step := decide.Next(p.state)
	if step.Action == decide.CheckStop {
		if err := p.checkStop(ctx, step.Node); err != nil {
			step = decide.Step{Action: decide.Wait, Reason: step.Reason, Message: fmt.Sprintf("%s: %v", step.Message, err)}
		} else {
			step = decide.Next(p.state)
		}
	}
	p.fail(p.apply(ctx, p.DisruptionBudget(decide.MinAvailable(p.state, step))))
	if p.state.Observed {
		p.fail(p.prune(ctx))
	}
	if step.Action == decide.Done {
		return step, p.syncLevel(ctx)
	}
	return step, p.execute(ctx, &step)
}

// provision creates the missing volume claims and pods. If a step fails, the pass still continues.
func (p *pass) provision(ctx context.Context) error {
	for range provisionRoundsMax {
		steps, failed := decide.Provision(p.state), len(p.failures)
		if len(steps) == 0 {
			break
		}
		for _, step := range steps {
			p.fail(p.execute(ctx, &step))
		}
		if err := p.observeKubernetes(ctx); err != nil || len(p.failures) > failed {
			return err
		}
	}
	return nil
}

// fail records an error for the Ready condition. It ignores nil.
func (p *pass) fail(err error) {
	if err != nil {
		p.failures = append(p.failures, err)
	}
}

// await records that the cluster is not ready for a reason that package decide does not know.
func (p *pass) await(reason, message string) {
	p.pending = append(p.pending, decide.Step{Action: decide.Wait, Reason: reason, Message: message})
}
