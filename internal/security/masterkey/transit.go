package masterkey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
)

// transit is a key in the transit engine of Vault or OpenBao. Each version of the key has its own
// id, because versions can be destroyed separately.
type transit struct {
	server      *vaultServer
	auth        vaultAuth
	mount, name string
}

// authOptions has the options for each value of the option auth.
var authOptions = map[string][]string{
	"token":      {"token-file"},
	"kubernetes": {"role", "jwt-file", "auth-mount"},
	"approle":    {"role-id", "role-id-file", "secret-id-file", "auth-mount"},
}

func openTransit(u *url.URL) (provider, error) {
	method := cmp.Or(u.Query().Get("auth"), "token")
	if authOptions[method] == nil {
		return nil, errors.New("the option auth must be token, kubernetes or approle")
	}
	query, err := options(u, slices.Concat(authOptions[method], []string{"auth", "ca-file", "namespace"})...)
	if err != nil {
		return nil, fmt.Errorf("with auth=%s, %w", method, err)
	}
	mount, name := path.Split(strings.Trim(u.Path, "/"))
	if u.Host == "" || mount == "" {
		return nil, errors.New("a vault URL needs a host, a mount and a key, as in vault://vault.example.com:8200/transit/moldau")
	}
	server := &vaultServer{
		address:   url.URL{Scheme: "https", Host: u.Host},
		namespace: cmp.Or(query.Get("namespace"), vaultEnv("NAMESPACE")), caFile: cmp.Or(query.Get("ca-file"), vaultEnv("CACERT")),
	}
	if u.Scheme == "vault+http" {
		server.address.Scheme = "http"
	}
	t := &transit{server: server, auth: suppliedToken{server, query.Get("token-file")}, mount: strings.TrimSuffix(mount, "/"), name: name}
	if method != "token" {
		t.auth, err = newLogin(server, query)
	}
	return t, err
}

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
		return nil, "", fmt.Errorf("the response of %s is not from a transit engine; check the port and the mount", t.server.address.Host)
	}
	return []byte(out.Ciphertext), t.idPrefix() + fields[1], nil
}

func (t *transit) Unwrap(ctx context.Context, wrapped []byte, _ string) ([]byte, error) {
	out, err := t.call(ctx, "decrypt", transitData{Ciphertext: string(wrapped)})
	return out.Plaintext, err
}

// call sends a request. If the server denies it, call tries once more with a new token.
func (t *transit) call(ctx context.Context, operation string, in transitData) (transitData, error) {
	var out struct{ Data transitData }
	token, err := t.auth.token(ctx, "")
	if err != nil {
		return out.Data, err
	}
	r := vaultRequest{route: path.Join(t.mount, operation, t.name), token: token, body: in}
	failure := t.server.do(ctx, r, &out)
	if rejection(failure) == http.StatusForbidden {
		r.token, err = t.auth.token(ctx, token)
		if err != nil {
			return out.Data, err
		}
		if r.token != token {
			failure = t.server.do(ctx, r, &out)
		}
	}
	return out.Data, t.explain(failure, r)
}

func (t *transit) explain(err error, r vaultRequest) error {
	switch status := rejection(err); {
	case r.token == "" && (status == http.StatusForbidden || status != 0 && strings.Contains(err.Error(), "missing client token")):
		return fmt.Errorf("%w; the node has no token: set VAULT_TOKEN, or add token-file=PATH, auth=kubernetes or auth=approle to the URL", err)
	case status == http.StatusForbidden:
		return fmt.Errorf("%w; check that the key exists, that the token has not expired, and that its policy allows update on %s", err, r.route)
	case status == http.StatusNotFound:
		return fmt.Errorf("%w; enable the transit engine at %s", err, t.mount)
	}
	return err
}
