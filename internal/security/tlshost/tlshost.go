// Package tlshost verifies the certificate of a TLS server for the host that the client dialed. It
// follows Java's rules, so it accepts a host name in the common name of a certificate that has no
// DNS names.
package tlshost

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
)

// For returns a copy of config for a connection to host, which is a name or an IP address. A
// configuration that has its own verification keeps it.
func For(config *tls.Config, host string) *tls.Config {
	c := config.Clone()
	c.ServerName = host
	if c.InsecureSkipVerify || c.VerifyConnection != nil || c.VerifyPeerCertificate != nil {
		return c
	}
	c.InsecureSkipVerify = true // VerifyConnection replaces the standard verification
	c.VerifyConnection = func(state tls.ConnectionState) error { return verify(c, c.RootCAs, state, host) }
	return c
}

// ForOrPublic is like For, but also trusts the system's certificate authorities. A certificate from
// such an authority must always match the host.
func ForOrPublic(config *tls.Config, host string) *tls.Config {
	c := For(config, host)
	private := c.VerifyConnection
	if private == nil || c.RootCAs == nil {
		return c
	}
	c.VerifyConnection = func(state tls.ConnectionState) error {
		err := private(state)
		if errors.As(err, new(x509.UnknownAuthorityError)) && verify(c, nil, state, host) == nil {
			return nil
		}
		return err
	}
	return c
}

// DialFunc opens a connection.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Dialer returns a function that adds TLS to the connections of dial.
func Dialer(dial DialFunc, configFor func(host string) *tls.Config) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(address)
		secured := tls.Client(conn, configFor(host))
		if err := secured.HandshakeContext(ctx); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
		return secured, nil
	}
}

// verify checks the chain and the host. The host cannot come from state, whose ServerName is empty
// for an IP address.
func verify(c *tls.Config, roots *x509.CertPool, state tls.ConnectionState, host string) error {
	leaf := state.PeerCertificates[0]
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
	if c.Time != nil {
		options.CurrentTime = c.Time()
	}
	for _, intermediate := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	chains, err := leaf.Verify(options)
	if err == nil {
		if len(leaf.DNSNames) == 0 && leaf.Subject.CommonName != "" && net.ParseIP(host) == nil && slices.ContainsFunc(chains, unconstrained) {
			named := *leaf
			named.DNSNames = []string{leaf.Subject.CommonName}
			leaf = &named
		}
		err = leaf.VerifyHostname(host)
	}
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	return nil
}

// unconstrained reports whether no authority in a chain is limited to certain DNS names. Package
// x509 does not apply such limits to a common name.
func unconstrained(chain []*x509.Certificate) bool {
	return !slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return len(c.PermittedDNSDomains)+len(c.ExcludedDNSDomains) > 0 })
}
