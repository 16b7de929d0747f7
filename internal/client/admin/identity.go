package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/secure/client"
)

// Principal returns the principal as which the connector authenticates, such as "User:alice". It
// returns "" if the brokers derive the principal from a certificate, a ticket or a token.
func (c *Connector) Principal() string { return c.principal }

func principalOf(s client.Security) string {
	switch {
	case s.Login != nil && s.User != "" && s.Password != "":
		return acl.User(s.User).String()
	case s.Login == nil && s.TLS == nil:
		return acl.Anonymous.String()
	}
	return ""
}

// CheckPassword reports whether a user can authenticate with a password. It returns an error if the
// connector does not use SASL, or if the listener does not accept the mechanism.
func (c *Connector) CheckPassword(ctx context.Context, user, mechanism, password string) (bool, error) {
	if len(c.sasl) == 0 {
		return false, errors.New("the connection does not use SASL")
	}
	login, err := client.Password(mechanism, user, password)
	if err != nil {
		return false, err
	}
	probe := Connector{seeds: c.seeds, timeout: c.timeout, sasl: []kgo.Opt{kgo.SASL(login)}, tracker: newTracker(c.seeds)}
	probe.tracker.tls = c.tracker.tls
	raw, err := probe.Dial(ctx)
	if err == nil {
		raw.Close()
	} else if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return false, nil
	}
	return err == nil, err
}
