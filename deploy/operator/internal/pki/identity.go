package pki

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"
)

// propagation is the longest time that a node needs to load a changed Secret. The kubelet syncs
// volumes every 60 to 90 seconds, and a node reads its files every ten seconds.
const propagation = 3 * time.Minute

// Identity is the TLS material of the nodes, as PEM.
type Identity struct {
	KeyPair []byte `json:"keyPair"` // the private key and the certificate chain
	Trusted []byte `json:"trusted"` // the CA certificates
}

// Equal reports whether two identities are the same.
func (id Identity) Equal(other Identity) bool {
	return bytes.Equal(id.KeyPair, other.KeyPair) && bytes.Equal(id.Trusted, other.Trusted)
}

// Leaf returns the certificate that the nodes present, or nil if there is none.
func (id Identity) Leaf() *x509.Certificate {
	if chain := parse(id.KeyPair); len(chain) > 0 {
		return chain[0]
	}
	return nil
}

// Check returns an error unless nodes with this identity can reach each other at the given hosts.
func (id Identity) Check(hosts []string, now time.Time) error {
	if err := CheckKeyPair(id.KeyPair, hosts, now); err != nil {
		return err
	}
	if err := verify(id.KeyPair, id.Trusted, now); err != nil {
		return fmt.Errorf("the CA certificate does not verify the certificate: %w", err)
	}
	return nil
}

// Mounted is the content of the nodes' Secret.
type Mounted struct {
	Identity
	// ExtendedAt is the time at which Trusted received a CA that the nodes may not have loaded yet.
	ExtendedAt time.Time
}

// Rollout returns the next content of the nodes' Secret on the way to a target. If the target is
// from an unknown CA, the nodes first trust both authorities. Served means that every node presents
// the current certificate.
func Rollout(current Mounted, target Identity, served bool, now time.Time) Mounted {
	switch {
	case verify(current.KeyPair, current.Trusted, now) != nil: // there are no working connections to preserve
		return Mounted{Identity: target}
	case verify(target.KeyPair, current.Trusted, now) != nil:
		return Mounted{Identity{current.KeyPair, slices.Concat(current.Trusted, []byte("\n"), target.Trusted)}, now}
	case now.Sub(current.ExtendedAt) < propagation:
		return current
	case verify(current.KeyPair, target.Trusted, now) != nil, bytes.Equal(current.KeyPair, target.KeyPair) && !served:
		// Some nodes may present a certificate that only the current authorities verify.
		return Mounted{Identity: Identity{target.KeyPair, current.Trusted}}
	}
	return Mounted{Identity: target}
}

// verify checks a certificate chain against CA certificates.
func verify(keyPair, trusted []byte, now time.Time) error {
	chain, opts := parse(keyPair), x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now}
	if len(chain) == 0 {
		return fmt.Errorf("no certificate in %d bytes of PEM", len(keyPair))
	}
	opts.Roots.AppendCertsFromPEM(trusted)
	for _, c := range chain[1:] {
		opts.Intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(opts)
	return err
}

// parse returns the valid certificates in PEM text.
func parse(text []byte) (list []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			list = append(list, c)
		}
	}
	return list
}

// certificatesOf returns PEM text without its private keys.
func certificatesOf(text []byte) (out []byte) {
	for _, c := range parse(text) {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

// notAfter returns the expiry time of the first certificate in PEM text, or the zero time.
func notAfter(text []byte) time.Time {
	if list := parse(text); len(list) > 0 {
		return list[0].NotAfter
	}
	return time.Time{}
}
