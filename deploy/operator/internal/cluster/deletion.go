package cluster

import (
	"context"
	"encoding/json"
	"errors"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// errForeign matches the error for an object that has the name of one of the cluster's objects.
var errForeign = errors.New("does not belong to this cluster")

func (p *pass) names() render.Names {
	return render.Names{Cluster: p.object.Name, Namespace: p.object.Namespace, Domain: p.domain}
}

// deletesData reports whether the user has asked for the deletion of data. It reads the current
// spec, even if that spec is invalid, so that a change to Retain always takes effect.
func (p *pass) deletesData() bool {
	var spec struct {
		DeletionPolicy string `json:"deletionPolicy"`
	}
	return json.Unmarshal(p.object.Spec, &spec) == nil && spec.DeletionPolicy == api.Delete
}

// finalize deletes the volume claims and the Secrets of a deleted cluster, if the user has asked for that.
// A cluster that retains its data needs no finalizer, because Kubernetes deletes the objects that it owns.
func (p *pass) finalize(ctx context.Context) error {
	if p.deletesData() && controllerutil.ContainsFinalizer(p.object, api.Finalizer) {
		if err := p.deleteData(ctx); err != nil {
			return err
		}
	}
	return api.SetFinalizer(ctx, p.kube, p.object, false)
}

func (p *pass) deleteData(ctx context.Context) error {
	var claims corev1.PersistentVolumeClaimList
	names := p.names()
	if err := p.kube.List(ctx, &claims, client.InNamespace(names.Namespace), client.MatchingLabels(names.Selector(render.ComponentNode))); err != nil {
		return err
	}
	for _, claim := range byNode(claims.Items, names.Volume) {
		if err := p.remove(ctx, claim); err != nil {
			return err
		}
	}
	for _, name := range []string{names.CredentialsSecret(), names.IssuerSecret(), names.TLSSecret(), names.TrustSecret(), names.ListenerSecret(), names.ClientIssuerSecret()} {
		secret, err := p.secret(ctx, name)
		if err == nil && secret.UID != "" {
			err = p.remove(ctx, secret)
		}
		if err != nil && !errors.Is(err, errForeign) {
			return err
		}
	}
	return nil
}
