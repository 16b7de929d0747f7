package security

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/confluent"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// The listeners of a secured node, in configuration order.
const (
	byPKCS12 = iota // requires a client certificate; uses a keystore of this type
	byJKS
	byPEM
	withOld // has an expired certificate
	byLogin // all SASL mechanisms, over TLS
	listeners
)

// securedNode is a node that authorizes only alice, over any listener, and the files that her
// clients need.
type securedNode struct {
	*node.Node
	provider, dir string
}

func startSecured(t *testing.T, flags ...string) *securedNode {
	t.Helper()
	jars, g, now, hour := kafkajvm.Tools(t), &securedNode{dir: t.TempDir(), provider: startProvider(t)}, time.Now(), time.Hour
	a, unknownCA := &authority{t: t}, &authority{t: t}
	unknownCA.issue("others", now.Add(-hour), now.Add(hour))
	for _, c := range []struct {
		file     string
		of       *authority
		name     string
		from, to time.Duration
	}{
		{"ca", a, "ca", -hour, hour},
		{"node", a, "node", -hour, hour},
		{"node-over", a, "node", -hour, -time.Minute},
		{"alice", a, "Alice", -hour, hour},
		{"over", a, "Alice", -hour, -time.Minute},
		{"early", a, "Alice", 10 * time.Minute, hour},
		{"stranger", unknownCA, "Alice", -hour, hour},
	} {
		g.file(t, c.file+".pem", string(c.of.issue(c.name, now.Add(c.from), now.Add(c.to))))
	}
	jars.Run(t, "", "testdata/Stores.java", g.dir, "ca", "node", "alice")
	set := []string{
		"listeners=PKCS12://127.0.0.1:0,JKS://127.0.0.1:0,PEM://127.0.0.1:0,OLD://127.0.0.1:0,LOGIN://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
		"listener.security.protocol.map=PKCS12:SSL,JKS:SSL,PEM:SSL,OLD:SSL,LOGIN:SASL_SSL,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=PEM",
		"ssl.keystore.location=" + g.at("node.pem"), "ssl.truststore.location=" + g.at("ca.pem"), "ssl.principal.mapping.rules=RULE:^CN=([^,]+)$/$1/L",
		"listener.name.old.ssl.keystore.location=" + g.at("node-over.pem"),
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		"sasl.oauthbearer.expected.issuer=" + g.provider, "sasl.oauthbearer.expected.audience=kafka",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:alice;User:node",
	}
	for _, kind := range []string{"p12", "jks", "pem"} {
		name := "listener.name." + strings.Replace(kind, "p12", "pkcs12", 1) + ".ssl."
		set = append(set, name+"client.auth=required")
		if kind != "pem" {
			set = append(set, name+"keystore.location="+g.at("node."+kind), name+"keystore.password=secret", name+"truststore.location="+g.at("ca."+kind), name+"truststore.password=secret")
		}
	}
	for _, s := range set {
		flags = append(flags, "--set", s)
	}
	flags = append(flags, "--first-user", "alice", "--first-user-password-file", g.file(t, "password", "secret\n"))
	g.Node = node.Start(t, node.Options{Flags: flags, Listens: true})
	if len(g.Listeners) != listeners {
		t.Fatalf("the node listens on %v", g.Listeners)
	}
	return g
}

// at returns the path of a file.
func (g *securedNode) at(name string) string { return filepath.Join(g.dir, name) }

