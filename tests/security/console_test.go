package security

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

func startConsoleWithACLs(t *testing.T) consoleapi.Console {
	process, _ := consoleapi.StartSecured(t, node.Start(t, node.Options{Flags: consoleapi.AuthorizerFlags()}).Kafka)
	return consoleapi.Console{T: t, URL: process.URL}
}

// TestConsoleAdminOperations checks the status and the message of each administrative change.
func TestConsoleAdminOperations(t *testing.T) {
	t.Parallel()
	c := startConsoleWithACLs(t)
	const rule = `{"principal":"eve","resource":"topic","name":"o","pattern":"prefixed","operation":"read","permission":"deny"}`
	const may = " GET /access/may?operation=describe&resource=topic&name=orders&principal="
	for _, step := range [][3]string{
		{`viewer POST /topics {"name":"orders"}`, "403", "viewer"},
		{`root POST /topics {"name":"orders"}`, "200", "orders"},
		{`root POST /topics {"name":"orders"}`, "409", "orders"},
		{`root POST /topics {"name":"other","settings":{"no.such":"1"}}`, "400", "no.such"},
		{`root GET /topic-defaults?name=other`, "200", `"retention.ms":"7 days"`},
		{`root GET /topic-defaults?name=orders`, "409", "orders"},
		{`root GET /permissions?topic=orders&group=g`, "200", `"denied":[]`},
		{`viewer GET /permissions?topic=orders`, "200", `"topic:create","topic:delete"`},
		{`viewer GET /permissions?group=g`, "200", `"group:describe"`},
		{`root POST /access/preset?dry=1 {"principal":"guest","consume":["*"]}`, "400", "covers the topic"},
		{`root POST /access/preset?dry=1&expose-service-state=true {"principal":"guest","consume":["*"]}`, "200", "*"},
		{`guest GET /permissions?topic=orders`, "200", `"topic:read"`},
		{`root POST /access/preset {"principal":"guest"}`, "400", "a topic"},
		{`viewer POST /access/preset {"principal":"viewer","produce":["orders"]}`, "403", ""},
		{`root POST /topics/orders/partitions {"count":2}`, "200", ""},
		{`root POST /topics/orders/partitions {"count":1}`, "400", "2"},
		{`root POST /topics/orders/partitions {"count":4294967299}`, "400", "out of range"},
		{`root POST /topics/orders/settings {"set":{"retention.ms":"soon"}}`, "400", "soon"},
		{`root POST /topics/orders/settings {"set":{"retention.ms":"3600000"}}`, "200", ""},
		{`root POST /topics/orders/replicas {"replicas":0}`, "400", "invalid replication factor"},
		{`root POST /topics/orders/replicas {"replicas":1,"nodes":[1,9]}`, "400", "9"},
		{`root POST /topics/orders/replicas {"replicas":1,"throttle":-1}`, "400", "invalid throttle"},
		{`root DELETE /topics/orders/moves`, "404", ""},
		{`root POST /topics/orders/empty`, "200", ""},
		{`root POST /nodes/1/settings {"set":{"log.retention.ms":"soon"}}`, "400", "soon"},
		{`root GET /nodes`, "200", `"leading":true`},
		{`guest GET /nodes`, "200", "requires the describe permission"},
		{`root POST /elections`, "200", `"failed":0`},
		{`root POST /access ` + rule, "200", ""},
		{`root DELETE /access ` + rule, "200", ""},
		{`root DELETE /access ` + rule, "404", ""},
		{"root" + may + "ANONYMOUS", "200", `"allowed":true`},
		{"root" + may + "eve", "200", `"allowed":false`},
		{"viewer" + may + "viewer", "200", `"allowed":true`},
		{`root POST /users {"name":"eve","password":"long enough"}`, "200", ""},
		{`root DELETE /users?name=eve`, "200", ""},
		{`root DELETE /users?name=eve`, "404", ""},
		{`root POST /quotas {"user":"eve","values":{"no_such_rate":1}}`, "400", "no_such_rate"},
		{`root DELETE /group?name=missing`, "404", ""},
		{`viewer DELETE /group?name=missing`, "403", ""},
		{`root DELETE /topics/orders`, "200", ""},
		{`root DELETE /topics/orders`, "404", ""},
	} {
		c.Expect(step[0], step[1], step[2])
	}
}

// A user without Describe on the cluster sees no figure that includes other users' topics.
func TestFiguresOfOtherUsersAreHidden(t *testing.T) {
	t.Parallel()
	c := startConsoleWithACLs(t)
	c.Expect(`root POST /topics {"name":"orders"}`, "200", "orders")
	c.Await("root GET /overview", `"topics":1`)
	traffic := regexp.MustCompile(`"v":(0\.0*)?[1-9]`)
	wait.True(t, waitTimeout, "the overview shows a write rate", func() bool {
		c.Expect(`root POST /topics/orders/records {"value":"v"}`, "200", "")
		return traffic.MatchString(c.Send("viewer GET /overview"))
	})
	for _, path := range []string{"/overview", "/nodes"} {
		c.Expect("guest GET "+path, "200", `"leads":0,"replicas":0,"bytes":-1,"total":-1,"free":-1`)
	}
	overview := c.Send("guest GET /overview")
	if traffic.MatchString(overview) {
		t.Errorf("a user without topics sees a write rate: %s", overview)
	}
}

