package tlshost

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"testing"
	"time"
)

func TestHostsMatchAsInJava(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	issue := func(c x509.Certificate, name string, by *x509.Certificate) *x509.Certificate {
		c.SerialNumber, c.Subject, c.NotAfter = big.NewInt(1), pkix.Name{CommonName: name}, time.Now().Add(time.Hour)
		if by == nil {
			by, c.IsCA, c.BasicConstraintsValid = &c, true, true
		}
		der, err := x509.CreateCertificate(rand.Reader, &c, by, public, key)
		if err != nil {
			t.Fatal(err)
		}
		parsed, _ := x509.ParseCertificate(der)
		return parsed
	}
	none := x509.Certificate{}
	ca, limited, unknown := issue(none, "ca", nil), issue(x509.Certificate{PermittedDNSDomains: []string{"team.test"}}, "limited", nil), issue(none, "unknown", nil)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(ca)
	config.RootCAs.AddCert(limited)
	address := x509.Certificate{IPAddresses: []net.IP{{127, 0, 0, 1}}}
	for _, c := range []struct {
		what, host string
		leaf       *x509.Certificate
		want       bool
	}{
		{"common name", "kafka.test", issue(none, "Kafka.test", ca), true},
		{"wildcard", "one.kafka.test", issue(none, "*.kafka.test", ca), true},
		{"common name with an IP SAN", "kafka.test", issue(address, "kafka.test", ca), true},
		{"IP SAN", "127.0.0.1", issue(address, "node", ca), true},
		{"other common name", "kafka.test", issue(none, "other.test", ca), false},
		{"common name with a DNS SAN", "kafka.test", issue(x509.Certificate{DNSNames: []string{"other.test"}}, "kafka.test", ca), false},
		{"IP address as common name", "127.0.0.1", issue(none, "127.0.0.1", ca), false},
		{"other IP address", "127.0.0.2", issue(address, "node", ca), false},
		{"no host", "", issue(none, "kafka.test", ca), false},
		{"constrained CA", "kafka.test", issue(none, "kafka.test", limited), false},
		{"unknown CA", "kafka.test", issue(none, "kafka.test", unknown), false},
	} {
		for _, with := range []*tls.Config{For(config, c.host), ForOrPublic(config, c.host)} {
			if err := with.VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{c.leaf}}); (err == nil) != c.want {
				t.Errorf("%s: got %v, want success %v", c.what, err, c.want)
			}
		}
	}
}
