package cluster

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/deploy/operator/internal/decide"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// apply creates or updates objects with server-side apply, which keeps the fields that users add.
func (p *pass) apply(ctx context.Context, objects ...client.Object) error {
	return applyAll(ctx, p, objects)
}

func applyAll[T client.Object](ctx context.Context, p *pass, objects []T) error {
	for _, o := range objects {
		p.keep(o)
	}
	for _, o := range objects {
		kind, err := p.kube.GroupVersionKindFor(o)
		if err != nil {
			return err
		}
		if err := p.checkOwnership(ctx, kind, o); err != nil {
			return err
		}
		fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(o)
		if err != nil {
			return err
		}
		delete(fields, "status")
		u := &unstructured.Unstructured{Object: fields}
		u.SetGroupVersionKind(kind)
		if err := p.kube.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner("moldau-operator"), client.ForceOwnership); err != nil {
			return fmt.Errorf("cannot apply %s %s: %w", kind.Kind, o.GetName(), err)
		}
	}
	return nil
}

// syncMonitors applies the objects for the Prometheus operator.
func (p *pass) syncMonitors(ctx context.Context) error {
	monitors, err := p.Monitors(p.alerts)
	if err != nil {
		return err
	}
	err = applyAll(ctx, p, monitors)
	if isUnknownKind(err) {
		p.warnings = append(p.warnings, "spec.monitoring has no effect until the Prometheus operator is installed")
		return nil
	}
	return err
}

// checkOwnership returns an error if another application, such as a Helm release, uses the name of
// an object. The labels identify the objects that an earlier KafkaCluster has left without an owner.
func (p *pass) checkOwnership(ctx context.Context, kind schema.GroupVersionKind, o client.Object) error {
	stored := &metav1.PartialObjectMetadata{}
	stored.SetGroupVersionKind(kind)
	if err := p.kube.Get(ctx, client.ObjectKeyFromObject(o), stored); err != nil {
		return client.IgnoreNotFound(err)
	}
	ours := labels.SelectorFromSet(p.Selector(o.GetLabels()[render.LabelComponent]))
	if !metav1.IsControlledBy(stored, p.object) && !ours.Matches(labels.Set(stored.Labels)) {
		return fmt.Errorf("the %s %s exists and %w", kind.Kind, o.GetName(), errForeign)
	}
	return nil
}

// maintain makes the changes to existing pods and volume claims that need no restart.
func (p *pass) maintain(ctx context.Context) error {
	var failures []error
	for _, n := range p.state.Nodes {
		if pod := p.pods[n.ID]; pod != nil && n.Pod != decide.Terminating {
			failures = append(failures, client.IgnoreNotFound(patch(ctx, p.kube, pod, func() {
				// Any change to a pod makes the kubelet refresh its Secret volumes immediately.
				metav1.SetMetaDataAnnotation(&pod.ObjectMeta, render.AnnotationTLS, p.tlsDigest)
				if len(pod.OwnerReferences) == 0 { // the previous KafkaCluster was deleted with --cascade=orphan
					pod.OwnerReferences = p.Owner()
				}
			})))
		}
		if n.Volume == decide.VolumePresent && n.Held != 0 {
			failures = append(failures, client.IgnoreNotFound(p.maintainClaim(ctx, p.claims[n.ID], p.node(n.ID))))
		}
	}
	return errors.Join(failures...)
}

// maintainClaim records the cluster ID on a claim, and expands the claim.
func (p *pass) maintainClaim(ctx context.Context, claim *corev1.PersistentVolumeClaim, n render.Node) error {
	err := patch(ctx, p.kube, claim, func() {
		if claim.Labels[render.LabelPool] = n.Pool.Name; p.status.ClusterID != "" {
			metav1.SetMetaDataAnnotation(&claim.ObjectMeta, render.AnnotationClusterID, p.status.ClusterID)
		}
	})
	if _, wanted := p.Wanted[n.ID]; err != nil || !wanted {
		return err
	}
	want, size, class := n.Pool.Storage, claim.Spec.Resources.Requests.Storage(), claim.Spec.StorageClassName
	if want.Size.Cmp(*size) < 0 || want.Class != nil && class != nil && *want.Class != *class {
		p.warnings = append(p.warnings, fmt.Sprintf("the claim %s cannot shrink or change its storage class: move the nodes to a new pool", claim.Name))
	}
	if progress := resizeProgress(claim, want.Size); progress != "" {
		p.await("ExpandingVolumes", progress)
	}
	if want.Size.Cmp(*size) <= 0 || claim.Status.Phase != corev1.ClaimBound {
		return nil
	}
	if err := patch(ctx, p.kube, claim, func() { claim.Spec.Resources.Requests[corev1.ResourceStorage] = want.Size }); err != nil {
		return fmt.Errorf("cannot expand the claim %s: %w", claim.Name, err)
	}
	return nil
}
