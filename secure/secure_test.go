package secure

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/moldau/moldau/internal/security/pemfile"
)

// files returns a Source with in-memory properties and files.
func files(set map[string]string, all map[string][]byte) Source {
	return Source{
		Get: func(name string) (string, bool) { text, ok := set[name]; return text, ok },
		Read: func(name string) ([]byte, error) {
			if b, ok := all[name]; ok {
				return b, nil
			}
			return nil, fs.ErrNotExist
		},
	}
}

// issued returns a CA and one certificate that it issued.
func issued(t *testing.T) (authority, node []byte) {
	t.Helper()
	now := time.Now()
	a, err := NewAuthority(rand.Reader, "test", now, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if node, err = a.Issue(rand.Reader, "node1", []string{"localhost", "127.0.0.1"}, now, time.Hour); err != nil {
		t.Fatal(err)
	}
	return a.Certificate(), node
}

// stores returns the certificate and its key in every common format.
func stores(t *testing.T, authority, node []byte) map[string][]byte {
	t.Helper()
	key, rest := pem.Decode(node)
	leaf, _ := pem.Decode(rest)
	root, _ := pem.Decode(authority)
	private, err := x509.ParsePKCS8PrivateKey(key.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	certificate, _ := x509.ParseCertificate(leaf.Bytes)
	ca, _ := x509.ParseCertificate(root.Bytes)
	all := map[string][]byte{"key.pem": node, "trust.pem": authority}
	if all["key.p12"], err = pkcs12.Modern.Encode(private, certificate, []*x509.Certificate{ca}, "secret"); err != nil {
		t.Fatal(err)
	}
	if all["trust.p12"], err = pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca}, "secret"); err != nil {
		t.Fatal(err)
	}
	jks := func(add func(keystore.KeyStore) error) []byte {
		store, b := keystore.New(), &bytes.Buffer{}
		if err := errors.Join(add(store), store.Store(b, []byte("secret"))); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	of := func(der []byte) keystore.Certificate { return keystore.Certificate{Type: "X509", Content: der} }
	all["key.jks"] = jks(func(s keystore.KeyStore) error {
		return s.SetPrivateKeyEntry("n", keystore.PrivateKeyEntry{CreationTime: time.Now(), PrivateKey: key.Bytes, CertificateChain: []keystore.Certificate{of(leaf.Bytes), of(root.Bytes)}}, []byte("secret"))
	})
	all["trust.jks"] = jks(func(s keystore.KeyStore) error {
		return s.SetTrustedCertificateEntry("ca", keystore.TrustedCertificateEntry{CreationTime: time.Now(), Certificate: of(root.Bytes)})
	})
	return all
}

// Every keystore format works regardless of the configured type. The error for a wrong password
// does not contain it.
func TestStores(t *testing.T) {
	authority, node := issued(t)
	all := stores(t, authority, node)
	for _, kind := range []string{"pem", "p12", "jks"} {
		set := map[string]string{
			"ssl.keystore.location": "key." + kind, "ssl.keystore.password": "secret", "ssl.truststore.location": "trust." + kind, "ssl.truststore.password": "secret",
			"ssl.keystore.type": "JKS", "ssl.client.auth": "required",
		}
		c, err := files(set, all).Server()
		if err != nil || len(c.Certificates) != 1 || c.ClientCAs == nil || c.ClientAuth != tls.RequireAndVerifyClientCert {
			t.Errorf("%s: %v", kind, err)
		}
		if kind == "pem" {
			continue
		}
		set["ssl.keystore.password"] = "hunter2"
		if _, err := files(set, all).Server(); err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), "ssl.keystore.password") {
			t.Errorf("%s with a wrong password: %v", kind, err)
		}
	}
}

