package secure

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"math/big"
	"net"
	"time"
)

// Authority is a minimal certificate authority (CA).
type Authority struct {
	certificate *x509.Certificate
	key         crypto.Signer
	// intermediates are the certificates that lead to the root, starting with the CA's own. A root has none.
	intermediates [][]byte
}

// clockSlack is the tolerated clock difference between hosts. Certificates are valid from that long
// before their creation.
const clockSlack = time.Hour

// NewAuthority creates a CA that is valid for life. It can certify any host.
func NewAuthority(random io.Reader, name string, now time.Time, life time.Duration) (*Authority, error) {
	return Scope{}.NewAuthority(random, name, now, life)
}

// NewAuthority creates a CA that is valid for life, and whose certificate restricts it to the scope.
func (s Scope) NewAuthority(random io.Reader, name string, now time.Time, life time.Duration) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), random)
	if err != nil {
		return nil, err
	}
	t, err := template(random, name, now, life)
	if err != nil {
		return nil, err
	}
	t.IsCA, t.BasicConstraintsValid, t.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
	s.constrain(t)
	der, err := x509.CreateCertificate(random, t, t, key.Public(), key)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(der)
	return &Authority{certificate: c, key: key}, err
}

func template(random io.Reader, name string, now time.Time, life time.Duration) (*x509.Certificate, error) {
	serial := make([]byte, 16)
	if _, err := io.ReadFull(random, serial); err != nil {
		return nil, err
	}
	serial[0] &= 0x7f // the serial number must be positive
	return &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial), Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-clockSlack), NotAfter: now.Add(life),
	}, nil
}

// Issue creates a key and a certificate for both server and client use, as PEM. names are host
// names and IP addresses.
func (a *Authority) Issue(random io.Reader, user string, names []string, now time.Time, life time.Duration) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), random)
	if err != nil {
		return nil, err
	}
	t, err := template(random, user, now, life)
	if err != nil {
		return nil, err
	}
	if t.NotAfter.After(a.certificate.NotAfter) {
		t.NotAfter = a.certificate.NotAfter
	}
	t.KeyUsage, t.ExtKeyUsage = x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, name)
		}
	}
	der, err := x509.CreateCertificate(random, t, a.certificate, key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	return encode(key, append([][]byte{der}, a.intermediates...)...)
}

// CrossSign returns a second certificate for another CA, as PEM. A client that trusts only this CA accepts the
// other CA's certificates if the result follows them in their chain.
func (a *Authority) CrossSign(random io.Reader, other *Authority) ([]byte, error) {
	t := *other.certificate
	t.SerialNumber = nil                                  // a random one
	t.SignatureAlgorithm = x509.UnknownSignatureAlgorithm // the default of this CA's key
	der, err := x509.CreateCertificate(random, &t, a.certificate, other.key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

// Certificate returns the CA certificate as PEM.
func (a *Authority) Certificate() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.certificate.Raw})
}

// Encode returns the CA's key and certificate as PEM.
func (a *Authority) Encode() ([]byte, error) {
	if len(a.intermediates) > 0 {
		return encode(a.key, a.intermediates...)
	}
	return encode(a.key, a.certificate.Raw)
}

func encode(key crypto.Signer, chain ...[]byte) ([]byte, error) {
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	_ = pem.Encode(&b, &pem.Block{Type: "PRIVATE KEY", Bytes: private}) // writing to a buffer cannot fail
	for _, der := range chain {
		_ = pem.Encode(&b, &pem.Block{Type: "CERTIFICATE", Bytes: der})
	}
	return b.Bytes(), nil
}

// ReadAuthority parses the output of Encode, or another CA's PEM text with an unencrypted key.
func ReadAuthority(b []byte) (*Authority, error) { return ReadEncryptedAuthority(b, "") }

// ReadEncryptedAuthority is like ReadAuthority for a key that may have a password. The CA's certificate
// must be the first one. The certificates of its issuers can follow.
func ReadEncryptedAuthority(b []byte, password string) (*Authority, error) {
	pair, err := Source{Get: func(name string) (string, bool) { return password, name == "ssl.key.password" }}.fromPEM(b)
	if err != nil {
		return nil, err
	}
	key, ok := pair.PrivateKey.(crypto.Signer)
	if !ok || !pair.Leaf.IsCA {
		return nil, errors.New("the certificate is not that of a CA")
	}
	a := &Authority{certificate: pair.Leaf, key: key}
	for _, der := range pair.Certificate {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		if !bytes.Equal(c.RawIssuer, c.RawSubject) {
			a.intermediates = append(a.intermediates, der)
		}
	}
	return a, nil
}

// Issued parses the output of Issue, and returns its user, its host names and its expiry time.
func Issued(b []byte) (user string, names []string, end time.Time, err error) {
	pair, err := Source{Get: func(string) (string, bool) { return "", false }}.fromPEM(b)
	if err != nil {
		return "", nil, end, err
	}
	names = pair.Leaf.DNSNames
	for _, ip := range pair.Leaf.IPAddresses {
		names = append(names, ip.String())
	}
	return pair.Leaf.Subject.CommonName, names, pair.Leaf.NotAfter, nil
}
