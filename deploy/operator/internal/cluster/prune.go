package cluster

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// keep protects an object from prune.
func (p *pass) keep(o client.Object) {
	kind, err := p.kube.GroupVersionKindFor(o)
	p.fail(err)
	p.kept[kind.Kind+"/"+o.GetName()] = true
}

// prune deletes the objects of the cluster that have left the spec. The pass must have applied or
// kept all other objects.
func (p *pass) prune(ctx context.Context) error {
	var failures []error
	for _, kind := range []metav1.TypeMeta{
		{APIVersion: "apps/v1", Kind: "StatefulSet"},
		{APIVersion: "v1", Kind: "Service"},
		{APIVersion: "policy/v1", Kind: "PodDisruptionBudget"},
		{APIVersion: "networking.k8s.io/v1", Kind: "NetworkPolicy"},
		{APIVersion: render.MonitoringAPI, Kind: "PodMonitor"},
		{APIVersion: render.MonitoringAPI, Kind: "PrometheusRule"},
	} {
		list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: kind.APIVersion, Kind: kind.Kind + "List"}}
		err := p.kube.List(ctx, list, client.InNamespace(p.Namespace), client.MatchingLabels{api.LabelCluster: p.object.Name})
		if apierrors.IsForbidden(err) {
			return fmt.Errorf("apply the rbac.yaml of this release of the operator: %w", err)
		}
		if !isUnknownKind(err) {
			failures = append(failures, err)
		}
		for _, o := range list.Items {
			if metav1.IsControlledBy(&o, p.object) && o.DeletionTimestamp == nil && !p.kept[kind.Kind+"/"+o.Name] {
				o.TypeMeta = kind
				failures = append(failures, p.remove(ctx, &o))
			}
		}
	}
	return errors.Join(failures...)
}

// isUnknownKind reports whether a request has failed because a custom resource is not installed.
func isUnknownKind(err error) bool { return meta.IsNoMatchError(err) || apierrors.IsNotFound(err) }
