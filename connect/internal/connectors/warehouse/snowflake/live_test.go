package snowflake

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/livetest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesnowflake"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
)

func warehouse(t *testing.T, config map[string]string) (livetest.Warehouse, *api) {
	c, _ := sdk.NewConfig(Sink().Config, config)
	a, err := newAPI(c, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	nameOf := func(topic string) string { return tableFor(topic, nil, c.Bool(sanitizationKey)) }
	columns := `SELECT "id", "name" FROM `
	if c.Bool(normalizationKey) {
		columns = "SELECT ID, NAME FROM "
	}
	return livetest.Warehouse{
		Connector: Sink(), Config: config, Upserts: map[string]string{upsertKey: "true"},
		Read: func(table string) (out []string, err error) { // runs in the user's default warehouse
			rows, err := a.execute(t.Context(), columns+a.qualified(nameOf(table)))
			for _, row := range rows {
				out = append(out, row["id"]+" "+row["name"])
			}
			return out, err
		},
		Drop: func(table string) {
			name := nameOf(table)
			for _, object := range []string{"VIEW " + a.qualified(name), "TABLE " + a.qualified(name), "TABLE " + a.qualified(name+changesSuffix)} {
				_, _ = a.execute(t.Context(), "DROP "+object) // only some of them exist
			}
		},
	}, a
}

func TestRealService(t *testing.T) {
	w, _ := warehouse(t, livetest.Config(t, "MOLDAU_TEST_SNOWFLAKE"))
	w.Run(t)
}

// The test for the real service passes against the fake, with the default settings.
func TestRealServiceTestWithFake(t *testing.T) {
	peer.Heavy(t)
	t.Parallel()
	fake := fakesnowflake.Start(t)
	w, _ := warehouse(t, fake.Config())
	w.Read = func(table string) (out []string, err error) {
		for _, row := range fake.Rows(table) {
			out = append(out, row["id"]+" "+row["name"])
		}
		return out, nil
	}
	w.Run(t)
}

// TestEmulator runs the sink against snowduck. A proxy makes up for the gaps of the emulator: it knows
// only the older parameter offsetToken, and it has no default pipes, and it describes only tables.
func TestEmulator(t *testing.T) {
	t.Parallel()
	port := strconv.Itoa(ports.Number(t))
	livetest.Serve(t, livetest.Python(t, "snowduck", "-c", "from snowduck.server.server import main; main()", "--host", "127.0.0.1", "--port", port), port)
	config := fakesnowflake.Start(t).Config()
	config[normalizationKey], config[sanitizationKey] = "true", "true" // the emulator does not parse quoted names in paths
	config[urlKey] = fakes.Serve(t, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: "127.0.0.1:" + port})
		r.Out.URL.Path, r.Out.URL.RawPath = strings.Replace(r.Out.URL.Path, "-STREAMING", "", 1), ""
		r.Out.URL.RawQuery = strings.Replace(r.Out.URL.RawQuery, "endOffsetToken", "offsetToken", 1)
		if r.In.URL.Path == "/api/v2/statements" {
			body, _ := io.ReadAll(r.In.Body)
			body = regexp.MustCompile(`DESCRIBE SCHEMA \\"DB\\".\\"PUBLIC\\"`).ReplaceAll(body, []byte("SELECT 1"))
			body = bytes.Replace(body, []byte(`DESCRIBE PIPE \"DB\".\"PUBLIC\".\"`), []byte(`SELECT * FROM \"DB\".\"PUBLIC\".\"NO_`), 1)
			r.Out.Body, r.Out.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		}
	}})
	w, a := warehouse(t, config)
	for _, statement := range []string{"CREATE DATABASE IF NOT EXISTS DB", "CREATE SCHEMA IF NOT EXISTS DB.PUBLIC"} {
		if _, err := a.execute(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	w.Run(t)
}

// TestFakeWithOfficialClient checks the fake's authentication and channels with Snowflake's SDK.
func TestFakeWithOfficialClient(t *testing.T) {
	t.Parallel()
	c := livetest.Python(t, "snowduck", "testdata/client.py")
	fake := fakesnowflake.Start(t)
	fake.Exec(t, `CREATE TABLE IF NOT EXISTS "DB"."PUBLIC"."T" ("ID" NUMBER(38,0))`)
	url, certificate := serveTLS(t, fake) // the SDK requires HTTPS
	c.Args, c.Env = append(c.Args, url[strings.LastIndexByte(url, ':')+1:], fakes.KeyPEM()), append(c.Env, "SSL_CERT_FILE="+certificate)
	if out, err := c.CombinedOutput(); err != nil || fmt.Sprint(fake.Rows("T")) != "[map[ID:1]]" {
		t.Errorf("%v, rows %v\n%s", err, fake.Rows("T"), out)
	}
}

// serveTLS starts an HTTPS server, and returns its URL and the file with its certificate.
func serveTLS(t *testing.T, h http.Handler) (url, certificate string) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "fake"}, IPAddresses: []net.IP{{127, 0, 0, 1}}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, fakes.Key().Public(), fakes.Key())
	if certificate = filepath.Join(t.TempDir(), "certificate.pem"); err == nil {
		err = os.WriteFile(certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(h)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: fakes.Key()}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	return server.URL, certificate
}
