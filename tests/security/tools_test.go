package security

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

// Users, ACLs and quotas created with Kafka's tools take effect and appear in moldau's commands,
// and vice versa.
func TestKafkaToolsInteroperate(t *testing.T) {
	dir := t.TempDir()
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	n := node.Start(t, node.Options{Flags: []string{
		"--first-user", "root", "--first-user-password-file", file("password", "secret\n"),
		"--set", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"--set", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "--set", "super.users=User:root",
	}})
	login := file("client.properties", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="root" password="secret";`+"\n")
	jars := kafkajvm.Tools(t)
	theirs := func(class string, args ...string) string {
		return jars.Run(t, "", class, append([]string{"--bootstrap-server", n.Kafka, "--command-config", login}, args...)...)
	}
	as := func(user string, args ...string) string {
		cmd := exec.Command(node.Binary(t), append(args, "-b", n.Kafka)...)
		cmd.Env, cmd.Stdin = append(os.Environ(), "MOLDAU_USER="+user, "MOLDAU_PASSWORD=secret"), strings.NewReader("tea\n")
		out, _ := cmd.CombinedOutput() // some steps are expected to fail
		return string(out)
	}
	ours := func(args ...string) string { return as("root", args...) }
	const acls, configs = "org.apache.kafka.tools.AclCommand", "kafka.admin.ConfigCommand"
	ours("topic", "create", "orders")
	theirs(configs, "--alter", "--entity-type", "users", "--entity-name", "bob", "--add-config", "SCRAM-SHA-512=[password=secret],SCRAM-SHA-256=[password=secret]")
	for _, step := range []struct {
		what, got, has string
	}{
		{"a user of kafka-configs is known", ours("user", "list"), "bob"},
		{"bob may not write without an ACL", as("bob", "produce", "orders"), "Not authorized"},
		{"kafka-acls creates an ACL", theirs(acls, "--add", "--allow-principal", "User:bob", "--operation", "Write", "--topic", "ord", "--resource-pattern-type", "prefixed"), "operation=WRITE, permissionType=ALLOW"},
		{"moldau acl lists it", ours("acl", "list", "--topic", "orders"), "User:bob"},
		{"moldau acl check names it", ours("acl", "check", "--user", "bob", "--operation", "write", "--topic", "orders"), `allowed: allow User:bob write on topics beginning with "ord"`},
		{"bob may write with that ACL", as("bob", "produce", "orders"), ""},
		{"moldau acl add creates an ACL", ours("acl", "add", "--deny", "bob", "--operation", "write", "--topic", "orders"), "deny User:bob write"},
		{"kafka-acls lists it", theirs(acls, "--list", "--topic", "orders"), "operation=WRITE, permissionType=DENY"},
		{"the deny ACL takes precedence", ours("acl", "check", "--user", "bob", "--operation", "write", "--topic", "orders"), `denied: deny User:bob write on topic "orders"`},
		{"bob may not write with that ACL", as("bob", "produce", "orders"), "Not authorized"},
		{"kafka-acls removes it", theirs(acls, "--remove", "--force", "--deny-principal", "User:bob", "--operation", "Write", "--topic", "orders"), ""},
		{"moldau acl no longer lists it", ours("acl", "list"), "ALLOW"},
		{"bob may write again", as("bob", "produce", "orders"), ""},
		{"kafka-configs sets a quota", theirs(configs, "--alter", "--entity-type", "users", "--entity-name", "bob", "--add-config", "producer_byte_rate=12345"), "Completed updating"},
		{"moldau quota lists it", ours("quota", "list"), "12345"},
		{"moldau quota changes it", ours("quota", "set", "--user", "bob", "--produce", "54321"), "set"},
		{"kafka-configs describes it", theirs(configs, "--describe", "--entity-type", "users", "--entity-name", "bob"), "producer_byte_rate=54321"},
	} {
		if !strings.Contains(step.got, step.has) || step.has == "" && strings.Contains(step.got, "Not authorized") {
			t.Errorf("%s: got %q, want %q in it", step.what, step.got, step.has)
		}
	}
	if out := ours("acl", "list"); strings.Contains(out, "DENY") {
		t.Errorf("a removed ACL is still listed:\n%s", out)
	}
}
