package console

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// A user without Alter cannot resume a connector, so the console must not create it as stopped.
func TestCreateConnectorWithoutAlter(t *testing.T) {
	peer.Heavy(t)
	dir := t.TempDir()
	password := filepath.Join(t.TempDir(), "password")
	err := os.WriteFile(password, []byte("secret\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	n := node.Start(t, node.Options{Flags: append(node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:admin;User:ANONYMOUS", "offsets.topic.num.partitions=1",
	), "--first-user", "admin", "--first-user-password-file", password)})
	login := []string{
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "authentication.method=BASIC",
		"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`username="admin" password="secret";`,
	}
	worker := node.Service(t, "connect", n.Kafka, append(slices.Clone(login), "moldau.connector.paths="+dir)...)
	settings := slices.Concat(quickConsole(), login, []string{"connect.url=" + worker})
	url := node.Service(t, "console", n.Kafka, settings...)
	api := consoleapi.Console{T: t, URL: url}
	api.Expect(`admin POST /topics {"name":"orders"}`, "200", "")
	api.Expect(`admin POST /users {"name":"ann","password":"secret"}`, "200", "")
	sasl := kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism())
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), sasl)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	rules := kadm.NewACLs().Allow("User:ann").AllowHosts("*").Topics("orders", "connect-configs/").Groups("connect-").
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead, kadm.OpWrite)
	_, err = kadm.NewClient(client).CreateACLs(t.Context(), rules)
	if err != nil {
		t.Fatal(err)
	}
	api.Await("ann GET /connect/connectors", "200")
	b := open(t, url)
	b.signInAs("ann")
	b.see("orders")
	b.visit("connectors")
	b.press("Create connector")
	b.press("Edit as JSON")
	b.fill("Name", "copy")
	b.fill("Configuration", `{"connector.class":"file-sink","topics":"orders","file":"`+dir+`/out"}`)
	b.press("Create")
	b.see("Without the Alter permission")
	b.screenshot("connector-without-alter")
	b.until("the choice", `([...document.querySelectorAll('dialog label.check input')].at(-1).click(), true)`)
	b.press("Create")
	b.dialogClosed()
	api.Await("ann GET /connect/connectors/copy/status", `"connector":{"state":"RUNNING"`)
}
