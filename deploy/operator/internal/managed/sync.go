package managed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/moldau/moldau/clock/sysclock"
	"github.com/moldau/moldau/deploy/operator/internal/access"
	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/render"
	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/resource"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// errNoCluster matches the error for a resource whose cluster or Connect workers do not exist.
var errNoCluster = errors.New("does not exist")

// rejection is an error that only the user can correct.
type rejection struct{ reason, message string }

func (r *rejection) Error() string { return r.message }

func rejectf(reason, format string, args ...any) error {
	return &rejection{reason, fmt.Sprintf(format, args...)}
}

// cleansUp reports whether the deletion of the resource deletes its object. Users and connectors
// hold no data. A topic is deleted only on request.
func (i *item) cleansUp() bool {
	return !i.Unmanaged() && (i.Spec.Kind() != resource.KindTopic || i.Annotations[api.AnnotationDeletionPolicy] == api.Delete)
}

// check returns the reason why the operator must not apply a resource, or nil.
func (i *item) check(rival string) error {
	policy := i.Annotations[api.AnnotationDeletionPolicy]
	switch {
	case i.Unmanaged():
		return rejectf("Paused", "an annotation excludes the resource from reconciliation")
	case i.cluster == "":
		return rejectf("InvalidSpec", "the label %s must name a KafkaCluster", api.LabelCluster)
	case !slices.Contains([]string{"", "Retain", api.Delete}, policy):
		return rejectf("InvalidSpec", "invalid value %q for the annotation %s: must be Retain or Delete", policy, api.AnnotationDeletionPolicy)
	case i.key() != i.cluster+"/"+i.Target():
		return rejectf("InvalidSpec", "the resource manages %s in cluster %s, which cannot change: create another resource", i.status.Name, i.status.Cluster)
	case rival != "":
		return rejectf("Conflict", "%s %s already manages %s", i.Spec.Kind(), rival, i.Target())
	}
	switch spec := i.Spec.(type) {
	case *resource.UserSpec:
		return checkUser(i.Target(), spec)
	case *resource.ConnectorSpec:
		i.warnings = append(i.warnings, connectorWarnings(spec)...)
	}
	return nil
}

// sync makes the cluster match a resource.
func (s *shared) sync(ctx context.Context, i *item, rival string) error {
	if i.Unmanaged() { // the user may replace the topic meanwhile, as a restore does
		i.status.TopicID = ""
	}
	if err := errors.Join(i.check(rival), resource.Validate([]resource.Resource{i.Resource})); err != nil {
		return err
	}
	target, err := s.target(ctx, i, i.cluster)
	if err != nil {
		return err
	}
	if err := i.followTopic(ctx, target.Admin); err != nil {
		return err
	}
	if spec, ok := i.Spec.(*resource.UserSpec); ok {
		if err := s.generateCredentials(ctx, i, spec); err != nil {
			return err
		}
	}
	secrets, err := s.readSecrets(ctx, i)
	if err != nil {
		return err
	}
	plan, err := declare.Prepare(ctx, target, []resource.Resource{i.Resource}, declare.Options{
		Secrets: secrets.lookup, UpdateSecrets: secrets.versions != i.status.SecretVersions, Prune: declare.ScopeOf(&i.Resource), Operator: true,
	})
	if err != nil {
		return err
	}
	// The object is recorded first, so that an operator that is killed still knows what to delete.
	i.status.Cluster, i.status.Name = i.cluster, i.Target()
	if err := i.save(ctx); err != nil {
		return err
	}
	if err := s.execute(ctx, i, target, plan); err != nil {
		return err
	}
	if i.status.SecretVersions = secrets.versions; i.Spec.Kind() == resource.KindConnector {
		return checkConnector(ctx, target.Connect, i.Target())
	}
	return i.followTopic(ctx, target.Admin)
}

