//go:build unix

package postgres_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestClientCertificate checks each key format against a server that requires a certificate. One
// self-signed certificate serves as the CA, the server and the client.
func TestClientCertificate(t *testing.T) {
	server := sdktest.Postgres(t)
	must := func(b []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	owner, err := os.Stat(server.Dir)
	must(nil, err)
	write := func(name string, b []byte) string {
		path, ids := filepath.Join(server.Dir, name), owner.Sys().(*syscall.Stat_t)
		must(nil, os.WriteFile(path, b, 0o600))
		must(nil, os.Chown(path, int(ids.Uid), int(ids.Gid)))
		return path
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(nil, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "cdc"}, NotAfter: time.Now().AddDate(1, 0, 0), NotBefore: time.Now().AddDate(-1, 0, 0),
		IsCA: true, BasicConstraintsValid: true, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	certDER, keyDER := must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)), must(x509.MarshalPKCS8PrivateKey(key))
	leaf, err := x509.ParseCertificate(certDER)
	must(nil, err)
	cert := write("server.crt", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER}))
	keyPEM := write("server.key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
	encrypted := write("secret.pk8", must(pkcs8.MarshalPrivateKey(key, []byte("word"), nil)))
	write("postgresql.auto.conf", []byte("ssl = on\nssl_ca_file = 'server.crt'\n"))
	write("pg_hba.conf", []byte("host all postgres 127.0.0.1/32 trust\nhostssl all cdc 127.0.0.1/32 cert\n"))
	server.Stop()
	server.Start()
	d := emptyDatabase(t, server)
	d.exec(plain + `ALTER ROLE cdc SUPERUSER`)

	secure := func(more ...string) []string {
		return append([]string{"database.user", "cdc", "database.sslmode", "verify-full", "database.sslrootcert", cert}, more...)
	}
	for _, c := range []struct{ cert, key, password, want string }{
		{cert, keyPEM, "", ""},
		{write("client.der", certDER), write("client.pk8", keyDER), "", ""},
		{cert, encrypted, "word", ""},
		{"", write("client.p12", must(pkcs12.Modern.Encode(key, leaf, nil, "word"))), "word", ""},
		{cert, encrypted, "wrong", "database.sslpassword"},
		{cert, "", "", "requires database.sslkey"},
		{"", "", "", "requires a valid client certificate"},
	} {
		got := problems(t, config(server, secure("database.sslcert", c.cert, "database.sslkey", c.key, "database.sslpassword", c.password)...))
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("key %s: got problems %q, want %q", filepath.Base(c.key), got, c.want)
		}
	}
	s := d.start(secure("database.sslcert", cert, "database.sslkey", keyPEM)...)
	s.drain()
	d.exec(fill)
	s.drain()
	s.verify(d, "shop.public.t", "TABLE t")
}
