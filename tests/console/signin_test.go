package console

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/moldau/moldau/internal/testkit/node"
)

// provider is a fake OpenID Connect provider that authenticates every user as alice. It issues a
// code for a PKCE challenge, and tokens for the matching verifier.
type provider struct {
	*httptest.Server
	key       *ecdsa.PrivateKey
	challenge atomic.Value // from the latest authorization request
	renewed   atomic.Int32
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

func newProvider(t *testing.T) *provider {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p := &provider{key: key}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		point, _ := key.PublicKey.Bytes()
		switch r.URL.Path {
		case "/.well-known/openid-configuration":
			fmt.Fprintf(w, `{"issuer":%q,"jwks_uri":%q,"authorization_endpoint":%q,"token_endpoint":%q}`, p.URL, p.URL+"/keys", p.URL+"/authorize", p.URL+"/token")
		case "/keys":
			fmt.Fprintf(w, `{"keys":[{"kty":"EC","crv":"P-256","kid":"k","x":%q,"y":%q}]}`, encode(point[1:33]), encode(point[33:]))
		case "/authorize":
			q := r.URL.Query()
			p.challenge.Store(q.Get("code_challenge"))
			http.Redirect(w, r, q.Get("redirect_uri")+"?code=once&state="+q.Get("state"), http.StatusFound)
		case "/token":
			digest := sha256.Sum256([]byte(r.FormValue("code_verifier")))
			switch {
			case r.FormValue("grant_type") == "refresh_token" && r.FormValue("refresh_token") == "again":
				p.renewed.Add(1)
			case r.FormValue("code") != "once" || encode(digest[:]) != p.challenge.Load():
				http.Error(w, `{"error":"invalid_grant"}`, http.StatusBadRequest)
				return
			}
			// The first token is reported to expire almost immediately, so that the console
			// refreshes it.
			fmt.Fprintf(w, `{"access_token":%q,"id_token":%q,"refresh_token":"again","expires_in":%d}`, p.token("kafka"), p.token("console"), 1+p.renewed.Load()*3600)
		}
	}))
	t.Cleanup(p.Close)
	return p
}

// token returns a token for alice with the given audience.
func (p *provider) token(audience string) string {
	claims, _ := json.Marshal(map[string]any{"iss": p.URL, "aud": audience, "sub": "alice", "exp": time.Now().Add(time.Hour).Unix()})
	text := encode([]byte(`{"alg":"ES256","kid":"k"}`)) + "." + encode(claims)
	digest := sha256.Sum256([]byte(text))
	r, s, err := ecdsa.Sign(rand.Reader, p.key, digest[:])
	if err != nil {
		panic(err)
	}
	return text + "." + encode(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...))
}

// TestSignIn tests sign-in with a password and with OpenID Connect, and checks that ACLs limit what
// each user sees.
func TestSignIn(t *testing.T) {
	t.Run("public URL", func(t *testing.T) { signIn(t, proxyStyle{}) })
	t.Run("forwarded headers", func(t *testing.T) { signIn(t, proxyStyle{strips: true, forwarded: true, noURL: true}) })
}

func signIn(t *testing.T, style proxyStyle) {
	idp := newProvider(t)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := node.Start(t, node.Options{Flags: []string{
		"--first-user", "admin", "--first-user-password-file", password,
		"--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"--set", "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "--set", "super.users=User:admin;User:ANONYMOUS",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"--set", "sasl.oauthbearer.expected.issuer=" + idp.URL, "--set", "sasl.oauthbearer.expected.audience=kafka",
	}})
	url := behindProxy(t, style, n.Kafka, "schema.registry.url=", "connect.url=", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret";`,
		"authentication.method=BASIC", "moldau.console.oidc.issuer="+idp.URL, "moldau.console.oidc.client.id=console")
	if resp, err := http.Get(url + "/api/clusters/this%20cluster/topics"); err != nil || resp.StatusCode != http.StatusUnauthorized {
		t.Fatalf("without signing in: %v %v", resp, err)
	}
	b := open(t, url)
	b.do(chromedp.Navigate(b.at("topics")))
	b.fill("Username", "admin")
	b.fill("Password", "wrong")
	b.press("Sign in")
	b.see("Invalid username or password.")
	b.fill("Password", "secret")
	b.press("Sign in")
	b.press("Create topic")
	b.fill("Name", "secrets")
	b.press("Create")
	b.see("No messages.")
	b.see("Signed in as admin")

	b.press("Sign out")
	b.press("Sign in with")
	b.see("Signed in as alice")
	b.visit("topics")
	b.see("No topics yet.") // alice may not describe any topic
	b.visit("activity")
	b.see("No activity yet.") // admin's change would reveal the topic name
	b.press("Sign out")
	b.see("Sign in with")
	if _, err := chromedp.Call(b.ctx, network.SetExtraHTTPHeaders, network.SetExtraHTTPHeadersParams{Headers: network.Headers{"Authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:secret"))}}); err != nil {
		t.Fatal(err)
	}
	b.visit("topics") // without a session, as with a client certificate or an authenticating proxy
	b.see("Signed in as admin")
	b.until("no sign-out button", `!document.body.textContent.includes('Sign out')`)
	if idp.renewed.Load() == 0 {
		t.Error("the expired token was not refreshed")
	}
	b.checkNoErrors()
}