// cleanUp deletes the object of a deleted resource, if the resource asks for that.
func (s *shared) cleanUp(ctx context.Context, i *item, rival string) error {
	// A resource that was never applied has no name in its status, and must not delete what others use.
	cluster, name := i.status.Cluster, i.status.Name
	if name == "" || !i.cleansUp() || !controllerutil.ContainsFinalizer(i.object, api.Finalizer) {
		return nil
	}
	if rival != "" {
		api.Record(s.events, i.object, corev1.EventTypeWarning, "NotDeleted", fmt.Sprintf("cannot delete %s: %s %s also names it", name, i.Spec.Kind(), rival))
		return nil
	}
	target, err := s.target(ctx, i, cluster)
	if errors.Is(err, errNoCluster) {
		api.Record(s.events, i.object, corev1.EventTypeWarning, "NotDeleted", fmt.Sprintf("cannot delete %s: %v", name, err))
		return nil
	} else if err != nil {
		return err
	}
	if i.Spec.Kind() == resource.KindUser { // a plan keeps the password of a super user
		if err := target.Admin.DeleteUser(ctx, name, false); err != nil && !errors.Is(err, kerr.ResourceNotFound) {
			return err
		}
	}
	plan, err := declare.Prepare(ctx, target, nil, declare.Options{
		Prune: declare.ScopeOf(&resource.Resource{Name: name, Spec: resource.NewSpec(i.Spec.Kind())}), Operator: true,
	})
	if err != nil {
		return err
	}
	return s.execute(ctx, i, target, plan)
}

// execute runs a plan, and records its changes as events.
func (s *shared) execute(ctx context.Context, i *item, target *declare.Target, plan *declare.Plan) error {
	for _, warning := range plan.Warnings {
		i.warnings = append(i.warnings, warning.Message)
	}
	if err := declare.Execute(ctx, target, plan); err != nil {
		return err
	}
	for _, change := range plan.Changes {
		kind, message := corev1.EventTypeNormal, change.String()
		if change.Loss != "" {
			kind, message = corev1.EventTypeWarning, message+": "+change.Loss
		}
		log.FromContext(ctx).Info(message)
		api.Record(s.events, i.object, kind, "Applied", message)
	}
	return nil
}

// target connects to a cluster in the namespace of a resource.
func (s *shared) target(ctx context.Context, i *item, name string) (*declare.Target, error) {
	var cluster api.Cluster
	names := render.Names{Cluster: name, Namespace: i.object.GetNamespace(), Domain: s.domain}
	err := s.cache.Get(ctx, client.ObjectKey{Namespace: names.Namespace, Name: name}, &cluster)
	switch {
	case apierrors.IsNotFound(err) || cluster.DeletionTimestamp != nil:
		return nil, fmt.Errorf("the KafkaCluster %s %w", name, errNoCluster)
	case err != nil:
		return nil, err
	case cluster.Status.ClusterID == "":
		return nil, fmt.Errorf("waiting for the KafkaCluster %s to start", name)
	}
	if i.status.ClusterID != cluster.Status.ClusterID { // a new cluster has lost no topic
		i.status.ClusterID, i.status.TopicID = cluster.Status.ClusterID, ""
	}
	login, err := access.Load(ctx, s.kube, names)
	if err != nil {
		return nil, err
	}
	spec, err := api.Decode[api.ClusterSpec](cluster.Status.AcceptedSpec)
	if err != nil {
		return nil, err
	}
	target := &declare.Target{Caller: "User:" + render.OperatorUser, Moves: spec.Scaling.Limits()}
	if i.Spec.Kind() == resource.KindConnector {
		if spec.Connect == nil {
			return nil, fmt.Errorf("spec.connect of the KafkaCluster %s %w", name, errNoCluster)
		}
		target.Connect = connectclient.New(jsonapi.Endpoint{
			Name: "the worker at " + names.ConnectURL(), URL: names.ConnectURL(), HTTP: login.HTTP(), BytesMax: workerBytesMax,
		}, sysclock.New(), access.Timeout)
	}
	// A topic without spec.replicas would get too few replicas while the brokers are still registering.
	if i.status.Name == "" && i.object.GetDeletionTimestamp() == nil && !slices.ContainsFunc(cluster.Status.Nodes, func(n api.NodeStatus) bool { return n.Settled }) {
		return nil, fmt.Errorf("waiting for the brokers of the KafkaCluster %s to start", name)
	}
	target.Admin, err = s.pool.Client(ctx, names, login)
	return target, err
}