// TestDataFlowObeysACLs uses a console whose users the brokers authenticate, and one with a password file.
func TestDataFlowObeysACLs(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	password := filepath.Join(dir, "password")
	users := filepath.Join(dir, "users")
	must(os.WriteFile(password, []byte("secret\n"), 0o600))
	must(os.WriteFile(users, []byte("root: secret\njana: secret\n"), 0o600))
	brokers := node.Start(t, node.Options{Flags: append([]string{"--first-user", "root", "--first-user-password-file", password}, node.SetFlags(
		"group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN", "super.users=User:root;User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	)...)}).Kafka
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers), kgo.SASL(plain.Auth{User: "root", Pass: "secret"}.AsMechanism()))
	must(err)
	t.Cleanup(client.Close)
	cluster := kadm.NewClient(client)
	_, err = cluster.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "jana", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}})
	must(err)
	describe := func(on acl.ResourceType, name string) acl.Rule {
		return acl.Rule{Resource: on, Name: name, Pattern: acl.Literal, Principal: "User:jana", Host: "*", Operation: acl.Describe, Permission: acl.Allow}
	}
	rules := []acl.Rule{describe(acl.Cluster, acl.ClusterName), describe(acl.Topic, "orders"), describe(acl.Group, "billing")}
	must(admin.NewClient(client, waitTimeout).CreateACLs(t.Context(), rules))
	created, err := cluster.CreateTopics(t.Context(), 1, 1, nil, "orders", "private-topic", "_moldau-mirror")
	must(err)
	must(created.Error())
	for _, topic := range []string{"orders", "private-topic", "private-topic"} {
		must(client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("a")}).FirstErr())
	}
	commit := func(group, topic string) {
		offsets := kadm.Offsets{}
		offsets.AddOffset(topic, 0, 0, -1)
		must(cluster.CommitAllOffsets(t.Context(), group, offsets))
	}
	commit("billing", "orders")
	commit("billing", "private-topic")
	commit("private-group", "orders")

	login := []string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "authentication.method=BASIC",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="root" password="secret";`,
	}
	worker := node.Service(t, "connect", brokers, append(slices.Clone(login), "moldau.connector.paths="+dir)...)
	services := []string{"schema.registry.url=", "moldau.console.sql.url=", "connect.url=" + worker}
	start := func(more ...string) consoleapi.Console {
		return consoleapi.Console{T: t, URL: node.Service(t, "console", brokers, slices.Concat(login, services, more)...)}
	}
	c := start()
	c.Await(`root POST /connect/connectors {"name":"private-sink","config":{"connector.class":"file-sink","topics":"orders","file":"`+dir+`/out"}}`, "201 {")
	for _, want := range []string{"private-topic", "private-group", "connector:private-sink", `"gaps":[]`} {
		c.Await("root GET /flow", want)
	}
	for _, c := range []consoleapi.Console{c, start("moldau.http.password.file="+users, "moldau.http.password.acls=true")} {
		for _, want := range []string{`"no members","rate":0,"lag":{"records":1,`, `"connectors","reason":"access denied`, `"mirrors","reason":"access denied`, "your ACLs"} {
			c.Await("jana GET /topics/orders/flow", want)
		}
		for _, path := range []string{"/flow?internal=1", "/flow?q=private", "/flow?focus=topic:private-topic", "/flow?focus=group:private-group", "/flow?focus=group:billing", "/topics/orders/flow"} {
			if got := c.Send("jana GET " + path); !strings.HasPrefix(got, "200") || strings.Contains(got, "private") {
				t.Errorf("%s: got %s, want no private names", path, got)
			}
		}
		c.Expect("jana GET /topics/private-topic/flow", "40", "")
	}
}

// TestReadOnlyConsole checks that a read-only console rejects changes but allows compatibility checks.
func TestReadOnlyConsole(t *testing.T) {
	t.Parallel()
	n := node.Start(t, node.Options{})
	registry := node.Service(t, "registry", n.Kafka)
	url := node.Service(t, "console", n.Kafka, "schema.registry.url="+registry, "connect.url=", "moldau.console.read-only=true") + "/api/clusters/this%20cluster"
	for path, want := range map[string]int{
		"/topics": http.StatusForbidden, "/registry/subjects/a/versions": http.StatusForbidden, "/topics/a/redrive": http.StatusForbidden,
		"/registry/compatibility/subjects/a/versions": http.StatusOK,
	} {
		resp, err := http.Post(url+path, "application/json", strings.NewReader(`{"name":"a","schema":"\"string\""}`))
		if err != nil {
			t.Fatal(err)
		}
		var text bytes.Buffer
		_, _ = text.ReadFrom(resp.Body)
		if _ = resp.Body.Close(); resp.StatusCode != want {
			t.Errorf("%s: status %d, want %d: %s", path, resp.StatusCode, want, text.String())
		}
	}
}
