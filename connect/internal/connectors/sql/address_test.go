package sql

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

func openURL(url string) (ping func(context.Context) error, err error) {
	config, _ := sdk.NewConfig(Sink().Config, map[string]string{"connection.url": url, "connection.user": "u"})
	db, _, err := open(config)
	return func(ctx context.Context) error { defer db.Close(); return db.PingContext(ctx) }, err
}

// TestParameters checks which parameters are accepted. No error may contain a password.
func TestParameters(t *testing.T) {
	for url, want := range map[string]string{
		"postgresql://a:1,[::1]:2/db?targetServerType=primary&prepareThreshold=0&connectTimeout=5&options=-c%20a=b&currentSchema=s": "",
		"postgresql:db": "",
		"postgresql://a/db?ssl=yes&password=hidden":                                              "ssl must be one of",
		"postgresql://a/db?sslmode=verify_full":                                                  "sslmode must be one of",
		"postgresql://a/db?gssEncMode=require":                                                   "gssEncMode must be one of",
		"postgresql://a/db?sslfactory=com.example.Factory":                                       "sslfactory must be one of",
		"postgresql://a/db?sslmode=verify-ca&sslfactory=org.postgresql.ssl.NonValidatingFactory": "contradicts",
		"postgresql://a/db?sslhostnameverifier=x":                                                "use sslmode",
		"postgresql://a/db?ssl=true&sslrootcert=/missing&sslpassword=hidden":                     "CA file",
		"postgresql://a/db?password=hidden%":                                                     "escape",
		"mysql://a/db?useSSL=false&cachePrepStmts=true&sessionVariables=a=1,sql_mode='A,B'":      "",
		"mysql://a/db?sslMode=VERIFY":                                                            "sslMode must be one of",
		"mysql://a/db?useSSL=false&requireSSL=true":                                              "contradict",
		"mysql://a/db?trustCertificateKeyStoreUrl=file:x":                                        "set serverSslCert",
		"mysql://a/db?tlsVersions=TLSv1.1":                                                       "must include",
		"mysql://a/db?tlsCiphersuites=x":                                                         "not supported",
		"mysql://a/db?sessionVariables=a=(SELECT 1)":                                             "must have the form",
		"mysql://a,b/db":              "several hosts",
		"mysql:loadbalance://a,b/db":  "not a valid",
		"oracle:thin:u/hidden@a:1:db": "oracle is not supported",
	} {
		_, err := openURL("jdbc:" + url)
		if got := fmt.Sprint(err); (err == nil) != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hidden") {
			t.Errorf("%s: got %v, want %q", url, err, want)
		}
	}
}

// negotiate plays a server up to the point at which the client would send its user name. It returns
// tls or plain for the transport that the client accepted, or "" if the client gave up.
func negotiate(c net.Conn, postgres bool, config *tls.Config) string {
	read := func(n int) []byte {
		b := make([]byte, n)
		if _, err := io.ReadFull(c, b); err != nil {
			return nil
		}
		return b
	}
	var asked bool
	if postgres {
		request := read(8)
		if asked = request != nil && binary.BigEndian.Uint32(request) == 8; asked {
			_, _ = c.Write([]byte(map[bool]string{true: "S", false: "N"}[config != nil]))
		}
		if request == nil || asked && config == nil && read(1) == nil {
			return ""
		}
	} else {
		capabilities := map[bool]string{true: "\x00\x8a", false: "\x00\x82"}[config != nil]
		greeting := "\x0a8.0\x00\x01\x00\x00\x0012345678\x00" + capabilities + "\x2d\x02\x00\x00\x00\x15" + strings.Repeat("\x00", 10) + "123456789012\x00mysql_native_password\x00"
		_, _ = c.Write([]byte(string([]byte{byte(len(greeting)), 0, 0, 0}) + greeting))
		response := read(36)
		if response == nil {
			return ""
		}
		asked = response[5]&0x08 != 0
	}
	if !asked || config == nil {
		return "plain"
	}
	if _, err := tls.Server(c, config).Read(make([]byte, 1)); err != nil {
		return ""
	}
	return "tls"
}

// TestTLS checks each TLS mode against a server without TLS, with an unknown certificate, with a
// trusted certificate for another name, and with a trusted certificate.
func TestTLS(t *testing.T) {
	for _, name := range []string{"PGSSLMODE", "PGSSLROOTCERT", "PGSSLCERT", "PGSSLKEY"} {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", t.TempDir())
	https := httptest.NewTLSServer(nil) // its certificate is valid for 127.0.0.1, but not for localhost
	defer https.Close()
	trusted := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(trusted, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: https.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{ // the parameters, the parameter for the CA, and the four results
		{"postgresql?ssl=true", "sslrootcert", ",,,tls"},
		{"postgresql?ssl", "sslrootcert", ",,,tls"},
		{"postgresql?ssl=true&sslmode=verify-ca", "sslrootcert", ",,tls,tls"},
		{"postgresql?ssl=true&sslfactory=org.postgresql.ssl.NonValidatingFactory", "", ",tls,tls,tls"},
		{"postgresql?sslmode=require", "", ",tls,tls,tls"},
		{"mysql?", "", "plain,tls,tls,tls"},
		{"mysql?useSSL=true", "serverSslCert", ",,,tls"},
		{"mysql?useSSL=true&verifyServerCertificate=false", "", ",tls,tls,tls"},
		{"mysql?sslMode=REQUIRED", "", ",tls,tls,tls"},
		{"mysql?sslMode=VERIFY_CA", "serverSslCert", ",,tls,tls"},
		{"mariadb?sslMode=verify-full", "serverSslCert", ",,,tls"},
		{"mariadb?", "", "plain,plain,plain,plain"},
	} {
		var got []string
		scheme, query, _ := strings.Cut(c[0], "?")
		for server, host := range []string{"127.0.0.1", "127.0.0.1", "localhost", "127.0.0.1"} {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			config, result := &tls.Config{Certificates: https.TLS.Certificates}, make(chan string, 1)
			if server == 0 {
				config = nil
			}
			go func() {
				conn, err := l.Accept()
				if _ = l.Close(); err != nil {
					result <- err.Error()
					return
				}
				defer conn.Close()
				result <- negotiate(conn, scheme == "postgresql", config)
			}()
			url := fmt.Sprintf("jdbc:%s://%s:%d/db?%s", scheme, host, l.Addr().(*net.TCPAddr).Port, query)
			if server >= 2 && c[1] != "" {
				url += "&" + c[1] + "=" + trusted
			}
			ping, err := openURL(url)
			if err != nil {
				t.Fatal(url, err)
			}
			_ = ping(t.Context()) // the server never completes the authentication
			_ = l.Close()
			got = append(got, <-result)
		}
		if strings.Join(got, ",") != c[2] {
			t.Errorf("%s: got %q, want %s", c[0], got, c[2])
		}
	}
}