// All truststores that Kafka reads must work, as must PEM files that editors and tools have
// modified.
func TestStoresAsPeopleHaveThem(t *testing.T) {
	authority, node := issued(t)
	all := stores(t, authority, node)
	parse := func(text []byte, i int) *x509.Certificate {
		c, err := x509.ParseCertificate(pemfile.Blocks(text)[i].Bytes)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	ca, own := parse(authority, 0), parse(node, 1)
	open, err := pkcs12.Passwordless.EncodeTrustStore([]*x509.Certificate{ca}, "")
	if err != nil {
		t.Fatal(err)
	}
	for what, c := range map[string]struct {
		store    []byte
		password string
		trusts   *x509.Certificate // nil if the store is rejected
	}{
		"JKS without its password":      {all["trust.jks"], "", ca},
		"JKS with a wrong password":     {all["trust.jks"], "wrong", nil},
		"JKS that is cut short":         {all["trust.jks"][:10], "", nil},
		"JKS that is the key store":     {all["key.jks"], "secret", own},
		"PKCS12 that has no password":   {open, "changeit", ca},
		"PKCS12 with a wrong password":  {all["trust.p12"], "wrong", nil},
		"PEM behind pages of text":      {append(bytes.Repeat([]byte("Modulus: 00:c4\n"), 400), authority...), "", ca},
		"PEM of a Windows editor":       {append([]byte("\ufeff"), bytes.ReplaceAll(authority, []byte("\n"), []byte("\r\n"))...), "", ca},
		"PEM joined without a line end": {append(bytes.Clone(bytes.TrimSpace(authority)), authority...), "", ca},
	} {
		pool, err := files(map[string]string{"ssl.truststore.location": "f", "ssl.truststore.password": c.password}, map[string][]byte{"f": c.store}).trusted()
		want := x509.NewCertPool()
		if c.trusts != nil {
			want.AddCert(c.trusts)
		}
		if (err != nil) != (c.trusts == nil) || err == nil && !pool.Equal(want) {
			t.Errorf("%s: trusts others, or %v", what, err)
		}
	}
}

// A PKCS12 keystore from Java has the CA certificate and the key's certificate in any order.
func TestStoreWithItsAuthority(t *testing.T) {
	authority, node := issued(t)
	key, rest := pem.Decode(node)
	leaf, _ := pem.Decode(rest)
	root, _ := pem.Decode(authority)
	private, err := x509.ParsePKCS8PrivateKey(key.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	own, _ := x509.ParseCertificate(leaf.Bytes)
	ca, _ := x509.ParseCertificate(root.Bytes)
	for _, all := range [][]*x509.Certificate{{own, ca}, {ca, own}, {ca, own, ca}} {
		store, err := pkcs12.Modern.Encode(private, all[0], all[1:], "secret")
		if err != nil {
			t.Fatal(err)
		}
		c, err := files(map[string]string{"ssl.keystore.location": "k", "ssl.keystore.password": "secret"}, map[string][]byte{"k": store}).Server()
		if err != nil {
			t.Errorf("%v", err)
			continue
		}
		if chain := c.Certificates[0].Certificate; len(chain) != 2 || !bytes.Equal(chain[0], own.Raw) || !bytes.Equal(chain[1], ca.Raw) {
			t.Errorf("a chain of %d certificates, want the key's own and the authority's", len(chain))
		}
	}
}

// Keys can be given in the properties, on one line.
func TestInline(t *testing.T) {
	authority, node := issued(t)
	key, chain, _ := strings.Cut(string(node), "-----END PRIVATE KEY-----\n")
	line := func(s string) string { return strings.ReplaceAll(strings.TrimSpace(s), "\n", " ") }
	set := map[string]string{
		"ssl.keystore.key": line(key + "-----END PRIVATE KEY-----"), "ssl.keystore.certificate.chain": line(chain), "ssl.truststore.certificates": line(string(authority)),
	}
	if _, err := files(set, nil).Server(); err != nil {
		t.Error(err)
	}
}

// A rotated certificate is loaded. After a partial rotation, the old one stays in use.
func TestKubernetesSecret(t *testing.T) {
	secret := map[string][]byte{}
	renew := func() {
		_, node := issued(t)
		for _, block := range pemfile.Blocks(node) {
			name := "/s/tls.key"
			if block.Type == "CERTIFICATE" {
				name = "/s/tls.crt"
			}
			secret[name] = pem.EncodeToMemory(block)
		}
	}
	renew()
	keeper, err := Keep(files(map[string]string{"ssl.keystore.location": "/s/tls-combined.pem"}, secret), Source.Server)
	if err != nil {
		t.Fatal(err)
	}
	renew()
	if changed, err := keeper.Refresh(); !changed || err != nil {
		t.Errorf("after a renewal: changed %t, %v", changed, err)
	}
	delete(secret, "/s/tls.key")
	if _, err := keeper.Refresh(); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a key: %v", err)
	}
}

func TestKeeper(t *testing.T) {
	_, node := issued(t)
	_, other := issued(t)
	all := map[string][]byte{"k": node}
	k, err := Keep(files(map[string]string{"ssl.keystore.location": "k"}, all), Source.Server)
	if err != nil {
		t.Fatal(err)
	}
	before := k.Config()
	if changed, err := k.Refresh(); changed || err != nil {
		t.Errorf("nothing changed: %v, %v", changed, err)
	}
	all["k"] = other[:len(other)/2]
	if _, err := k.Refresh(); err == nil || k.Config() != before {
		t.Errorf("half a file is taken: %v", err)
	}
	all["k"] = other
	if changed, err := k.Refresh(); !changed || err != nil || k.Config() == before {
		t.Errorf("a new file is not taken: %v", err)
	}
}

func TestPrincipalRules(t *testing.T) {
	n, err := ParseNames(`RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L, RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L, DEFAULT`)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{ // examples from Kafka's documentation
		"CN=serviceuser,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown": "serviceuser",
		"CN=adminUser,OU=Admin,O=Unknown,L=Unknown,ST=Unknown,C=Unknown":          "adminuser@admin",
		"OU=x": "OU=x",
	} {
		if got, err := n.User(name); got != want || err != nil {
			t.Errorf("%s: %s, %v, want %s", name, got, err, want)
		}
	}
	if n, _ := ParseNames("RULE:^CN=a$/b/"); n.rules != nil {
		if _, err := n.User("CN=c"); err == nil {
			t.Error("a name that matches no rule was mapped to a user")
		}
	}
	for _, bad := range []string{"RULE:a/b", "RULE:(/b/", "CN=x"} {
		if _, err := ParseNames(bad); err == nil {
			t.Errorf("%q is taken", bad)
		}
	}
}

// The mapping rules in the manual work for certificates from an organization's CA and from moldau cert.
func TestPrincipalRulesOfTheDocs(t *testing.T) {
	var text []byte
	for _, page := range []string{"secure-a-cluster.md", "configure-authentication.md", "secure-the-services.md"} {
		data, err := os.ReadFile("../docs/how-to/" + page)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, data...)
	}
	_, node := issued(t)
	_, rest := pem.Decode(node)
	leaf, _ := pem.Decode(rest)
	certificate, err := x509.ParseCertificate(leaf.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`(?m)^ssl\.principal\.mapping\.rules=(.*)$`).FindAllStringSubmatch(string(text), -1)
	if len(found) == 0 {
		t.Fatal("the docs have no rules")
	}
	for _, line := range found {
		n, err := ParseNames(line[1])
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{DN(certificate.RawSubject), "CN=Node1,OU=kafka,O=company"} {
			if got, err := n.User(name); got != "node1" || err != nil {
				t.Errorf("%s makes %q of %s, %v", line[1], got, name, err)
			}
		}
	}
}

