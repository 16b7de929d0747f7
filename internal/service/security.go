package service

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/moldau/moldau/internal/secure/client"
	"github.com/moldau/moldau/internal/security/tlshost"
	"github.com/moldau/moldau/secure"
)

// security holds the TLS and SASL configuration for connections to the cluster.
type security struct {
	tls       *tls.Config // for broker connections; nil for plaintext
	mechanism string      // the SASL mechanism for passwords
	own       []kgo.Opt   // the service's own credentials
	user      string      // set, with secret, if the service authenticates with a password
	secret    string
}

// newSecurity reads the security settings of a Kafka client.
func newSecurity(s *Settings, readFile func(string) ([]byte, error)) (out security, err error) {
	as, err := client.New(secure.Source{Get: s.clientSetting, Read: readFile})
	if err != nil {
		return out, err
	}
	out.tls, out.mechanism, out.user, out.secret = as.TLS, as.Mechanism, as.User, as.Password
	if as.Login != nil {
		out.own = []kgo.Opt{kgo.SASL(as.Login)}
	}
	return out, nil
}

// password returns the SASL mechanism that authenticates a user with the cluster.
func (s *security) password(user, password string) (sasl.Mechanism, error) {
	return client.Password(s.mechanism, user, password)
}

func tokenMechanism(token string) sasl.Mechanism { return client.Token(token) }

// dialer returns a dial function for brokers that uses TLS if it is configured.
func (s *security) dialer(dial func(context.Context, string, string) (net.Conn, error)) func(context.Context, string, string) (net.Conn, error) {
	if s.tls == nil {
		return dial
	}
	return tlshost.Dialer(dial, func(host string) *tls.Config { return tlshost.For(s.tls, host) })
}
