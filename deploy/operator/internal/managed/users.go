package managed

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/declare/resource"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/pki"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

const (
	keyPassword = "password"
	keyKeyPair  = "user.pem"
	// componentUser is the value of render.LabelComponent on the Secret of a user.
	componentUser = "user"
)

func checkUser(name string, spec *resource.UserSpec) error {
	if render.IsOwnUser(name) {
		return rejectf("InvalidSpec", "the user name %s is reserved for the operator", name)
	}
	// A broker escapes these characters in the principal, which would then match no ACL.
	if a := spec.Authentication; a != nil && a.Type == resource.TLS && strings.ContainsAny(strings.TrimPrefix(name, "CN="), `,+="\<>#;`) {
		return rejectf("InvalidSpec", "the operator issues certificates only for plain common names, not for %s: use the type %s", name, resource.TLSExternal)
	}
	return nil
}

// generateCredentials stores a user's certificate or generated password in a Secret with the name of the
// resource, and makes the spec refer to that password. The cluster receives the password afterwards.
func (s *shared) generateCredentials(ctx context.Context, i *item, spec *resource.UserSpec) error {
	i.status.Secret = ""
	if a := spec.Authentication; a == nil || a.Password != nil || a.Type == resource.TLSExternal {
		return nil
	}
	secret := &corev1.Secret{ObjectMeta: render.Names{Cluster: i.cluster, Namespace: i.object.GetNamespace()}.Meta(i.Name, componentUser)}
	stored := &corev1.Secret{}
	if err := client.IgnoreNotFound(s.kube.Get(ctx, client.ObjectKeyFromObject(secret), stored)); err != nil {
		return err
	}
	if stored.UID != "" {
		if stored.Labels[render.LabelComponent] != componentUser {
			return rejectf("Conflict", "the Secret %s exists and does not belong to this user: delete it, or refer to it in spec.authentication.password", i.Name)
		}
		secret = stored.DeepCopy()
	}
	if spec.Authentication.IsTLS() {
		if err := s.issueCertificate(ctx, i, secret); err != nil {
			return err
		}
	} else {
		password := cmp.Or(string(secret.Data[keyPassword]), rand.Text())
		secret.Data = map[string][]byte{"username": []byte(i.Target()), keyPassword: []byte(password), "sasl.jaas.config": []byte(render.JAAS(i.Target(), password))}
		spec.Authentication.Password = &resource.Secret{ValueFrom: &resource.SecretSource{SecretKeyRef: &resource.SecretKeyRef{Name: i.Name, Key: keyPassword}}}
	}
	secret.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(i.object, api.GroupVersion().WithKind(resource.KindUser))}
	if t := spec.Template; t != nil && t.Secret != nil && t.Secret.Metadata != nil {
		maps.Copy(secret.Labels, t.Secret.Metadata.Labels)
		secret.Labels[render.LabelComponent] = componentUser
		for name, value := range t.Secret.Metadata.Annotations {
			metav1.SetMetaDataAnnotation(&secret.ObjectMeta, name, value)
		}
	}
	i.status.Secret = i.Name
	switch {
	case stored.UID == "":
		return s.kube.Create(ctx, secret)
	case !equality.Semantic.DeepEqual(stored, secret):
		return s.kube.Update(ctx, secret)
	}
	return nil
}

// issueCertificate puts a client certificate into the data of a user's Secret, or renews it.
func (s *shared) issueCertificate(ctx context.Context, i *item, secret *corev1.Secret) error {
	var stored corev1.Secret
	var issuer pki.Issuer
	name := render.Names{Cluster: i.cluster}.ClientIssuerSecret()
	err := s.kube.Get(ctx, client.ObjectKey{Namespace: secret.Namespace, Name: name}, &stored)
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("the KafkaCluster %s needs a listener with the authentication type tls and without clientCASecretName", i.cluster)
	}
	if err == nil {
		err = json.Unmarshal(stored.Data[render.KeyIssuer], &issuer)
	}
	if err != nil {
		return fmt.Errorf("cannot read the Secret %s: %w", name, err)
	}
	pair, err := issuer.Certify(secret.Data[keyKeyPair], strings.TrimPrefix(i.Target(), "CN="), nil, time.Now(), rand.Reader)
	if err != nil {
		return err
	}
	key, certificate := pki.Split(pair)
	secret.Data = map[string][]byte{keyKeyPair: pair, "user.key": key, "user.crt": certificate}
	return nil
}
