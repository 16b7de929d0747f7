package cluster

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/internal/client/admin"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/decide"
	"github.com/moldau/moldau/deploy/operator/internal/pki"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

const (
	keyExtendedAt = "extended-at"
	// defaultOverlap is the default of spec.tls.caOverlapHours.
	defaultOverlap = 30 * 24 * time.Hour
	rotating       = "RotatingCertificates"
)

// syncCertificates advances the nodes' TLS files by one stage. It sets p.login.Trusted if the nodes
// have such files, even if it returns an error.
func (p *pass) syncCertificates(ctx context.Context) error {
	secret, err := p.secret(ctx, p.TLSSecret())
	if err != nil {
		return err
	}
	current := pki.Mounted{Identity: pki.Identity{KeyPair: secret.Data[render.KeyKeyPair], Trusted: secret.Data[render.KeyTrusted]}}
	_ = current.ExtendedAt.UnmarshalText(secret.Data[keyExtendedAt]) // a missing time is the zero time
	p.useIdentity(current.Identity)
	served := p.served(ctx, current.Identity)
	target, err := p.targetIdentity(ctx, current.Identity, served)
	if err != nil {
		return err
	}
	next := pki.Rollout(current, target, served, time.Now())
	if !served || !next.Equal(current.Identity) || !next.Equal(target) {
		p.await(rotating, "waiting for the nodes to load their certificates")
	}
	// Clients must learn of a CA before the nodes use it.
	trust, err := p.secret(ctx, p.TrustSecret())
	if err == nil {
		err = p.store(ctx, trust, map[string][]byte{render.KeyTrusted: next.Trusted})
	}
	if err == nil {
		extendedAt := []byte(next.ExtendedAt.UTC().Format(time.RFC3339))
		err = p.store(ctx, secret, map[string][]byte{render.KeyKeyPair: next.KeyPair, render.KeyTrusted: next.Trusted, keyExtendedAt: extendedAt})
	}
	if err == nil {
		p.useIdentity(next.Identity)
	}
	return err
}

func (p *pass) useIdentity(id pki.Identity) {
	p.login.Trusted, p.tlsDigest = string(id.Trusted), render.Digest(slices.Concat(id.KeyPair, id.Trusted))
}

// targetIdentity returns the identity from the user's Secret, or from the generated CA.
func (p *pass) targetIdentity(ctx context.Context, current pki.Identity, served bool) (pki.Identity, error) {
	name := p.Spec.TLS.SecretName
	if name == "" {
		return p.generatedIdentity(ctx, current, served)
	}
	var secret corev1.Secret
	if err := p.kube.Get(ctx, client.ObjectKey{Namespace: p.Namespace, Name: name}, &secret); err != nil {
		return pki.Identity{}, fmt.Errorf("cannot read spec.tls.secretName: %w", err)
	}
	id := pki.Identity{KeyPair: keyPairOf(&secret), Trusted: secret.Data[render.KeyTrusted]}
	if err := id.Check(p.RequiredHosts(), time.Now()); err != nil {
		return id, fmt.Errorf("cannot use tls.key, tls.crt and ca.crt of the Secret %s: %w", name, err)
	}
	return id, nil
}

func keyPairOf(secret *corev1.Secret) []byte {
	return slices.Concat(secret.Data[corev1.TLSPrivateKeyKey], []byte("\n"), secret.Data[corev1.TLSCertKey])
}

func (p *pass) generatedIdentity(ctx context.Context, current pki.Identity, served bool) (pki.Identity, error) {
	secret, issuer, err := p.loadIssuer(ctx, p.IssuerSecret())
	if err != nil {
		return current, err
	}
	issuer, change, err := issuer.Advance(pki.Request{
		Name: p.object.Name, Hosts: p.Hosts(), Now: time.Now(), Random: rand.Reader, Overlap: p.overlap(), Served: served && issuer.Issued(current),
		Renew: p.object.Annotations[api.AnnotationRenew], Replace: p.object.Annotations[api.AnnotationReplaceCA],
	})
	if err == nil && change != "" {
		err = p.storeIssuer(ctx, secret, issuer, change)
	}
	if err == nil {
		p.issuer = issuer
	}
	return issuer.Identity, err
}

func (p *pass) overlap() time.Duration {
	if hours := p.Spec.TLS.CAOverlapHours; hours != nil {
		return time.Duration(*hours) * time.Hour
	}
	return defaultOverlap
}

func (p *pass) loadIssuer(ctx context.Context, name string) (secret *corev1.Secret, issuer pki.Issuer, err error) {
	secret, err = p.secret(ctx, name)
	if err == nil && len(secret.Data) > 0 {
		err = json.Unmarshal(secret.Data[render.KeyIssuer], &issuer)
	}
	if err != nil {
		return nil, issuer, fmt.Errorf("cannot read the Secret %s: %w", name, err)
	}
	return secret, issuer, nil
}

func (p *pass) storeIssuer(ctx context.Context, secret *corev1.Secret, issuer pki.Issuer, change string) error {
	text, err := json.Marshal(issuer)
	if err == nil {
		err = p.store(ctx, secret, map[string][]byte{render.KeyIssuer: text})
	}
	if err == nil {
		p.event(ctx, corev1.EventTypeNormal, rotating, change)
	}
	return err
}

// served reports whether every running node presents the certificate of an identity. A node that
// starts later reads the current files.
func (p *pass) served(ctx context.Context, id pki.Identity) bool {
	leaf := id.Leaf()
	if leaf == nil {
		return false
	}
	status := &api.CertificateStatus{SHA256: fmt.Sprintf("%x", sha256.Sum256(leaf.Raw)), NotAfter: metav1.NewTime(leaf.NotAfter)}
	if known := p.status.Certificate; known != nil && known.SHA256 == status.SHA256 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, admin.DialTimeout)
	defer cancel()
	for _, n := range p.state.Nodes {
		if !n.Pod.Running() {
			continue
		}
		port := render.ControllerPort
		if n.PodRoles.Has(decide.Broker) {
			port = render.ClientPort
		}
		conn, err := (&tls.Dialer{Config: p.login.TLS()}).DialContext(ctx, "tcp", p.Address(n.ID, port))
		if err != nil {
			return false
		}
		presented := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
		if _ = conn.Close(); !presented.Equal(leaf) {
			return false
		}
	}
	p.status.Certificate = status
	return true
}
