package masterkey

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/wait"
)

func mustRenew(t *testing.T, k Key) Renewal {
	t.Helper()
	r, err := Renew(t.Context(), k)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestRealVaultRenewal(t *testing.T) {
	clearVaultEnv(t)
	v := startVault(t)
	v.post("keys/transit/keys/moldau", `{}`)
	v.post("sys/policies/acl/moldau", `{"policy":"path \"keys/*\" { capabilities = [\"update\"] }\npath \"auth/apps/role/moldau/secret-id/lookup\" { capabilities = [\"update\"] }"}`)
	url := "vault+http://" + v.address + "/keys/transit/moldau"
	for options, expires := range map[string]bool{`"period":"1h"`: false, `"ttl":"1h"`: false, `"ttl":"1h","renewable":false`: true} {
		token := v.post("auth/token/create", `{"policies":["moldau"],`+options+`}`)
		if r := mustRenew(t, mustOpen(t, url+"?token-file="+write(t, token))); r.Due.IsZero() || r.Expires.IsZero() == expires {
			t.Errorf("a token with %s: %+v", options, r)
		}
	}
	capped := mustOpen(t, url+"?token-file="+write(t, v.post("auth/token/create", `{"policies":["moldau"],"ttl":"1h","explicit_max_ttl":"1h"}`)))
	wait.True(t, time.Minute, "the expiry at the maximum TTL", func() bool { return !mustRenew(t, capped).Expires.IsZero() })
	_, _, err := mustOpen(t, url).Wrap(t.Context(), ringKey())
	requireError(t, err, "set VAULT_TOKEN", false)

	const role = "auth/apps/role/moldau"
	v.post("sys/auth/apps", `{"type":"approle"}`)
	v.post(role, `{"role_id":"id","token_policies":["moldau"],"token_ttl":"1h","token_max_ttl":"2h"}`)
	v.post(role+"/custom-secret-id", `{"secret_id":"first-secret","ttl":"24h"}`)
	file := write(t, "\ufefffirst-secret\r\n")
	k := mustOpen(t, url+"?auth=approle&auth-mount=apps&role-id=id&secret-id-file="+file)
	wrapped, id := mustWrap(t, k)
	l := k.(list)[0].(*transit).auth.(*login)
	first := l.current.Auth.Token
	l.renewAt = time.Now()
	if r := mustRenew(t, k); l.current.Auth.Token != first || time.Until(r.Due) < time.Minute || r.Expires.IsZero() {
		t.Errorf("want a renewal of the same token, and the expiry of the secret ID: %+v", r)
	}
	v.post(role, `{"token_ttl":"30m","token_max_ttl":"30m"}`)
	l.renewAt = time.Now()
	if mustRenew(t, k); l.current.Auth.Token == first {
		t.Error("no login at the maximum TTL")
	}
	revoke := func() { v.post("auth/token/revoke", `{"token":"`+l.current.Auth.Token+`"}`) }
	for range 2 {
		revoke()
		mustUnwrap(t, k, wrapped, id)
	}

	v.post(role+"/secret-id/destroy", `{"secret_id":"first-secret"}`)
	_, err = Renew(t.Context(), k)
	requireError(t, err, "could not start again", false)
	revoke()
	for range 10 { // would lock the role
		_, err = k.Unwrap(t.Context(), wrapped, id)
		requireError(t, err, "put a valid secret ID", true)
	}
	v.post(role+"/custom-secret-id", `{"secret_id":"second-secret"}`)
	if err := os.WriteFile(file, []byte("second-secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	mustUnwrap(t, k, wrapped, id)
	if r := mustRenew(t, k); !r.Expires.IsZero() {
		t.Errorf("a secret ID without a TTL expires at %v", r.Expires)
	}
	v.post("sys/seal", "")
	requireError(t, l.logIn(t.Context()), "sealed", true)
}

func TestAgentReplacesItsToken(t *testing.T) {
	for left, expires := range map[int64]bool{1000: false, 300: true} {
		r := tokenInfo{TTL: left, CreationTTL: 3600, Renewable: true, Path: "auth/aws/login"}.outlook(time.Now(), true)
		if r.Expires.IsZero() == expires {
			t.Errorf("%d seconds left: %+v", left, r)
		}
	}
}

func TestVaultProxyWithMutualTLS(t *testing.T) {
	clearVaultEnv(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Vault-Request") == "true" && r.Header["X-Vault-Token"] == nil && r.TLS.ServerName == "example.com" {
			io.WriteString(w, `{"data":{"ciphertext":"vault:v1:AAAA"}}`)
		}
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	key, _ := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	cert := write(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	t.Setenv("VAULT_CAPATH", filepath.Dir(cert))
	t.Setenv("VAULT_TLS_SERVER_NAME", "example.com")
	t.Setenv("VAULT_CLIENT_CERT", cert)
	k := mustOpen(t, strings.Replace(server.URL, "https", "vault", 1)+"/transit/moldau")
	_, _, err := k.Wrap(t.Context(), ringKey())
	requireError(t, err, "VAULT_CLIENT_KEY", false)
	t.Setenv("VAULT_CLIENT_KEY", write(t, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))))
	mustWrap(t, k)
}

// cappedAppRole returns a key whose tokens are near their maximum TTL. Login number failing, counted
// from 1, receives status and body.
func cappedAppRole(t *testing.T, failing int32, status int, body string) Key {
	clearVaultEnv(t)
	var logins atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !strings.HasSuffix(r.URL.Path, "/login"):
			io.WriteString(w, `{"auth":{"lease_duration":1800},"data":{"ciphertext":"vault:v1:AAAA"}}`)
		case logins.Add(1) == failing:
			http.Error(w, body, status)
		default:
			io.WriteString(w, `{"auth":{"client_token":"token","lease_duration":3600}}`)
		}
	}))
	t.Cleanup(server.Close)
	return mustOpen(t, "vault+"+server.URL+"/transit/moldau?auth=approle&role-id=id")
}

