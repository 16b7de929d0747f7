package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// secret returns a Secret of the cluster, or an empty Secret that has not been stored. The Secrets
// have no owner, because retained volumes are useless without their credentials.
func (p *pass) secret(ctx context.Context, name string) (*corev1.Secret, error) {
	secret := &corev1.Secret{}
	switch err := p.kube.Get(ctx, client.ObjectKey{Namespace: p.object.Namespace, Name: name}, secret); {
	case apierrors.IsNotFound(err):
		return &corev1.Secret{ObjectMeta: p.names().Meta(name, render.ComponentSecret)}, nil
	case err != nil:
		return nil, err
	case secret.Labels[api.LabelCluster] != p.object.Name || secret.Labels[render.LabelComponent] != render.ComponentSecret:
		return nil, fmt.Errorf("the Secret %s exists and %w", name, errForeign)
	}
	return secret, nil
}

// store writes the data of a Secret if it has changed. It fails if the Secret has changed since it was read.
func (p *pass) store(ctx context.Context, secret *corev1.Secret, data map[string][]byte) error {
	if secret.ResourceVersion != "" && maps.EqualFunc(secret.Data, data, bytes.Equal) {
		return nil
	}
	if secret.Data = data; secret.ResourceVersion == "" {
		return p.kube.Create(ctx, secret)
	}
	return p.kube.Update(ctx, secret)
}

// syncCredentials generates the passwords of a new cluster or service, and loads the operator's password.
func (p *pass) syncCredentials(ctx context.Context) error {
	secret, err := p.secret(ctx, p.CredentialsSecret())
	if err != nil {
		return err
	}
	if len(secret.Data) == 0 && p.state.Formed {
		return fmt.Errorf("the Secret %s is missing, and the cluster would reject new passwords: restore the Secret", secret.Name)
	}
	p.credentials = p.Credentials(secret.Data, rand.Text)
	p.login.Password = string(p.credentials[render.KeyPassword])
	return p.store(ctx, secret, p.credentials)
}
