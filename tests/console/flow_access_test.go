package console

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/testkit/node"
)

// TestDataFlowObeysACLs uses a console whose users the brokers authenticate, and one with a password file.
func TestDataFlowObeysACLs(t *testing.T) {
	t.Parallel()
	l, dir := &ledger{T: t}, t.TempDir()
	password, users := filepath.Join(dir, "password"), filepath.Join(dir, "users")
	l.must(os.WriteFile(password, []byte("secret\n"), 0o600))
	l.must(os.WriteFile(users, []byte("root: secret\njana: secret\n"), 0o600))
	l.brokers = node.Start(t, node.Options{Flags: slices.Concat(flowFlags(), []string{"--first-user", "root", "--first-user-password-file", password}, node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "super.users=User:root;User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	))}).Kafka
	l.plain = l.client(kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism()))
	l.admin = kadm.NewClient(l.plain)
	_, err := l.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "jana", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
	l.must(err)
	describe := func(on acl.ResourceType, name string) acl.Rule {
		return acl.Rule{Resource: on, Name: name, Pattern: acl.Literal, Principal: "User:jana", Host: "*", Operation: acl.Describe, Permission: acl.Allow}
	}
	rules := []acl.Rule{describe(acl.Cluster, acl.ClusterName), describe(acl.Topic, "orders"), describe(acl.Group, "billing")}
	l.must(admin.NewClient(l.plain, waitTimeout).CreateACLs(t.Context(), rules))
	l.create("orders", "private-topic", "_moldau-mirror")
	l.write(l.plain, "orders", "a")
	l.write(l.plain, "private-topic", "a", "b")
	l.commit("billing", "orders", 0)
	l.commit("billing", "private-topic", 0)
	l.commit("private-group", "orders", 0)

	login := []string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "authentication.method=BASIC",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="secret";`,
	}
	services := []string{"schema.registry.url=", "moldau.console.sql.url=", "connect.url=" + node.Service(t, "connect", l.brokers, login...)}
	start := func(more ...string) securedConsole {
		return securedConsole{t: t, ServiceProcess: node.StartService(t, "console", l.brokers, slices.Concat(login, services, more)...)}
	}
	c := start()
	c.await(`root POST /connect/connectors {"name":"private-sink","config":{"connector.class":"file-sink","topics":"orders","file":"`+dir+`/out"}}`, "201 {")
	for _, want := range []string{"private-topic", "private-group", "connector:private-sink", `"gaps":[]`} {
		c.await("root GET /flow", want)
	}
	for _, c := range []securedConsole{c, start("moldau.http.password.file="+users, "moldau.http.password.acls=true")} {
		for _, want := range []string{`"no members","rate":0,"lag":{"records":1,`, `"connectors","reason":"access denied`, `"mirrors","reason":"access denied`, "your ACLs"} {
			c.await("jana GET /topics/orders/flow", want)
		}
		for _, path := range []string{"/flow?internal=1", "/flow?q=private", "/flow?focus=topic:private-topic", "/flow?focus=group:private-group", "/flow?focus=group:billing", "/topics/orders/flow"} {
			if got := c.send("jana GET " + path); !strings.HasPrefix(got, "200") || strings.Contains(got, "private") {
				t.Errorf("%s: got %s, want no private names", path, got)
			}
		}
		c.expect("jana GET /topics/private-topic/flow", "40", "")
	}
}
