package security

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

// authority is a CA for this test.
type authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// issue returns a PEM key and a certificate that is valid in the given interval.
func (a *authority) issue(name string, from, to time.Time) []byte {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name}, NotBefore: from, NotAfter: to,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	by, signer := a.cert, a.key
	if by == nil {
		c.IsCA, c.BasicConstraintsValid, c.KeyUsage, c.ExtKeyUsage = true, true, x509.KeyUsageCertSign, nil
		by, signer = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, by, key.Public(), signer)
	if err != nil {
		a.t.Fatal(err)
	}
	if a.cert == nil {
		if a.cert, err = x509.ParseCertificate(der); err != nil {
			a.t.Fatal(err)
		}
		a.key = key
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		a.t.Fatal(err)
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
}

// afterRejection returns the error on a connection whose client writes before it learns that it was
// rejected. io.EOF is a clean close. A reset can discard the TLS alert.
func afterRejection(t *testing.T, address string, config *tls.Config) error {
	raw, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	config.ServerName = "127.0.0.1"
	client := tls.Client(raw, config)
	if err := client.Handshake(); err != nil { // the node rejects the client after the handshake
		t.Fatal(err)
	}
	if _, err := client.Write(make([]byte, 10_000)); err != nil {
		return err
	}
	for rest := make([]byte, 100); ; {
		if _, err := raw.Read(rest); err != nil {
			return err
		}
	}
}

// rejectionTimeout is how long a rejected client keeps retrying.
const rejectionTimeout = 2 * time.Second

// A client certificate is accepted while it is valid. A client whose certificate has expired, or is
// not yet valid because of ten minutes of clock skew, gets an error with the reason. So does a
// client whose broker has such a certificate.
func TestCertificateValidityPeriod(t *testing.T) {
	a, now, dir := &authority{t: t}, time.Now(), t.TempDir()
	hour := time.Hour
	a.issue("ca", now.Add(-hour), now.Add(hour))
	audited := filepath.Join(dir, "audit.jsonl")
	file := func(name string, b []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ca := file("ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw}))
	start := func(keys []byte, flags ...string) *node.Node {
		return node.Start(t, node.Options{Flags: append(flags,
			"--set", "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT", "--set", "ssl.client.auth=required",
			"--set", "ssl.keystore.location="+file("node.pem", keys), "--set", "ssl.truststore.location="+ca,
		)})
	}
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	ping := func(n *node.Node, keys []byte, waitTimeout time.Duration) error {
		pair, err := tls.X509KeyPair(keys, keys)
		if err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.DialTLSConfig(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}), kgo.RequestRetries(0), kgo.RetryTimeout(time.Second))
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		return client.Ping(ctx)
	}
	good := a.issue("alice", now.Add(-hour), now.Add(hour))
	over, early := a.issue("alice", now.Add(-hour), now.Add(-10*time.Minute)), a.issue("alice", now.Add(10*time.Minute), now.Add(hour))
	n := start(good, "--set", "moldau.audit.file="+audited)
	if err := ping(n, a.issue("bob", now.Add(-hour), now.Add(hour)), time.Minute); err != nil {
		t.Errorf("a good certificate: %v", err)
	}
	if err := afterRejection(t, n.Kafka, &tls.Config{RootCAs: roots}); err != io.EOF {
		t.Errorf("a client without a certificate kept writing and got %v: the TLS alert may be lost", err)
	}
	for what, keys := range map[string][]byte{"over": over, "early": early} {
		if err := ping(n, keys, rejectionTimeout); err == nil || !strings.Contains(err.Error(), "certificate") {
			t.Errorf("a client whose certificate is %s: %v", what, err)
		}
		if err := ping(start(keys), good, rejectionTimeout); err == nil || !strings.Contains(err.Error(), "certificate has expired or is not yet valid") {
			t.Errorf("a node whose certificate is %s: %v", what, err)
		}
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	lines, err := os.ReadFile(audited)
	if err != nil || !strings.Contains(string(lines), `"principal":"User:CN=bob","host":"127.0.0.1","request":"TLSHandshake","allowed":true`) {
		t.Errorf("the audit log does not record bob's authentication: %v\n%s", err, lines)
	}
}
