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
	"path"
	"strings"

	"github.com/moldau/moldau/internal/httpclient"
)

// transit is a key in the transit engine of Vault or OpenBao. Each version of the key has its own
// id, because versions can be destroyed separately.
type transit struct {
	server                       url.URL
	mount, name                  string
	namespace, tokenFile, caFile string
}

func openTransit(u *url.URL) (provider, error) {
	query, err := options(u, "token-file", "ca-file", "namespace")
	if err != nil {
		return nil, err
	}
	mount, name := path.Split(strings.Trim(u.Path, "/"))
	if u.Host == "" || mount == "" {
		return nil, errors.New("a vault URL needs a host, a mount and a key, as in vault://vault.example.com:8200/transit/moldau")
	}
	t := &transit{
		server: url.URL{Scheme: "https", Host: u.Host}, mount: strings.TrimSuffix(mount, "/"), name: name,
		namespace: cmp.Or(query.Get("namespace"), vaultEnv("NAMESPACE")), tokenFile: query.Get("token-file"), caFile: cmp.Or(query.Get("ca-file"), vaultEnv("CACERT")),
	}
	if u.Scheme == "vault+http" {
		t.server.Scheme = "http"
	}
	return t, nil
}

// vaultEnv returns an environment variable of Vault's or OpenBao's client.
func vaultEnv(name string) string { return cmp.Or(os.Getenv("VAULT_"+name), os.Getenv("BAO_"+name)) }

// idPrefix omits the server, whose address may change.
func (t *transit) idPrefix() string { return "vault:" + t.mount + "/" + t.name + ":" }

func (t *transit) owns(id string) bool { return strings.HasPrefix(id, t.idPrefix()) }

// transitData is the body of a request, and the data of its response.
type transitData struct {
	Plaintext  []byte `json:"plaintext,omitempty"`
	Ciphertext string `json:"ciphertext,omitempty"`
}

func (t *transit) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	out, err := t.call(ctx, "encrypt", transitData{Plaintext: key})
	if err != nil {
		return nil, "", err
	}
	fields := strings.Split(out.Ciphertext, ":") // vault:VERSION:DATA
	if len(fields) != 3 {
		return nil, "", fmt.Errorf("the response of %s is not from a transit engine; check the port and the mount", t.server.Host)
	}
	return []byte(out.Ciphertext), t.idPrefix() + fields[1], nil
}

func (t *transit) Unwrap(ctx context.Context, wrapped []byte, _ string) ([]byte, error) {
	out, err := t.call(ctx, "decrypt", transitData{Ciphertext: string(wrapped)})
	return out.Plaintext, err
}

func (t *transit) token() (string, error) {
	token := vaultEnv("TOKEN")
	if t.tokenFile != "" {
		text, err := os.ReadFile(t.tokenFile)
		if err != nil {
			return "", unavailable{err} // an agent may not have written it yet
		}
		token = strings.TrimPrefix(string(text), "\ufeff")
	}
	token = strings.TrimSpace(token)
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", errors.New("no valid Vault token was found; set VAULT_TOKEN, or add token-file=PATH to the URL")
	}
	return token, nil
}

func (t *transit) client() (*http.Client, error) {
	options := httpclient.Options{Timeout: requestTimeout, NoKeepAlive: true}
	if t.caFile != "" {
		pem, err := os.ReadFile(t.caFile)
		if err != nil {
			return nil, err
		}
		options.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		if !options.TLS.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no PEM certificate", t.caFile)
		}
	}
	// A standby server may redirect to the active server. The token must not follow it in plaintext.
	options.Redirects = func(req *http.Request, via []*http.Request) error {
		if len(via) > 1 || req.URL.Scheme != t.server.Scheme {
			return http.ErrUseLastResponse
		}
		return nil
	}
	return httpclient.New(options), nil
}

func (t *transit) call(ctx context.Context, operation string, in transitData) (transitData, error) {
	token, err := t.token()
	if err != nil {
		return transitData{}, err
	}
	client, err := t.client()
	if err != nil {
		return transitData{}, err
	}
	body, _ := json.Marshal(in) // the fields cannot fail
	route := path.Join(t.mount, operation, t.name)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, t.server.JoinPath("v1", route).String(), bytes.NewReader(body))
	if err != nil {
		return transitData{}, err
	}
	req.Header.Set("X-Vault-Token", token)
	if t.namespace != "" {
		req.Header.Set("X-Vault-Namespace", t.namespace)
	}
	resp, body, err := send(client, req, "add ca-file=PATH to the URL")
	if err != nil {
		return transitData{}, err
	}
	var out struct {
		Data   transitData
		Errors []string
	}
	if err := json.Unmarshal(body, &out); err == nil && resp.StatusCode == http.StatusOK {
		return out.Data, nil
	}
	return transitData{}, t.explain(resp, route, strings.Join(strings.Fields(strings.Join(out.Errors, " ")), " "))
}

func (t *transit) explain(resp *http.Response, route, message string) error {
	err := fmt.Errorf("%s responded to %s with status %s: %.200q", t.server.Host, route, resp.Status, message)
	switch status := resp.StatusCode; {
	case status >= 500, status == http.StatusTooManyRequests, status == http.StatusPreconditionFailed:
		return unavailable{err} // the server is sealed, overloaded or behind the active server
	case status == http.StatusForbidden:
		return fmt.Errorf("%w; check that the key exists, that the token has not expired, and that its policy allows update on %s", err, route)
	case status == http.StatusNotFound:
		return fmt.Errorf("%w; enable the transit engine at %s", err, t.mount)
	case message == "":
		return fmt.Errorf("%w; check the port, and that the URL starts with vault:// if the server uses TLS", err)
	}
	return err
}
