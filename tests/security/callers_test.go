package security

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// caller sends requests to services over HTTPS.
type caller struct {
	t     *testing.T
	http  *http.Client
	token string
}

// do sends a request and returns the response.
func (c *caller) do(method, url, body string) (status int, response string) {
	c.t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// A service can authenticate callers itself, by certificate or token. The cluster's ACLs for that
// user name then apply in the Schema Registry, Connect and the console.
func TestServicesEnforceACLs(t *testing.T) {
	t.Parallel()
	dir, now, a, provider := t.TempDir(), time.Now(), &authority{t: t}, newIDP(t)
	file := func(name string, b []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	issue := func(name string) []byte { return a.issue(name, now.Add(-time.Hour), now.Add(time.Hour)) }
	issue("ca")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw})
	roots := x509.NewCertPool()
	roots.AddCert(a.cert)
	as := func(name, token string) *caller {
		config := &tls.Config{RootCAs: roots}
		if name != "" {
			keys := issue(name)
			pair, err := tls.X509KeyPair(keys, keys)
			if err != nil {
				t.Fatal(err)
			}
			config.Certificates = []tls.Certificate{pair}
		}
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: waitTimeout}
		t.Cleanup(client.CloseIdleConnections)
		return &caller{t, client, token}
	}
	n := node.Start(t, node.Options{Flags: []string{
		"--first-user", "service", "--first-user-password-file", file("password", []byte("secret\n")),
		"--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "--set", "sasl.enabled.mechanisms=PLAIN",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:service",
	}})
	login := plain.Auth{User: "service", Pass: "secret"}.AsMechanism()
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.SASL(login))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopics(t.Context(), 1, 1, nil, "orders", "secrets"); err != nil {
		t.Fatal(err)
	}
	allow := func(b *kadm.ACLBuilder) {
		t.Helper()
		made, err := admin.CreateACLs(t.Context(), b.ResourcePatternType(kadm.ACLPatternLiteral).AllowHosts())
		for _, m := range made {
			if err == nil {
				err = m.Err
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	allow(kadm.NewACLs().Topics("_schemas", "connect-configs", "orders").Allow("User:alice", "Group:data team").Operations(kadm.OpRead))

	common := []string{
		"listeners=https://127.0.0.1:0", "ssl.keystore.location=" + file("front.pem", issue("front")), "ssl.truststore.location=" + file("ca.pem", ca),
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="service" password="secret";`,
		"super.users=User:root;User:front", "ssl.principal.mapping.rules=RULE:^CN=([^,]+)$/$1/L",
	}
	start := func(name string, set ...string) string {
		return node.Service(t, name, n.Kafka, append(append([]string{"authentication.method=CERTIFICATE"}, common...), set...)...)
	}
	registry, connect := start("registry"), start("connect")
	console := start("console", "schema.registry.url="+registry, "connect.url="+connect, "moldau.console.sql.url=") + "/api/clusters/this%20cluster"
	tokens := node.Service(t, "registry", n.Kafka, append(append([]string{}, common...), "authentication.method=BEARER", "schema.registry.group.id=other",
		"sasl.oauthbearer.expected.issuer="+provider.URL, "sasl.oauthbearer.expected.audience=kafka")...)

	const schema, record = `{"schema":"\"string\""}`, `{"value":"tea"}`
	alice, bob, root, anonymous := as("Alice", ""), as("bob", ""), as("root", ""), as("", "")
	byToken, expired := as("", provider.token(t, now, now.Add(time.Hour))), as("", provider.token(t, now.Add(-time.Hour), now.Add(-time.Minute)))
	for _, c := range []struct {
		what              string
		who               *caller
		method, url, body string
		want              int
		outcome           string
	}{
		{"alice reads schemas", alice, "GET", registry + "/subjects", "", 200, "[]"},
		{"alice registers a schema", alice, "POST", registry + "/subjects/s/versions", schema, 403, "alice"},
		{"bob reads schemas", bob, "GET", registry + "/subjects", "", 403, "bob"},
		{"a super user of the service registers one", root, "POST", registry + "/subjects/s/versions", schema, 200, `"id":1`},
		{"without a certificate", anonymous, "GET", registry + "/subjects", "", 401, ""},
		{"alice reads schemas with her token", byToken, "GET", tokens + "/subjects", "", 200, `["s"]`},
		{"alice registers a schema with her token", byToken, "POST", tokens + "/subjects/s/versions", schema, 403, "alice"},
		{"an expired token", expired, "GET", tokens + "/subjects", "", 401, ""},

		{"alice lists connectors", alice, "GET", connect + "/connectors", "", 200, "[]"},
		{"alice creates a connector", alice, "PUT", connect + "/connectors/c/config", `{}`, 403, "alice"},
		{"bob lists connectors", bob, "GET", connect + "/connectors", "", 403, "bob"},

		{"the console shows alice her topic", alice, "GET", console + "/topics", "", 200, `"name":"orders"`},
		{"the console hides other topics", alice, "GET", console + "/topics/secrets", "", 403, ""},
		{"she reads records", alice, "GET", console + "/topics/orders/records", "", 200, ""},
		{"she writes a record", alice, "POST", console + "/topics/orders/records", record, 403, "TOPIC_AUTHORIZATION_FAILED"},
		{"she deletes her topic", alice, "DELETE", console + "/topics/orders", "", 403, "delete topic orders"},
		{"she creates an ACL", alice, "POST", console + "/access", `{"principal":"alice","resource":"topic","name":"*","pattern":"literal","operation":"all","permission":"allow"}`, 403, "alter cluster"},
		{"a super user writes a record", root, "POST", console + "/topics/orders/records", record, 200, `"offset":0`},
		{"the console calls the registry as alice", alice, "GET", console + "/registry/subjects", "", 200, `["s"]`},
		{"the console is denied as alice", alice, "DELETE", console + "/registry/subjects/s", "", 403, "alice"},
		{"the console is denied as bob", bob, "GET", console + "/connect/connectors", "", 403, "bob"},
	} {
		status, response := c.who.do(c.method, c.url, c.body)
		if c.who == byToken && strings.TrimSpace(response) == "[]" { // this registry sees the other registry's writes with a delay
			wait.True(t, waitTimeout, "the second registry has a subject", func() bool {
				status, response = c.who.do(c.method, c.url, c.body)
				return strings.TrimSpace(response) != "[]"
			})
		}
		if status != c.want || !strings.Contains(response, c.outcome) || strings.Contains(response, `"name":"secrets"`) {
			t.Errorf("%s: %d %s, want %d with %s", c.what, status, response, c.want, c.outcome)
		}
	}

	// An Authorization header must not make the console forward a request under its own name.
	if status, response := as("bob", "anything").do("GET", console+"/registry/subjects", ""); status != http.StatusForbidden {
		t.Errorf("bob with an Authorization header: %d %s", status, response)
	}

	// A console that validates a token forwards its groups to a registry that knows only certificates.
	front := start("console", append(provider.properties(), "authentication.method=BEARER", groupsClaim, "connect.url=", "moldau.console.sql.url=", "schema.registry.url="+registry)...)
	for group, want := range map[string]int{"data team": 200, "data": 403} {
		if status, response := as("", provider.member(t, "carol", []string{"all", group})).do("GET", front+"/api/clusters/this%20cluster/registry/subjects", ""); status != want {
			t.Errorf("a member of %s: %d %s", group, status, response)
		}
	}

	// Only trusted callers may act on behalf of another user.
	forged, _ := http.NewRequest("GET", registry+"/subjects", nil)
	forged.Header.Set("X-Moldau-Caller", "127.0.0.1 root")
	if resp, err := bob.http.Do(forged); err != nil || resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("bob as root: %v %v", resp, err)
	}
}
