package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/deploy/operator/internal/api"
	"github.com/moldau/moldau/deploy/operator/internal/pki"
	"github.com/moldau/moldau/deploy/operator/internal/render"
)

// syncListenerFiles adds the TLS files of a listener to files, and reports whether it has all of
// them. If the source of a file is missing or invalid, the stored file stays in use.
func (p *pass) syncListenerFiles(ctx context.Context, l api.Listener, resolved exposure, stored, files map[string][]byte) (complete bool) {
	complete = true
	add := func(key string, content []byte, err error) {
		if err != nil {
			p.fail(fmt.Errorf("listener %s: %w", l.Name, err))
			content = stored[key]
		}
		if len(content) == 0 {
			complete = false
			return
		}
		files[key] = content
	}
	if render.HasKeyPair(l) {
		pair, err := p.listenerKeyPair(ctx, l, resolved, stored[render.KeyPairFile(l)])
		add(render.KeyPairFile(l), pair, err)
	}
	if l.Authentication.Type == api.MutualTLS {
		trusted, err := p.clientAuthorities(ctx, l.Authentication.ClientCASecretName)
		add(render.ClientCAFile(l), trusted, err)
	}
	return complete
}

func (p *pass) listenerKeyPair(ctx context.Context, l api.Listener, resolved exposure, current []byte) ([]byte, error) {
	var hosts []string
	for id, a := range resolved {
		// The clients of a supplied certificate may bootstrap with a name that the spec does not mention.
		if id != render.AnyBroker || l.TLSSecretName == "" || p.Endpoint(l, id).Host != "" {
			hosts = append(hosts, a.Host)
		}
	}
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	if l.TLSSecretName == "" {
		if p.issuer.Signer == nil {
			return nil, errors.New("the cluster's CA is not available")
		}
		return p.issuer.Certify(current, p.object.Name+"-"+l.Name+renewalSuffix(p.issuer.Renewed), hosts, time.Now(), rand.Reader)
	}
	var secret corev1.Secret
	if err := p.kube.Get(ctx, client.ObjectKey{Namespace: p.Namespace, Name: l.TLSSecretName}, &secret); err != nil {
		return nil, fmt.Errorf("cannot read tlsSecretName: %w", err)
	}
	pair := keyPairOf(&secret)
	if err := pki.CheckKeyPair(pair, hosts, time.Now()); err != nil {
		return nil, fmt.Errorf("tls.key and tls.crt of the Secret %s must be valid for the listener's hosts, which domain and brokers can set: %w", secret.Name, err)
	}
	return pair, nil
}

// renewalSuffix makes each request for a renewal change the name of a certificate, which is then issued again.
func renewalSuffix(request string) string {
	if request == "" {
		return ""
	}
	return "-" + render.Digest([]byte(request))[:8]
}

// clientAuthorities returns the CA certificates in the named Secret, or else those of the generated
// CA for clients. That is not the cluster's CA, because every service has a certificate from it.
func (p *pass) clientAuthorities(ctx context.Context, name string) ([]byte, error) {
	if name == "" {
		return p.syncClientIssuer(ctx)
	}
	var secret corev1.Secret
	if err := p.kube.Get(ctx, client.ObjectKey{Namespace: p.Namespace, Name: name}, &secret); err != nil {
		return nil, fmt.Errorf("cannot read clientCASecretName: %w", err)
	}
	trusted, err := pki.Authorities(secret.Data[render.KeyTrusted])
	if err != nil {
		return nil, fmt.Errorf("cannot use ca.crt of the Secret %s: %w", name, err)
	}
	return trusted, nil
}

func (p *pass) syncClientIssuer(ctx context.Context) (trusted []byte, err error) {
	secret, issuer, err := p.loadIssuer(ctx, p.ClientIssuerSecret())
	if err != nil {
		return nil, err
	}
	issuer, changed, err := issuer.AdvanceClients(pki.Request{
		Name: p.object.Name + " users", Now: time.Now(), Random: rand.Reader, Overlap: p.overlap(), Replace: p.object.Annotations[api.AnnotationReplaceClientCA],
	})
	if err == nil && changed {
		err = p.storeIssuer(ctx, secret, issuer, "updated the certificate authority for clients")
	}
	return issuer.Identity.Trusted, err
}
