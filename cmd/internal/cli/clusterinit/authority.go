package clusterinit

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/cert"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/secure"
)

const (
	day               = 24 * time.Hour
	authorityValidity = 10 * 365 * day
)

// issuer issues the certificates of the hosts.
type issuer struct {
	authority *secure.Authority
	// trusted is the content of ca.pem.
	trusted []byte
}

// newIssuer creates a certificate authority, and returns its key too. Its name is unique, because clients
// find an issuer by its name, and trust two CAs of the cluster during a rotation.
func newIssuer(cluster string, scope secure.Scope) (i *issuer, key []byte, err error) {
	name := cluster + " CA " + rand.Text()[:8]
	authority, err := scope.NewAuthority(rand.Reader, name, time.Now(), authorityValidity)
	if err != nil {
		return nil, nil, err
	}
	key, err = authority.Encode()
	return &issuer{authority, authority.Certificate()}, key, err
}

// scopeOf returns the scope of a new CA: that of the flags, or else the previous one, or else that of the hosts.
func (o *options) scopeOf(l *layout, previous secure.Scope) (secure.Scope, error) {
	scope, err := o.scope.Scope()
	if err != nil {
		return scope, err
	}
	if scope.IsZero() {
		scope = previous
	}
	if scope.IsZero() {
		scope = cert.ScopeOf(l.certifiedNames(l.Hosts...))
	}
	err = cert.CheckScope(scope, l.certifiedNames(l.Hosts...))
	if err != nil {
		return scope, clikit.Usagef("%v: add it to --domains or --networks", err)
	}
	return scope, nil
}

// readIssuer reads a certificate authority. It trusts the roots in certFile.
func readIssuer(certFile, keyFile, password string) (*issuer, error) {
	chain, err := pemfile.Read(os.ReadFile, certFile)
	if err != nil {
		return nil, fmt.Errorf("read the CA certificate: %w", err)
	}
	if len(certificates(chain)) == 0 {
		return nil, fmt.Errorf("%s contains no certificate in PEM format: %s", certFile, pemfile.Remedy)
	}
	key, err := pemfile.Read(os.ReadFile, keyFile)
	if err != nil {
		return nil, fmt.Errorf("read the CA's key: %w; name it with --ca-cert and --ca-key", err)
	}
	if len(pemfile.Blocks(key)) == 0 {
		return nil, fmt.Errorf("%s contains no key in PEM format: %s", keyFile, pemfile.Remedy)
	}
	authority, err := secure.ReadEncryptedAuthority(slices.Concat(chain, []byte("\n"), key), password)
	if err != nil {
		return nil, fmt.Errorf("%s with %s: %s", certFile, keyFile, strings.ReplaceAll(err.Error(), "ssl.key.password", "--ca-key-password-file"))
	}
	i := &issuer{authority: authority}
	for _, c := range certificates(chain) {
		switch now := time.Now(); {
		case now.After(c.NotAfter):
			return nil, fmt.Errorf("the certificate %q in %s expired on %s", c.Subject, certFile, c.NotAfter.Format(time.DateOnly))
		case now.Before(c.NotBefore):
			return nil, fmt.Errorf("the certificate %q in %s is not valid before %s", c.Subject, certFile, c.NotBefore.Format(time.RFC3339))
		case bytes.Equal(c.RawIssuer, c.RawSubject):
			i.trusted = append(i.trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
		}
	}
	if len(i.trusted) == 0 { // OpenSSL, and so librdkafka, accepts only chains that end in a root
		return nil, fmt.Errorf("%s has no root certificate: append the certificates of its issuers", certFile)
	}
	return i, nil
}

// certificates returns the valid certificates in a PEM file.
func certificates(text []byte) (all []*x509.Certificate) {
	for _, block := range pemfile.Blocks(text) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// issue returns the key and the certificate of a host. It verifies the certificate as the other nodes
// will, because a CA can be restricted to other names, or can be the wrong one.
func (i *issuer) issue(all []string, validity time.Duration) (keystore []byte, expires time.Time, err error) {
	name := all[0]
	subject := name
	if net.ParseIP(name) != nil && !i.authority.Scope().IsZero() {
		subject = "host " + name // OpenSSL would take the address for a DNS name, which the CA does not permit
	}
	keystore, err = i.authority.Issue(rand.Reader, subject, all, time.Now(), validity)
	if err != nil {
		return nil, expires, err
	}
	options := x509.VerifyOptions{DNSName: name, Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	for _, c := range certificates(i.trusted) {
		options.Roots.AddCert(c)
	}
	chain := certificates(keystore)
	if len(chain) == 0 {
		return nil, expires, errors.New("the CA has issued an unreadable certificate")
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		return nil, expires, fmt.Errorf("the nodes would not accept this CA's certificate for %s: %w", name, err)
	}
	return keystore, chain[0].NotAfter, nil
}
