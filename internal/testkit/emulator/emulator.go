package emulator

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const (
	// Bucket is the name of the bucket or container.
	Bucket = "lake"
	// Account and Key are Azurite's storage account and its access key.
	Account = "moldau"
	Key     = "cGxhbnRlZC1rZXk="
	// startTimeout only ends a test that hangs.
	startTimeout = 4 * time.Minute
)

// Server is a running emulator.
type Server struct {
	// Endpoint is the URL for the code under test.
	Endpoint string
	// Down makes the endpoint respond with status 503.
	Down atomic.Bool
	// Download is a URL that needs no credentials. {} stands for the escaped name of an object.
	Download string
}

// Azurite starts the emulator of Azure Blob Storage, which verifies keys and shared access signatures.
func Azurite(t *testing.T) *Server {
	t.Helper()
	direct := run(t, "/usr/local/lib/azurite/node_modules/.bin/azurite-blob", "--disableTelemetry --silent --inMemoryPersistence --blobHost 127.0.0.1 --blobPort")
	s := front(t, direct, func(string) bool { return true })
	container, sas := direct.String()+"/"+Account+"/"+Bucket, SAS("rwc", "2099-01-01T00:00:00Z")
	s.Endpoint += "/" + Account
	s.Download = container + "/{}?" + sas
	send(t, http.MethodPut, container+"?restype=container&"+sas, "")
	return s
}

// SAS returns a shared access signature for Account.
func SAS(permissions, expiry string) string {
	const version = "2021-12-02"
	key, _ := base64.StdEncoding.DecodeString(Key) // a valid constant
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(strings.Join([]string{Account, permissions, "b", "co", "", expiry, "", "", version, "", ""}, "\n")))
	signature := base64.StdEncoding.EncodeToString(mac.Sum(nil))
	return url.Values{"sv": {version}, "ss": {"b"}, "srt": {"co"}, "sp": {permissions}, "se": {expiry}, "sig": {signature}}.Encode()
}

// GCS starts the emulator of Google Cloud Storage. It ignores credentials, so the proxy passes each
// bearer token to valid.
func GCS(t *testing.T, valid func(token string) bool) *Server {
	t.Helper()
	direct := run(t, "/usr/local/lib/fake-gcs-server/bin/fake-gcs-server", "-scheme http -backend memory -log-level error -host 127.0.0.1 -port")
	s := front(t, direct, valid)
	s.Download = direct.String() + "/download/storage/v1/b/" + Bucket + "/o/{}"
	send(t, http.MethodPost, direct.String()+"/storage/v1/b", `{"name": "`+Bucket+`"}`)
	return s
}

// Read returns the contents of an object, without the code under test.
func (s *Server) Read(t *testing.T, name string) string {
	t.Helper()
	return send(t, http.MethodGet, strings.Replace(s.Download, "{}", url.PathEscape(name), 1), "")
}

// run appends a free port to the arguments, and runs a server until the test ends.
func run(t *testing.T, program, arguments string) *url.URL {
	t.Helper()
	peer.Heavy(t)
	address := ports.Address(t)
	_, port, _ := net.SplitHostPort(address) // the address is valid
	c := exec.Command(peer.Program(t, program), append(strings.Fields(arguments), port)...)
	c.Dir = t.TempDir()
	c.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.Dir, "AZURITE_ACCOUNTS=" + Account + ":" + Key}
	c.Stderr = t.Output()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Process.Kill() // it may have exited already
		_ = c.Wait()         // reports the signal
	})
	wait.For(t, startTimeout, func() error { return ports.Probe(address) })
	return &url.URL{Scheme: "http", Host: address}
}

func front(t *testing.T, direct *url.URL, valid func(token string) bool) *Server {
	s, proxy := &Server{}, httputil.NewSingleHostReverseProxy(direct)
	proxy.Transport = &http.Transport{DisableKeepAlives: true} // Azurite closes idle connections early
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case s.Down.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case !valid(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")):
			w.WriteHeader(http.StatusUnauthorized)
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	s.Endpoint = server.URL
	return s
}

func send(t *testing.T, method, address, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode/100 != 2 {
		t.Fatalf("%s %s: %s, %v: %.300s", method, req.URL.Path, resp.Status, err, data)
	}
	return string(data)
}