func (g *securedNode) file(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(g.at(name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return g.at(name)
}

// settings writes the Java client properties for one listener, with the given CA and additional
// properties.
func (g *securedNode) settings(t *testing.T, name string, listener int, authority string, more ...string) string {
	t.Helper()
	lines := append([]string{"bootstrap.servers=" + g.Listeners[listener]}, g.store("truststore", authority)...)
	return g.file(t, name, strings.Join(append(lines, more...), "\n"))
}

// store returns the properties for a keystore or truststore. The file name determines the type.
func (g *securedNode) store(which, file string) []string {
	kind := map[string]string{".p12": "PKCS12", ".jks": "JKS", ".pem": "PEM"}[filepath.Ext(file)]
	lines := []string{"ssl." + which + ".type=" + kind, "ssl." + which + ".location=" + g.at(file)}
	if kind != "PEM" {
		lines = append(lines, "ssl."+which+".password=secret")
	}
	return lines
}

// login returns the properties for a SASL mechanism, with a password or with OAuth client
// credentials.
func (g *securedNode) login(mechanism, secret string) []string {
	lines := []string{"security.protocol=SASL_SSL", "sasl.mechanism=" + mechanism}
	switch mechanism {
	case "OAUTHBEARER":
		return append(lines, "sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
			"sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;", "sasl.oauthbearer.token.endpoint.url="+g.provider+"/token",
			"sasl.oauthbearer.client.credentials.client.id="+secret, "sasl.oauthbearer.client.credentials.client.secret=secret")
	case "PLAIN":
		return append(lines, `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="`+secret+`";`)
	}
	return append(lines, `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="`+secret+`";`)
}

// Kafka's Java clients work with each store type and each SASL mechanism. Rejected clients fail
// with an exception that gives the reason.
func TestJavaClients(t *testing.T) {
	g := startSecured(t)
	with := func(file string) []string { return append(g.store("keystore", file), "security.protocol=SSL") }
	want := map[string]string{} // expected result, by name of the properties file
	var files []string
	for _, c := range []struct {
		name      string
		listener  int
		authority string
		settings  []string
		outcome   string // empty if the client must succeed
	}{
		{"PKCS12", byPKCS12, "ca.p12", with("alice.p12"), ""},
		{"JKS", byJKS, "ca.jks", with("alice.jks"), ""},
		{"PEM", byPEM, "ca.pem", with("alice.pem"), ""},
		{"PLAIN", byLogin, "ca.pem", g.login("PLAIN", "secret"), ""},
		{"SCRAM-SHA-256", byLogin, "ca.pem", g.login("SCRAM-SHA-256", "secret"), ""},
		{"SCRAM-SHA-512", byLogin, "ca.pem", g.login("SCRAM-SHA-512", "secret"), ""},
		{"OAUTHBEARER", byLogin, "ca.pem", g.login("OAUTHBEARER", "program"), ""},

		{"expired client certificate", byPEM, "ca.pem", with("over.pem"), "SslAuthenticationException: ~certificate_expired"},
		{"client certificate not yet valid", byPEM, "ca.pem", with("early.pem"), "SslAuthenticationException: ~certificate_expired"},
		{"client certificate from an unknown CA", byPEM, "ca.pem", with("stranger.pem"), "SslAuthenticationException: ~certificate_required"},
		{"no certificate found", byPEM, "ca.pem", []string{"security.protocol=SSL"}, "SslAuthenticationException: ~certificate_required"},
		{"expired broker certificate", withOld, "ca.pem", with("alice.pem"), "SslAuthenticationException: ~NotAfter: "},
		{"broker certificate from an unknown CA", byPEM, "stranger.pem", with("alice.pem"), "SslAuthenticationException: ~unable to find valid certification path"},
		{"PLAIN with a wrong password", byLogin, "ca.pem", g.login("PLAIN", "wrong"), "SaslAuthenticationException: ~invalid credentials with SASL mechanism PLAIN"},
		{"SCRAM-SHA-256 with a wrong password", byLogin, "ca.pem", g.login("SCRAM-SHA-256", "wrong"), "SaslAuthenticationException: ~invalid credentials with SASL mechanism SCRAM-SHA-256"},
		{"SCRAM-SHA-512 with a wrong password", byLogin, "ca.pem", g.login("SCRAM-SHA-512", "wrong"), "SaslAuthenticationException: ~invalid credentials with SASL mechanism SCRAM-SHA-512"},
		{"token not yet valid", byLogin, "ca.pem", g.login("OAUTHBEARER", "early"), "SaslAuthenticationException: ~the token is not valid"},
		{"expired token", byLogin, "ca.pem", g.login("OAUTHBEARER", "over"), "SaslAuthenticationException: ~the token is not valid"},
	} {
		want[c.name] = c.outcome
		files = append(files, g.settings(t, c.name, c.listener, c.authority, c.settings...))
	}
	out := kafkajvm.Tools(t).Run(t, "", "testdata/Clients.java", files...)
	reported := 0
	for line := range strings.Lines(out) {
		name, fared, _ := strings.Cut(line, "\t")
		if _, ok := want[name]; !ok {
			continue // a Java log line
		}
		reported++
		client, got, _ := strings.Cut(strings.TrimSpace(fared), "\t")
		class, reason, _ := strings.Cut(want[name], "~")
		if want[name] == "" && got != "ok" || !strings.Contains(got, class) || !strings.Contains(got, reason) {
			t.Errorf("%s, %s: %s\nwant %s", name, client, got, fmt.Sprint(class, reason))
		}
	}
	if reported != 3*len(want) {
		t.Errorf("%d clients reported a result, want 3 for each of %d configurations", reported, len(want))
	}
}

// A Java producer and consumer re-authenticate repeatedly under load. No record is lost, duplicated
// or reordered.
func TestJavaReauthentication(t *testing.T) {
	g := startSecured(t, "--set", "connections.max.reauth.ms=1000")
	for _, mechanism := range []string{"SCRAM-SHA-512", "OAUTHBEARER"} {
		secret := map[bool]string{true: "program", false: "secret"}[mechanism == "OAUTHBEARER"]
		t.Log(mechanism, kafkajvm.Tools(t).Run(t, "", "testdata/Reauthenticate.java", g.settings(t, mechanism, byLogin, "ca.pem", g.login(mechanism, secret)...), "3"))
	}
}

// A librdkafka client fetches its own OAuth tokens, and is accepted if they are valid.
func TestLibrdkafkaOAuth(t *testing.T) {
	peer.Heavy(t)
	python, g := confluent.Python(t), startSecured(t)
	for program, outcome := range map[string]string{"program": "ok", "early": "the token is not valid"} {
		out, err := exec.Command(python, filepath.Join("testdata", "bearer.py"), g.Listeners[byLogin], g.at("ca.pem"), g.provider, program).CombinedOutput()
		if (err == nil) != (outcome == "ok") || !strings.Contains(string(out), outcome) {
			t.Errorf("%s: %v: %s", program, err, out)
		}
	}
}
