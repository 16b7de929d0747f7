package security

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/moldau/moldau/internal/testkit/node"
)

// fails runs a command as root, and checks that it fails with each of the texts.
func (s *stack) fails(command string, texts ...string) {
	s.t.Helper()
	output, err := s.run(nil, strings.Fields(command)...)
	for _, text := range texts {
		if err == nil || !strings.Contains(output, text) {
			s.t.Errorf("%s: got %v and %q, want a failure with %q", command, err, output, text)
		}
	}
}

// browser signs in to the console, and returns a function that reports the status of a request of that session.
func (s *stack) browser(user string) (status func() int) {
	jar, _ := cookiejar.New(nil) // it fails only for invalid options
	client := &http.Client{Jar: jar, Timeout: waitTimeout}
	send := func(path, body string) int {
		resp, err := client.Post(s.urls["console"]+path, "application/json", strings.NewReader(body))
		if err != nil {
			s.t.Fatal(err)
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body) // only the status matters
		return resp.StatusCode
	}
	send("/api/sign-in", `{"user":"`+user+`","password":"`+passwordOf(user)+`"}`)
	return func() int { return send("/api/clusters/-/access/preset?dry=1", `{"principal":"a","consume":["b"]}`) }
}

// Removing a user ends its connections, its delegation tokens and its sessions, although its ACLs remain.
func TestRemovedUserLosesAccess(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("delegation.token.secret.key=a secret key", nil)
	s.moldau("topic", "create", "orders", "-p", "1")
	s.moldau("acl", "add", "--allow", "bob", "--consumer", "--topic", "orders")
	s.moldau("token", "create", "--owner", "bob", "--save", "token.properties")
	token, err := os.ReadFile(filepath.Join(s.dir, "token.properties"))
	if err != nil {
		t.Fatal(err)
	}
	_, jaas, _ := strings.Cut(string(token), "username=")
	quoted := strings.Split(jaas, `"`)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	s.moldau("produce", "orders")
	var consumers []*kgo.Client
	for _, auth := range []scram.Auth{
		{User: "bob", Pass: passwordOf("bob")}, {User: quoted[1], Pass: quoted[3], IsToken: true},
	} {
		consumer, err := kgo.NewClient(kgo.SeedBrokers(s.node.Kafka), kgo.SASL(auth.AsSha512Mechanism()),
			kgo.ConsumeTopics("orders"))
		if err != nil {
			t.Fatal(err)
		}
		defer consumer.Close()
		fetches := consumer.PollFetches(ctx)
		if fetches.NumRecords() != 1 {
			t.Fatalf("before the removal: %v", fetches.Err())
		}
		consumers = append(consumers, consumer)
	}
	session := s.browser("bob")
	if status := session(); status != http.StatusOK {
		t.Fatalf("before the removal, the session got status %d", status)
	}

	output := s.moldau("user", "remove", "bob")
	if !strings.Contains(output, `read on topic "orders"`) || !strings.Contains(output, "--remove-acls") {
		t.Errorf("the command does not offer to remove the ACLs: %s", output)
	}
	s.moldau("produce", "orders")
	for i, consumer := range consumers {
		err := consumer.Ping(ctx)
		for err != nil && ctx.Err() == nil && !errors.Is(err, kerr.SaslAuthenticationFailed) {
			err = consumer.Ping(ctx) // the first attempt finds the closed connection
		}
		if !errors.Is(err, kerr.SaslAuthenticationFailed) || consumer.BufferedFetchRecords() > 0 {
			t.Errorf("consumer %d: got %v and %d records", i, err, consumer.BufferedFetchRecords())
		}
	}
	if status := session(); status != http.StatusUnauthorized {
		t.Errorf("after the removal, the session got status %d", status)
	}
	s.moldau("user", "set", "bob", "--new-password-file", "bob.password", "--keep-acls")
	if status := session(); status != http.StatusUnauthorized {
		t.Errorf("after the password has returned, the session got status %d", status)
	}
}