func TestErrorPageDoesNotPauseLogins(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusForbidden, http.StatusNotFound} {
		k := cappedAppRole(t, 1, status, "no backend")
		if _, err := Renew(t.Context(), k); err == nil {
			t.Errorf("a page with status %d counts as a login", status)
		}
		mustWrap(t, k)
	}
}

func TestTokenOutlivesItsSecretID(t *testing.T) {
	k := cappedAppRole(t, 2, http.StatusBadRequest, `{"errors":["invalid role or secret ID"]}`)
	mustWrap(t, k)
	k.(list)[0].(*transit).auth.(*login).renewAt = time.Now()
	mustWrap(t, k)
	_, err := Renew(t.Context(), k)
	requireError(t, err, "put a valid secret ID", false)
}

func TestRejectedLoginsWait(t *testing.T) {
	clearVaultEnv(t)
	var status, logins atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		logins.Add(1)
		http.Error(w, `{"errors":["rejected"]}`, int(status.Load()))
	}))
	defer server.Close()
	file := write(t, "first")
	k := mustOpen(t, "vault+"+server.URL+"/transit/moldau?auth=approle&role-id=id&secret-id-file="+file)
	l := k.(list)[0].(*transit).auth.(*login)
	for i, step := range []struct {
		secret, remedy string
		status         int32
		pause          time.Duration
	}{
		{"first", "put a valid secret ID", 400, lockoutPause},
		{"first", "locked the role", 403, lockedPause},
		{"first", "put a valid secret ID", 400, 2 * lockoutPause},
		{"second", "put a valid secret ID", 400, lockoutPause},
	} {
		status.Store(step.status)
		if step.secret == l.refusal.proof.SecretID {
			l.refusal.until = time.Now()
		}
		for _, try := range [][2]string{{step.secret, step.remedy}, {"", "the file is empty"}, {step.secret, step.remedy}} {
			if err := os.WriteFile(file, []byte(try[0]), 0o600); err != nil {
				t.Fatal(err)
			}
			_, _, err := k.Wrap(t.Context(), ringKey())
			requireError(t, err, try[1], true)
		}
		if left := time.Until(l.refusal.until); int(logins.Load()) != i+1 || left > step.pause || left <= step.pause/2 {
			t.Errorf("step %d: %d logins, and a pause of %s", i, logins.Load(), left)
		}
	}

	status.Store(http.StatusForbidden) // Vault cannot reach the Kubernetes API
	_, _, err := mustOpen(t, "vault+"+server.URL+"/transit/moldau?auth=kubernetes&role=r&jwt-file="+file).Wrap(t.Context(), ringKey())
	requireError(t, err, "can reach the Kubernetes API", true)
}

func TestLoadBalancerWithoutVault(t *testing.T) {
	clearVaultEnv(t)
	for body, temporary := range map[string]bool{"404 page not found": true, `{"message":"no route"}`: true, `{"errors":[]}`: false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, http.StatusNotFound) }))
		_, _, err := mustOpen(t, "vault+"+server.URL+"/transit/moldau?token-file="+write(t, "token")).Wrap(t.Context(), ringKey())
		server.Close()
		requireError(t, err, "status 404", temporary)
	}
}
