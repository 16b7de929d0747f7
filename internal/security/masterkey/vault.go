package masterkey

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/internal/security/redact"
)

// vaultServer sends requests to Vault, OpenBao or one of their proxies.
type vaultServer struct {
	address           url.URL
	namespace, caFile string
}

// vaultEnv returns an environment variable of Vault's or OpenBao's client.
func vaultEnv(name string) string { return cmp.Or(os.Getenv("VAULT_"+name), os.Getenv("BAO_"+name)) }

// vaultRequest is a request below /v1.
type vaultRequest struct {
	route  string
	token  string // may be empty
	body   any    // nil selects GET
	secret string // a secret in body
}

// vaultError is a response with another status than 200.
type vaultError struct {
	host, route, message string
	status               int
	foreign              bool // the body is not in Vault's format
}

func (e *vaultError) Error() string {
	return fmt.Sprintf("%s responded to %s with status %d %s: %.200q", e.host, e.route, e.status, http.StatusText(e.status), e.message)
}

// Temporary reports whether the server is sealed, overloaded or behind the active server, or whether
// its load balancer has no backend.
func (e *vaultError) Temporary() bool {
	if e.status == http.StatusNotFound {
		return e.foreign
	}
	return e.status >= 500 || e.status == http.StatusTooManyRequests || e.status == http.StatusPreconditionFailed
}

// rejection returns the status of a response that a retry would not change, or 0.
func rejection(err error) int {
	if e, ok := errors.AsType[*vaultError](err); ok && !e.Temporary() {
		return e.status
	}
	return 0
}

// do sends a request, and decodes the response into out.
func (s *vaultServer) do(ctx context.Context, r vaultRequest, out any) error {
	client, err := s.client()
	if err != nil {
		return err
	}
	method, body := http.MethodGet, []byte(nil)
	if r.body != nil {
		method = http.MethodPost
		body, _ = json.Marshal(r.body) // the fields cannot fail
	}
	req, err := http.NewRequestWithContext(ctx, method, s.address.JoinPath("v1", r.route).String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("X-Vault-Request", "true") // a proxy can require it
	if r.token != "" {
		req.Header.Set("X-Vault-Token", r.token)
	}
	if s.namespace != "" {
		req.Header.Set("X-Vault-Namespace", s.namespace)
	}
	resp, body, err := send(client, req, "add ca-file=PATH to the URL")
	if err != nil && strings.Contains(err.Error(), "remote error: tls:") && strings.Contains(err.Error(), "certificate") {
		return fmt.Errorf("%v; set VAULT_CLIENT_CERT and VAULT_CLIENT_KEY to a certificate that the server trusts", err)
	}
	if err != nil || resp.StatusCode == http.StatusOK && json.Unmarshal(body, out) == nil {
		return err
	}
	var failure struct {
		Errors []string
		Data   any
	}
	parseErr := json.Unmarshal(body, &failure)
	message := redact.ClientSecret(redact.ClientSecret(strings.Join(failure.Errors, " "), "", r.token), "", r.secret)
	err = &vaultError{host: s.address.Host, route: r.route, message: httpclient.Excerpt(message), status: resp.StatusCode, foreign: failure.Errors == nil && failure.Data == nil}
	if parseErr != nil && (rejection(err) != 0 || resp.StatusCode == http.StatusNotFound) {
		return fmt.Errorf("%w; check the port, and that the URL starts with vault:// if the server uses TLS", err)
	}
	return err
}

func (s *vaultServer) client() (*http.Client, error) {
	roots, err := s.roots()
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: roots, ServerName: vaultEnv("TLS_SERVER_NAME")}
	if certFile, keyFile := vaultEnv("CLIENT_CERT"), vaultEnv("CLIENT_KEY"); certFile+keyFile != "" {
		pair, err := pemfile.LoadKeyPair(os.ReadFile, certFile, keyFile)
		if e, ok := errors.AsType[*os.PathError](err); ok {
			err = e.Err // the path may be a misplaced key
		}
		if err != nil {
			return nil, fmt.Errorf("cannot load the client certificate: %v; set VAULT_CLIENT_CERT and VAULT_CLIENT_KEY to its PEM files", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	// A standby server may redirect to the active server. The token must not follow it in plaintext.
	redirects := func(req *http.Request, via []*http.Request) error {
		if len(via) > 1 || req.URL.Scheme != s.address.Scheme {
			return http.ErrUseLastResponse
		}
		return nil
	}
	return httpclient.New(httpclient.Options{Timeout: requestTimeout, NoKeepAlive: true, TLS: config, Redirects: redirects}), nil
}

// roots returns the trusted certificates, or nil for those of the system.
func (s *vaultServer) roots() (*x509.CertPool, error) {
	origin, text := "VAULT_CACERT_BYTES", []byte(vaultEnv("CACERT_BYTES"))
	var err error
	switch dir := vaultEnv("CAPATH"); {
	case s.caFile != "":
		origin = s.caFile
		text, err = pemfile.Read(os.ReadFile, s.caFile)
	case len(text) > 0:
	case dir != "":
		origin = dir
		text, err = readAll(dir)
	default:
		return nil, nil
	}
	pool, found := pemfile.Pool(text)
	if err == nil && !found {
		err = fmt.Errorf("%s contains no PEM certificate", origin)
	}
	return pool, err
}

// readAll concatenates the files of a directory. It follows links, of which a Kubernetes volume consists.
func readAll(dir string) (all []byte, err error) {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, err := pemfile.Read(os.ReadFile, path)
		if err != nil {
			return nil, err
		}
		all = append(append(all, text...), '\n')
	}
	return all, err
}
