// Package fakeidentity is a fake of the token services of Google Cloud, Azure and AWS. Its environment
// also keeps a process away from the real metadata services and from the user's own credentials.
package fakeidentity

import (
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/fakes"
)

// Secret is the valid client secret, refresh token and federated token. Error responses quote it, so
// that a test can check that it is masked.
const Secret = "planted-identity-secret"

// Server serves all token services on the loopback interface.
type Server struct {
	URL string
	// TokenFile is a file that contains Secret.
	TokenFile string

	t        testing.TB
	dir      string
	clientID string // is unique, because Azure's library has one token cache for the process

	mu       sync.Mutex
	failure  int
	lifetime time.Duration
	expiries map[string]time.Time // by token
}

// Start runs a server until the test ends.
func Start(t testing.TB) *Server {
	s := &Server{t: t, dir: t.TempDir(), clientID: rand.Text(), lifetime: time.Hour, expiries: map[string]time.Time{}}
	s.URL = fakes.Serve(t, s)
	s.TokenFile = s.Write("token", Secret)
	return s
}

// Write saves a file, and returns its path.
func (s *Server) Write(name, text string) string {
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// Env returns the variables with which Google's and Azure's default credentials come from the server,
// and AWS has none. A later entry overrides an earlier one.
func (s *Server) Env() (env []string) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		switch prefix, _, _ := strings.Cut(name, "_"); prefix {
		case "AWS", "AZURE", "GOOGLE", "IDENTITY", "MSAL", "MSI":
			env = append(env, name+"=")
		}
	}
	return append(env,
		"GCE_METADATA_HOST="+strings.TrimPrefix(s.URL, "http://"), "CLOUDSDK_CONFIG="+s.dir,
		"IDENTITY_ENDPOINT="+s.URL+"/msi/token", "IDENTITY_HEADER="+Secret, "AZURE_CLIENT_ID="+s.clientID, "AZURE_AUTHORITY_HOST="+s.URL,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_EC2_METADATA_SERVICE_ENDPOINT="+s.URL, "AWS_ENDPOINT_URL_STS="+s.URL+"/sts",
		"AWS_CONFIG_FILE="+os.DevNull, "AWS_SHARED_CREDENTIALS_FILE="+os.DevNull,
	)
}

// AWSEnv returns the additional variables for a role with a web identity. Valid accepts its session token.
func (s *Server) AWSEnv() []string {
	return []string{"AWS_ROLE_ARN=arn:aws:iam::111122223333:role/moldau", "AWS_WEB_IDENTITY_TOKEN_FILE=" + s.TokenFile}
}

// EntraEnv starts a TLS listener, and returns the additional variables that select it as Entra ID. A
// process reads SSL_CERT_FILE only once, but all listeners have the same certificate.
func (s *Server) EntraEnv() []string {
	server := httptest.NewTLSServer(s)
	s.t.Cleanup(server.Close)
	ca := s.Write("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	return []string{"AZURE_AUTHORITY_HOST=" + server.URL, "AZURE_TENANT_ID=tenant", "SSL_CERT_FILE=" + ca}
}

// Setenv sets variables of the form NAME=VALUE until the test ends.
func Setenv(t testing.TB, env ...string) {
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

// Fail sets the status of all further requests for tokens. 0 ends the failure.
func (s *Server) Fail(status int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = status
}

// SetLifetime sets the lifetime of new tokens. The default is one hour.
func (s *Server) SetLifetime(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lifetime = d
}

// Valid reports whether the server has issued a token that has not expired.
func (s *Server) Valid(token string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.valid(token)
}

func (s *Server) valid(token string) bool {
	return time.Now().Before(s.expiries[strings.TrimPrefix(token, "Bearer ")])
}

// Issued returns the number of tokens that the server has issued.
func (s *Server) Issued() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.expiries)
}

const instanceRoles = "/latest/meta-data/iam/security-credentials/"

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch path := r.URL.Path; {
	case path == "/tenant/v2.0/.well-known/openid-configuration":
		base := "https://" + r.Host + "/tenant"
		fakes.Respond(w, http.StatusOK, fakes.Object{"issuer": base + "/v2.0", "authorization_endpoint": base + "/authorize", "token_endpoint": base + "/oauth2/v2.0/token"})
	case path == "/latest/api/token":
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "300")
		fmt.Fprint(w, Secret)
	case s.failure != 0:
		reject(w, r, s.failure)
	case !s.authentic(r):
		reject(w, r, http.StatusBadRequest)
	case path == instanceRoles:
		fmt.Fprint(w, "moldau")
	default:
		s.issue(w, r)
	}
}

// authentic reports whether a request has the proof that its endpoint requires.
func (s *Server) authentic(r *http.Request) bool {
	has := func(field string) bool { return r.PostFormValue(field) == Secret }
	switch r.URL.Path {
	case "/computeMetadata/v1/instance/service-accounts/default/token":
		return r.Header.Get("Metadata-Flavor") == "Google"
	case "/token":
		_, err := fakes.Verify(r.PostFormValue("assertion"))
		return err == nil || has("refresh_token") || has("subject_token")
	case "/impersonate":
		return s.valid(r.Header.Get("Authorization"))
	case "/msi/token":
		return r.Header.Get("X-Identity-Header") == Secret && r.FormValue("resource") != ""
	case "/tenant/oauth2/v2.0/token":
		return has("client_secret") || has("client_assertion")
	case "/sts", "/sts/":
		return has("WebIdentityToken") || strings.Contains(r.Header.Get("Authorization"), "/sts/aws4_request")
	case "/container":
		return r.Header.Get("Authorization") == Secret
	case instanceRoles, instanceRoles + "moldau":
		return r.Header.Get("X-Aws-Ec2-Metadata-Token") == Secret
	}
	return false
}

func reject(w http.ResponseWriter, r *http.Request, status int) {
	if r.PostFormValue("Action") != "" {
		code := "AccessDenied"
		if status >= 500 {
			code = "ServiceUnavailable"
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, "<ErrorResponse><Error><Code>%s</Code><Message>%s</Message></Error></ErrorResponse>", code, Secret)
		return
	}
	quote := "rejected " + r.Header.Get("X-Identity-Header") + r.Header.Get("Authorization") + r.PostForm.Encode()
	fakes.Respond(w, status, fakes.Object{"error": "invalid_grant", "error_description": quote, "message": quote})
}

func (s *Server) issue(w http.ResponseWriter, r *http.Request) {
	token, expires := rand.Text(), time.Now().Add(s.lifetime)
	s.expiries[token] = expires
	date := expires.UTC().Format(time.RFC3339)
	switch action, path := r.PostFormValue("Action"), r.URL.Path; {
	case action != "":
		fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>AKID</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>"+
			"<SessionToken>%[2]s</SessionToken><Expiration>%[3]s</Expiration></Credentials></%[1]sResult></%[1]sResponse>", action, token, date)
	case path == "/container", path == instanceRoles+"moldau":
		fakes.Respond(w, http.StatusOK, fakes.Object{"Code": "Success", "AccessKeyId": "AKID", "SecretAccessKey": "secret", "Token": token, "Expiration": date})
	case path == "/impersonate":
		fakes.Respond(w, http.StatusOK, fakes.Object{"accessToken": token, "expireTime": date})
	default:
		fakes.Respond(w, http.StatusOK, fakes.Object{"access_token": token, "token_type": "Bearer", "expires_in": int(s.lifetime.Seconds())})
	}
}
