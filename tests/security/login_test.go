package security

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// idp is an OAuth provider for this test.
type idp struct {
	*httptest.Server
	key *ecdsa.PrivateKey
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

func newIDP(t *testing.T) *idp {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p := &idp{key: key}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		point, _ := key.PublicKey.Bytes()
		switch r.URL.Path {
		case "/.well-known/openid-configuration":
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q,"authorization_endpoint":%q,"token_endpoint":%q}`, p.URL, p.URL+"/keys", p.URL+"/authorize", p.URL+"/redeem")
		case "/authorize": // the test adds the code
			fmt.Fprintf(w, "%s?state=%s", r.FormValue("redirect_uri"), r.FormValue("state"))
		case "/redeem":
			p.signIn(t, w, r)
		case "/keys":
			fmt.Fprintf(w, `{"keys":[{"kty":"EC","crv":"P-256","kid":"k","x":%q,"y":%q}]}`, encode(point[1:33]), encode(point[33:]))
		case "/token": // client credentials grant
			id, secret, _ := r.BasicAuth()
			if id != "tool" || secret != "tool-secret" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" {
				w.WriteHeader(http.StatusUnauthorized)
				fmt.Fprint(w, `{"error":"invalid_client"}`)
				return
			}
			fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600}`, p.token(t, time.Now(), time.Now().Add(time.Hour)))
		}
	}))
	t.Cleanup(p.Close)
	return p
}

// token returns a token for alice that is valid in the given interval.
func (p *idp) token(t *testing.T, begins, ends time.Time) string {
	return p.sign(t, map[string]any{"iss": p.URL, "aud": "kafka", "sub": "alice", "nbf": begins.Unix(), "iat": begins.Unix(), "exp": ends.Unix()})
}

func (p *idp) sign(t *testing.T, content map[string]any) string {
	claims, _ := json.Marshal(content)
	text := encode([]byte(`{"alg":"ES256","kid":"k"}`)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(text))
	r, s, err := ecdsa.Sign(rand.Reader, p.key, digest[:])
	if err != nil {
		t.Fatal(err)
	}
	return text + "." + encode(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...))
}

// Clients authenticate with each mechanism. Invalid credentials produce a non-retriable error code.
func TestMechanisms(t *testing.T) {
	t.Parallel()
	provider := newIDP(t)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := node.Start(t, node.Options{Flags: []string{
		"--first-user", "alice", "--first-user-password-file", password,
		"--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"--set", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		"--set", "sasl.oauthbearer.expected.issuer=" + provider.URL, "--set", "sasl.oauthbearer.expected.audience=kafka",
	}})
	now := time.Now()
	for _, c := range []struct {
		what string
		by   sasl.Mechanism
		ok   bool
	}{
		{"PLAIN", plain.Auth{User: "alice", Pass: "secret"}.AsMechanism(), true},
		{"SCRAM-SHA-256", scram.Auth{User: "alice", Pass: "secret"}.AsSha256Mechanism(), true},
		{"SCRAM-SHA-512", scram.Auth{User: "alice", Pass: "secret"}.AsSha512Mechanism(), true},
		{"a token", oauth.Auth{Token: provider.token(t, now, now.Add(time.Hour))}.AsMechanism(), true},
		{"PLAIN with a wrong password", plain.Auth{User: "alice", Pass: "x"}.AsMechanism(), false},
		{"SCRAM with a wrong password", scram.Auth{User: "alice", Pass: "x"}.AsSha512Mechanism(), false},
		{"a token of a provider whose clock is ten minutes ahead", oauth.Auth{Token: provider.token(t, now.Add(10*time.Minute), now.Add(time.Hour))}.AsMechanism(), false},
		{"an expired token", oauth.Auth{Token: provider.token(t, now.Add(-time.Hour), now.Add(-10*time.Minute))}.AsMechanism(), false},
	} {
		client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.SASL(c.by), kgo.RetryTimeout(10*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		err = client.Ping(ctx)
		cancel()
		client.Close()
		// franz-go returns its own error for a rejected token.
		reported := errors.Is(err, kerr.SaslAuthenticationFailed) || err != nil && c.by.Name() == "OAUTHBEARER"
		if c.ok && err != nil || !c.ok && !reported {
			t.Errorf("%s: %v", c.what, err)
		}
	}
	for secret, outcome := range map[string]string{"tool-secret": "created topic by-token", "wrong": "the OAuth provider returned no token (status 401): invalid_client"} {
		config := filepath.Join(t.TempDir(), "client.properties")
		text := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=" + provider.URL + "/token\nsasl.oauthbearer.scope=kafka\n" +
			"sasl.oauthbearer.client.credentials.client.id=tool\nsasl.oauthbearer.client.credentials.client.secret=" + secret + "\n"
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		out, err := exec.Command(node.Binary(t), "topic", "create", "by-token", "-b", n.Kafka, "--command-config", config).CombinedOutput()
		if !strings.Contains(string(out), outcome) || strings.Contains(string(out), secret) || (err == nil) != (secret == "tool-secret") {
			t.Errorf("a command with the secret %s: %v: %s", secret, err, out)
		}
	}
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
		for _, word := range []string{"secret", "wrong"} {
			out, err := exec.Command(peer.Program(t, "kcat"), "-L", "-m", "5", "-b", n.Kafka, "-X", "security.protocol=SASL_PLAINTEXT",
				"-X", "sasl.mechanism="+mechanism, "-X", "sasl.username=alice", "-X", "sasl.password="+word).CombinedOutput()
			if reported := strings.Contains(string(out), "Authentication failed"); (err == nil) != (word == "secret") || reported == (word == "secret") {
				t.Errorf("kcat by %s with the %s password: %v\n%s", mechanism, word, err, out)
			}
		}
	}
}
