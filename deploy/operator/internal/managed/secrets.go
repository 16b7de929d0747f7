package managed

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// secretValues holds the Secrets to which a resource refers.
type secretValues struct {
	data     map[string]map[string][]byte
	versions string // changes when one of the Secrets changes
}

// sources returns the references to secrets in a spec.
func sources(spec resource.Spec) (list []*resource.SecretSource) {
	switch spec := spec.(type) {
	case *resource.UserSpec:
		if a := spec.Authentication; a != nil && a.Password != nil {
			list = append(list, a.Password.ValueFrom)
		}
	case *resource.ConnectorSpec:
		for _, name := range spec.Config.Names() {
			if from := spec.Config[name].ValueFrom; from != nil {
				list = append(list, from)
			}
		}
	}
	return list
}

// readSecrets reads the Secrets of a valid resource. A resource cannot refer to the operator's
// environment or files, or to the credentials of a cluster.
func (s *shared) readSecrets(ctx context.Context, i *item) (*secretValues, error) {
	values := &secretValues{data: map[string]map[string][]byte{}}
	for _, source := range sources(i.Spec) {
		ref := source.SecretKeyRef
		if ref == nil {
			return nil, rejectf("InvalidSpec", "the operator supports only secretKeyRef in valueFrom")
		}
		var secret corev1.Secret
		if err := client.IgnoreNotFound(s.kube.Get(ctx, client.ObjectKey{Namespace: i.object.GetNamespace(), Name: ref.Name}, &secret)); err != nil {
			return nil, err
		}
		if secret.Labels[render.LabelComponent] == render.ComponentSecret {
			return nil, rejectf("InvalidSpec", "the Secret %s belongs to a cluster, and resources cannot refer to it", ref.Name)
		}
		values.data[ref.Name] = secret.Data
		values.versions = render.Digest(fmt.Append(nil, values.versions, "/", secret.UID, "/", secret.ResourceVersion, "/", ref.Key))
	}
	return values, nil
}

// lookup implements declare.Options.Secrets.
func (v *secretValues) lookup(source resource.SecretSource) (string, error) {
	ref := source.SecretKeyRef
	value, found := v.data[ref.Name][ref.Key]
	if !found {
		return "", fmt.Errorf("key %s of the Secret %s: %w", ref.Key, ref.Name, declare.ErrNoSecret)
	}
	return string(value), nil
}
