package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/moldau/moldau/secure"
)

// keptHostsMax limits the hosts that a certificate takes over from its predecessor.
const keptHostsMax = 64

// Certify returns the key pair of a listener or a user. It keeps the current pair if the signing CA
// has issued it for the name and the hosts, and its renewal is not due.
//
// A new certificate with the same name keeps earlier hosts. Brokers advertise them until a roll ends,
// and clients may still bootstrap from a Kubernetes node that a broker has left.
func (i Issuer) Certify(current []byte, name string, hosts []string, now time.Time, random io.Reader) ([]byte, error) {
	signer, err := secure.ReadAuthority(i.Signer)
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificate authority: %w", err)
	}
	if subject, earlier, end, err := secure.Issued(current); err == nil && subject == name {
		if CheckKeyPair(current, hosts, now) == nil && verify(current, signer.Certificate(), now) == nil && !i.due(end, now) {
			return current, nil
		}
		earlier = slices.DeleteFunc(earlier, func(host string) bool { return slices.Contains(hosts, host) })
		hosts = slices.Concat(hosts, earlier[:min(len(earlier), keptHostsMax)])
	}
	return signer.Issue(random, name, hosts, now, certificateLife)
}

// AdvanceClients is Advance for the CA of client certificates. The brokers learn of a new CA within
// minutes. They then trust the previous CA for r.Overlap, while clients load their new certificates.
func (i Issuer) AdvanceClients(r Request) (next Issuer, changed bool, err error) {
	// Each stage issues a certificate, which dates the stage until that certificate is renewed.
	stageStart := notAfter(i.Identity.KeyPair).Add(-certificateLife)
	r.Served = i.Next != nil || r.Now.Sub(stageStart) >= min(r.Overlap, certificateLife/2)
	r.Overlap = propagation
	next, change, err := i.Advance(r)
	return next, change != "", err
}

// CheckKeyPair returns an error unless a key matches its certificate, which is valid for the hosts.
func CheckKeyPair(keyPair []byte, hosts []string, now time.Time) error {
	pair, err := tls.X509KeyPair(keyPair, keyPair)
	if err != nil {
		return err
	}
	if leaf := pair.Leaf; now.Before(leaf.NotBefore) || now.After(leaf.NotAfter) {
		return fmt.Errorf("the certificate has expired or is not yet valid: it is valid from %s to %s", leaf.NotBefore.Format(time.RFC3339), leaf.NotAfter.Format(time.RFC3339))
	}
	for _, host := range hosts {
		if err := pair.Leaf.VerifyHostname(host); err != nil {
			return err
		}
	}
	return nil
}

// Authorities returns the certificates in PEM text, which must contain at least one.
func Authorities(text []byte) ([]byte, error) {
	if !x509.NewCertPool().AppendCertsFromPEM(text) {
		return nil, errors.New("found no certificate in PEM format")
	}
	return certificatesOf(text), nil
}

// Split returns the key and the certificate of a pair that Certify has issued.
func Split(keyPair []byte) (key, certificate []byte) {
	certificate = certificatesOf(keyPair)
	return keyPair[:max(0, len(keyPair)-len(certificate))], certificate
}