// A new user gets the access of an earlier user only on request.
func TestNewUserInheritsNothingUnseen(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("super.users=User:root;User:former", nil)
	s.moldau("acl", "add", "--allow", "bob", "--operation", "read", "--topic", "payroll")
	s.moldau("acl", "add", "--deny", "bob", "--operation", "all", "--topic", "secrets")
	s.moldau("tenant", "create", "pay", "--member", "bob")
	const tenantACL = `{"principal":"bob","resource":"topic","name":"pay.","pattern":"prefixed",` +
		`"operation":"all","permission":"allow"}`
	const console = " /api/clusters/-"
	s.fails("acl remove --allow bob --operation all --topic pay. --prefixed", "tenant update pay --remove-member")
	s.moldau("user", "remove", "bob")
	s.fails("user set bob --new-password-file bob.password", "payroll", "tenant pay", "--keep-acls")
	s.fails("user create bob --produce orders", "payroll", "tenant pay", "--keep-acls")
	s.fails("user create former --produce orders", "super.users")
	s.expectAll("root", []expectation{
		{"console DELETE" + console + "/access " + tenantACL, 409, "tenant pay"},
		{"console POST" + console + `/users {"name":"bob","password":"secret"}`, 409, "payroll"},
		{"console POST" + console + `/users?keep-acls=true {"name":"bob","password":"secret"}`, 200, ""},
		{"console DELETE" + console + "/users?name=bob&remove-acls=true", 200, ""},
		{"console GET" + console + "/users/access?name=bob", 200, `"access":[]`},
	})
	s.moldau("acl", "add", "--allow", "bob", "--operation", "read", "--topic", "payroll")
	s.moldau("tenant", "update", "pay", "--add-member", "bob")
	s.moldau("user", "remove", "bob", "--remove-acls")
	s.moldau("user", "create", "bob", "--produce", "orders")
	acls := s.moldau("acl", "list")
	if strings.Contains(acls, "pay") || !strings.Contains(acls, "secrets") {
		t.Errorf("only the denial should remain:\n%s", acls)
	}
}

// A copy of a user has the same ACLs, quotas and tenant, and keeps them when the original is removed.
func TestCopiedUserHasSameRights(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	s.moldau("user", "create", "shop", "--produce", "orders")
	s.moldau("acl", "add", "--deny", "shop", "--operation", "read", "--topic", "pay.cards", "--host", "127.0.0.1")
	s.moldau("tenant", "create", "pay", "--member", "shop")
	s.moldau("quota", "set", "--user", "shop", "--produce", "7000000")
	s.moldau("quota", "set", "--user", "shop", "--client", "batch", "--request", "37")
	rightsOf := func(name string) (lines []string) {
		all := s.moldau("acl", "list") + s.moldau("quota", "list") + s.moldau("tenant", "list")
		isOwn := regexp.MustCompile(`\b` + name + `\b`)
		for line := range strings.Lines(all) {
			if isOwn.MatchString(line) {
				lines = append(lines, strings.Join(strings.Fields(isOwn.ReplaceAllString(line, "NAME")), " "))
			}
		}
		slices.Sort(lines)
		return lines
	}
	want := rightsOf("shop")

	s.moldau("acl", "add", "--allow", "used", "--operation", "read", "--topic", "payroll")
	s.fails("user copy shop used", "payroll", "--keep-acls")
	s.fails("user copy shpo store", "does not exist")
	s.fails("user copy shop bob", "already exists")
	s.fails("user copy shop moldau-sql", "reserved")
	s.fails("user copy root store", "add User:store to super.users")
	s.moldau("user", "copy", "shop", "store", "--dry-run")
	s.moldau("user", "copy", "shop", "store", "--output", "store.properties")
	s.moldau("user", "remove", "shop", "--remove-acls")
	got := rightsOf("store")
	if !slices.Equal(got, want) || !strings.Contains(strings.Join(got, " "), "batch") {
		t.Errorf("the copy has\n%q, want\n%q", got, want)
	}
}