func TestVersionsAndCiphers(t *testing.T) {
	for _, c := range []struct {
		protocols, ciphers string
		low, high          uint16
		wrong              bool
	}{
		{"", "", tls.VersionTLS12, 0, false},
		{"TLSv1.3", "", tls.VersionTLS13, tls.VersionTLS13, false},
		{"TLSv1.2,TLSv1.3", "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", tls.VersionTLS12, tls.VersionTLS12, false},
		{"TLSv1.2,TLSv1.3", "TLS_AES_256_GCM_SHA384", tls.VersionTLS13, tls.VersionTLS13, false},
		{"TLSv1.2,TLSv1.1,TLSv1", "", tls.VersionTLS12, tls.VersionTLS12, false},
		{"", "TLS_DHE_RSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", tls.VersionTLS12, tls.VersionTLS12, false},
		{"TLSv1.1", "", 0, 0, true},
		{"TLSv1.2,TLS13", "", 0, 0, true},
		{"", "TLS_AES_256_GCM_SHA384,ECDHE-RSA-AES256-GCM-SHA384", 0, 0, true},
		{"", "TLS_RSA_WITH_RC4_128_SHA", 0, 0, true},
	} {
		got, err := files(map[string]string{"ssl.enabled.protocols": c.protocols, "ssl.cipher.suites": c.ciphers}, nil).common()
		if (err != nil) != c.wrong || err == nil && (got.MinVersion != c.low || got.MaxVersion != c.high) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
