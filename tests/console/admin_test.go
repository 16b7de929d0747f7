package console

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/internal/admin"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
)

const settleTimeout = 2 * time.Minute

// authorizerFlags returns the flags of a node that enforces ACLs for all but unauthenticated clients.
func authorizerFlags() []string {
	return []string{
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"--set", "super.users=User:ANONYMOUS", "--set", "broker.session.timeout.ms=120000",
	}
}

// securedConsole is a console with four users. root may do everything, mover may reassign partitions
// but not set the rates of brokers, and viewer may describe the cluster and its topics. guest has no ACLs.
type securedConsole struct {
	*node.ServiceProcess
	t     *testing.T
	admin *admin.Client
}

func startSecured(t *testing.T, brokers string) securedConsole {
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(brokers, ",")...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c := securedConsole{t: t, admin: admin.NewClient(client, settleTimeout)}
	allow := func(user string, op acl.Operation, on acl.ResourceType, name string) acl.Rule {
		return acl.Rule{
			Resource: on, Name: name, Pattern: acl.Literal,
			Principal: "User:" + user, Host: "*", Operation: op, Permission: acl.Allow,
		}
	}
	err = c.admin.CreateACLs(t.Context(), []acl.Rule{
		allow("root", acl.All, acl.Cluster, acl.ClusterName), allow("root", acl.All, acl.Topic, "*"),
		allow("root", acl.All, acl.Group, "*"),
		allow("viewer", acl.Describe, acl.Cluster, acl.ClusterName), allow("viewer", acl.Describe, acl.Topic, "*"),
		allow("mover", acl.Alter, acl.Cluster, acl.ClusterName), allow("mover", acl.All, acl.Topic, "*"),
		allow("mover", acl.DescribeConfigs, acl.Cluster, acl.ClusterName),
	})
	file := filepath.Join(t.TempDir(), "passwords")
	err = cmp.Or(err, os.WriteFile(file, []byte("root: secret\nmover: secret\nviewer: secret\nguest: secret\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	c.ServiceProcess = node.StartService(t, "console", brokers, "schema.registry.url=", "connect.url=",
		"moldau.console.sql.url=", "moldau.console.refresh.ms=200",
		"authentication.method=BASIC", "moldau.http.password.file="+file, "moldau.http.password.acls=true")
	return c
}

// send sends a request of the form "USER METHOD PATH [BODY]", and returns the status and the body.
func (c securedConsole) send(request string) string {
	c.t.Helper()
	parts := append(strings.SplitN(request, " ", 4), "")
	status, body := call(c.t, strings.Replace(c.URL, "://", "://"+parts[0]+":secret@", 1), parts[1], parts[2], parts[3])
	return fmt.Sprint(status, " ", body)
}

func (c securedConsole) expect(request, status, text string) {
	c.t.Helper()
	if got := c.send(request); !strings.HasPrefix(got, status) || !strings.Contains(got, text) {
		c.t.Errorf("%s: got %.300s, want %s with %q", request, got, status, text)
	}
}

func (c securedConsole) await(request, text string) {
	c.t.Helper()
	wait.Contains(c.t, settleTimeout, text, func() string { return c.send(request) })
}

// TestAdminOperations checks the status and the message of each administrative change.
func TestAdminOperations(t *testing.T) {
	c := startSecured(t, node.Start(t, node.Options{Flags: authorizerFlags()}).Kafka)
	const rule = `{"principal":"eve","resource":"topic","name":"o","pattern":"prefixed","operation":"read","permission":"deny"}`
	const may = " GET /access/may?operation=describe&resource=topic&name=orders&principal="
	for _, step := range [][3]string{
		{`viewer POST /topics {"name":"orders"}`, "403", "viewer"},
		{`root POST /topics {"name":"orders"}`, "200", "orders"},
		{`root POST /topics {"name":"orders"}`, "409", "orders"},
		{`root POST /topics {"name":"other","settings":{"no.such":"1"}}`, "400", "no.such"},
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
		c.expect(step[0], step[1], step[2])
	}
}

// A user without Describe on the cluster sees no figure that includes other users' topics.
func TestFiguresOfOtherUsersAreHidden(t *testing.T) {
	t.Parallel()
	c := startSecured(t, node.Start(t, node.Options{Flags: authorizerFlags()}).Kafka)
	c.expect(`root POST /topics {"name":"orders"}`, "200", "orders")
	c.await("root GET /overview", `"topics":1`)
	traffic := regexp.MustCompile(`"v":(0\.0*)?[1-9]`)
	wait.True(t, settleTimeout, "the overview shows a write rate", func() bool {
		c.expect(`root POST /topics/orders/records {"value":"v"}`, "200", "")
		return traffic.MatchString(c.send("viewer GET /overview"))
	})
	for _, path := range []string{"/overview", "/nodes"} {
		c.expect("guest GET "+path, "200", `"leads":0,"replicas":0,"bytes":-1,"total":-1,"free":-1`)
	}
	overview := c.send("guest GET /overview")
	if traffic.MatchString(overview) {
		t.Errorf("a user without topics sees a write rate: %s", overview)
	}
}