// The commands, the console and apply reject a rule that could never apply.
func TestIneffectiveRulesAreRejected(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	const post = "console POST /api/clusters/-"
	deny := func(principal, topic string) string {
		return post + `/access {"principal":"` + principal + `","resource":"topic","name":"` + topic +
			`","pattern":"literal","operation":"read","permission":"deny"}`
	}
	s.expectAll("root", []expectation{
		{deny("bob", "orders "), 400, "spaces"},
		{deny("bob", "ord*"), 400, "prefix"},
		{deny("bob", "orders,solo"), 400, "one ACL for each topic"},
		{deny("user:bob", "orders"), 400, "write User:bob"},
		{deny("bob", "_schemas/:.lab:a b"), 200, ""},
		{post + `/quotas {"user":"default","values":{"producer_byte_rate":1}}`, 400, "default user"},
		{post + `/quotas {"user":"User:bob","values":{"producer_byte_rate":1}}`, 400, "principal type"},
		{post + `/quotas {"user":"User:bob","values":{"producer_byte_rate":null}}`, 200, ""},
		{post + `/users {"name":"team:billing","password":"secret"}`, 400, "cannot sign in"},
		{post + `/users {"name":"moldau-node","password":"secret"}`, 400, "reserved"},
		{post + `/users {"name":"*","password":"secret"}`, 400, "all users"},
	})
	for resource, want := range map[string]string{
		`kind: KafkaACL, metadata: {name: a}, spec: {principal: "User:bob", ` +
			`acls: [{type: deny, resource: {type: topic, name: "ord*"}, operations: [Read]}]}`: "prefix",
		`kind: KafkaQuota, metadata: {name: a}, spec: {user: default, quotas: {producerByteRate: 1}}`: "default user",
		`kind: KafkaUser, metadata: {name: moldau-node}, spec: {authentication: {type: scram}}`:       "reserved",
	} {
		file := s.file("rule.yaml", "{apiVersion: kafka.moldau.io/v1, "+resource+"}")
		s.fails("apply --secrets-dir "+s.dir+" -f "+file, want)
	}
}

// The init containers of the Helm chart create a user with a reserved name, which may already have ACLs.
func TestDeploymentCreatesServiceUser(t *testing.T) {
	n := startSharedNode(t)
	password := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	set := "user set --new-password-file " + password
	n.succeeds("root", "acl add --allow moldau-connect --operation read --topic orders")
	n.fails("root", set+" moldau-connect", "reserved")
	t.Setenv("MOLDAU_SERVICE_USER", "moldau-connect")
	n.fails("root", set+" moldau-node", "reserved")
	n.succeeds("root", set+" moldau-connect")
}

// The balancer hides the names of topics from a user who may only describe the cluster.
func TestBalancerHidesTopics(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	s.moldau("topic", "create", "payroll", "orders")
	s.moldau("acl", "add", "--allow", "bob", "--operation", "describe", "--cluster", "--topic", "orders")
	for _, line := range []string{
		"balancer GET /kafkacruisecontrol/partition_load",
		"balancer GET /kafkacruisecontrol/proposals?json=true&excluded_topics=.*",
	} {
		s.expectAll("root", []expectation{{line, 200, "payroll"}})
		status, response := s.request("bob", line)
		if status != http.StatusOK || strings.Contains(response, "payroll") || !strings.Contains(response, "orders") {
			t.Errorf("%s: %d %s", line, status, response)
		}
	}
	const drain = "balancer POST /kafkacruisecontrol/remove_broker?brokerid=1"
	s.expectAll("bob", []expectation{{drain, 500, "(hidden)-"}})
}

// Removing the last administrator needs a confirmation. That user then stays removed, until an operator follows the
// page about a lost password.
func TestLostAdministrator(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.file("server.properties", `listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
		authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
		super.users=User:root`)
	s.file("admin.password", passwordOf("root"))
	blocks := pageBlocks(t, "reset-a-lost-password.md", 2, "-user admin", "-user root")
	prepare, command, _ := strings.Cut(blocks[1], "moldau start ")
	inDir := strings.NewReplacer("server.", s.dir+"/server.", "admin.", s.dir+"/admin.")
	reset := strings.Fields(inDir.Replace(command))
	usual, data := reset[:len(reset)-1], t.TempDir()
	restart := func(flags []string) {
		if s.node != nil {
			if err := s.node.Stop(); err != nil {
				t.Fatal(err)
			}
		}
		s.node = node.Start(t, node.Options{Data: data, Flags: flags})
	}
	restart(usual)
	s.setUser("ann", "a password")
	s.fails("user remove root", "last administrator", "--yes")
	s.moldau("acl", "add", "--allow", "ann", "--operation", "alter", "--cluster")
	if output := s.moldau("user", "remove", "root", "--dry-run"); strings.Contains(output, "last administrator") {
		t.Errorf("ann is an administrator too: %s", output)
	}
	s.moldau("user", "remove", "ann")
	s.moldau("user", "remove", "root", "--yes")
	restart(usual)
	s.fails("user list", "SASL_AUTHENTICATION_FAILED")

	newTerminal(t).run("cd " + s.dir + "\n" + prepare)
	restart(reset)
	output, err := s.run([]string{"MOLDAU_PASSWORD=a new long password"}, "user", "list")
	if err != nil || !strings.Contains(s.node.Log(), "first-user-reset") {
		t.Errorf("after the reset: %v: %s", err, output)
	}
}
