// Package access connects the operator to the clusters that it runs.
package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/moldau/moldau/deploy/operator/internal/render"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
)

// Timeout limits each request to a cluster.
const Timeout = 12 * time.Second

// Login holds the operator's credentials for one cluster.
type Login struct {
	Password string
	Trusted  string // CA certificates, as PEM
}

// Load reads the operator's credentials from the Secrets of a cluster.
func Load(ctx context.Context, kube client.Reader, names render.Names) (Login, error) {
	var credentials, trust corev1.Secret
	for name, secret := range map[string]*corev1.Secret{names.CredentialsSecret(): &credentials, names.TrustSecret(): &trust} {
		if err := kube.Get(ctx, client.ObjectKey{Namespace: names.Namespace, Name: name}, secret); err != nil {
			return Login{}, fmt.Errorf("cannot read the credentials of cluster %s: %w", names.Cluster, err)
		}
	}
	return Login{string(credentials.Data[render.KeyPassword]), string(trust.Data[render.KeyTrusted])}, nil
}

// Connect returns a client whose first broker has the given address. The caller must close it.
func (l Login) Connect(ctx context.Context, address string) (*admin.Client, error) {
	properties := map[string]string{"ssl.truststore.certificates": l.Trusted}
	admin.Security{TLS: true, User: render.OperatorUser, Password: l.Password}.Apply(properties)
	connector, err := admin.NewConnector(admin.Config{Seeds: []string{address}, Timeout: Timeout, Properties: properties})
	if err != nil {
		return nil, err
	}
	return connector.Connect(ctx)
}

// TLS returns the configuration that verifies the nodes and the Connect workers.
func (l Login) TLS() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(l.Trusted))
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

// HTTP returns a client for the Connect workers. It does not follow redirects, because every
// request carries the operator's password.
func (l Login) HTTP() *http.Client {
	plain := httpclient.New(httpclient.Options{Direct: true, TLS: l.TLS(), NoKeepAlive: true})
	return httpclient.Over(basicAuth{plain.Transport, l.Password}, 2*Timeout)
}

type basicAuth struct {
	next     http.RoundTripper
	password string
}

func (b basicAuth) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.SetBasicAuth(render.OperatorUser, b.password)
	return b.next.RoundTrip(r)
}
