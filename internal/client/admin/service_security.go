package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/secure/client"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/secure"
)

// ServiceSecurity holds the keys and credentials for HTTP requests to a service.
type ServiceSecurity struct {
	// Authorization returns the value of the Authorization header. It is nil without credentials.
	Authorization func() (string, error)
	// Encrypted is true if the same credentials reach the cluster only over TLS.
	Encrypted bool

	tls *tls.Config
}

// NewServiceSecurity derives the security of HTTP requests from Kafka client properties. The
// properties of Confluent's serializers take precedence: basic.auth.user.info, bearer.auth.token and
// schema.registry.ssl.*.
func NewServiceSecurity(properties map[string]string) (s *ServiceSecurity, err error) {
	const confluent = "schema.registry."
	source := secure.Source{Read: os.ReadFile, Post: postForm, Now: time.Now}
	source.Get = func(name string) (string, bool) {
		if value, ok := properties[confluent+name]; ok {
			return value, true
		}
		value, ok := properties[name]
		return value, ok
	}
	s = &ServiceSecurity{}
	if s.tls, err = source.Client(); err != nil {
		return nil, err
	}
	fixed := func(header string) { s.Authorization = func() (string, error) { return header, nil } }
	basic := func(pair string) { fixed("Basic " + base64.StdEncoding.EncodeToString([]byte(pair))) }
	if pair := cmp.Or(properties["basic.auth.user.info"], properties[confluent+"basic.auth.user.info"]); pair != "" {
		basic(pair)
		return s, nil
	}
	if token := properties["bearer.auth.token"]; token != "" {
		fixed("Bearer " + token)
		return s, nil
	}
	cluster, err := client.New(source)
	switch s.Encrypted = cluster.TLS != nil; {
	case err != nil:
		return nil, err
	case cluster.Password != "":
		basic(cluster.User + ":" + cluster.Password)
	case cluster.Login != nil && cluster.Mechanism == "OAUTHBEARER":
		s.Authorization = func() (string, error) { return bearerOf(cluster.Login) }
	}
	return s, nil
}

// bearerOf returns the Authorization header within the first message of OAUTHBEARER (RFC 7628).
func bearerOf(mechanism sasl.Mechanism) (string, error) {
	_, message, err := mechanism.Authenticate(context.Background(), "")
	_, header, _ := strings.Cut(string(message), "\x01auth=")
	header, _, _ = strings.Cut(header, "\x01")
	return header, err
}

// TLS returns the configuration for a service on a host. It trusts the cluster's certificate
// authorities and the system's.
func (s *ServiceSecurity) TLS(host string) *tls.Config { return tlshost.ForOrPublic(s.tls, host) }

// Transport returns a transport that verifies servers with TLS. It adds no credentials.
func (s *ServiceSecurity) Transport() http.RoundTripper {
	return httpclient.New(httpclient.Options{Dial: new(net.Dialer).DialContext, TLSFor: s.TLS}).Transport
}
