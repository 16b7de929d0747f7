package client

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/moldau/moldau/internal/security/kerberos"
	"github.com/moldau/moldau/internal/security/kerberos/system"
)

// gssapi is the SASL mechanism for Kerberos.
type gssapi struct{ initiator *kerberos.Initiator }

// newGSSAPI returns the mechanism for the options of a Krb5LoginModule entry.
func newGSSAPI(options map[string]string, service string) (sasl.Mechanism, error) {
	login, err := kerberos.ParseLogin(options, service)
	if err != nil {
		return nil, err
	}
	initiator, err := kerberos.NewInitiator(system.Host(), login)
	if err != nil {
		return nil, err
	}
	return gssapi{initiator}, nil
}

// Name implements sasl.Mechanism.
func (gssapi) Name() string { return "GSSAPI" }

// Authenticate implements sasl.Mechanism.
func (m gssapi) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	exchange, err := m.initiator.NewClient(ctx, host)
	if err != nil {
		return nil, nil, err
	}
	first, _, err := exchange.Step(nil)
	return gssapiSession{exchange}, first, err
}

type gssapiSession struct{ exchange *kerberos.Client }

// Challenge implements sasl.Session.
func (s gssapiSession) Challenge(in []byte) (done bool, out []byte, err error) {
	out, done, err = s.exchange.Step(in)
	return done, out, err
}
