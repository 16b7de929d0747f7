package console

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// TestSecuredConsole runs a copied command, creates a user without a password, and shows the balance to that user.
func TestSecuredConsole(t *testing.T) {
	peer.Heavy(t)
	home := t.TempDir()
	password := filepath.Join(home, "password")
	err := os.WriteFile(password, []byte("secret\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	n := node.Start(t, node.Options{Flags: append(node.SetFlags(
		"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", "super.users=User:admin;User:ANONYMOUS",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
	), "--first-user", "admin", "--first-user-password-file", password)})
	shell := func(line string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-c", `moldau() { "$BINARY" "$@"; }; `+line)
		cmd.Env = []string{"BINARY=" + node.Binary(t), "MOLDAU_CONTEXTS_FILE=" + filepath.Join(home, "contexts")}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	shell("moldau context add secured --user admin --password-file " + password + " -b " + n.Kafka)
	shell("moldau context use secured")
	shell("moldau topic create payroll && moldau config alter broker --config moldau.retention.paused=true")
	api := consoleapi.Console{T: t, URL: node.Service(t, "console", n.Kafka, append(quickConsole(),
		"moldau.console.sql.url=", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
		"authentication.method=BASIC", `sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule `+
			`required username="admin" password="secret";`)...)}
	b := open(t, api.URL)
	b.signInAs("admin")
	b.see("Retention is paused")
	b.until("copy it", `(navigator.clipboard.writeText = async (text) => (window.copied = text),
		[...document.querySelectorAll('.command')].find((e) => e.textContent.includes('retention.paused'))
			.querySelector('button').click(), !!window.copied)`)
	shell(evaluate[string](b, "copied"))
	b.until("the repair", `!document.body.innerText.includes('Retention is paused')`)

	b.visit("access")
	b.until("the super user", `[...document.querySelectorAll('tr')]
		.some((e) => /^admin.*super user/.test(e.textContent))`)
	b.press("Create user")
	b.fill("Username", "*")
	b.press("Create")
	b.see("all users")
	b.fill("Username", "operator")
	b.press("Create")
	b.see("Copy the password now.")
	generated := evaluate[string](b, `document.querySelector('dialog[open] .command').textContent`)
	shell("moldau acl add --allow operator --operation describe --cluster")
	b.visit("balance")
	b.see("The cluster is balanced")

	b.press("Sign out")
	b.fill("Username", "operator")
	b.fill("Password", generated)
	b.press("Sign in")
	b.see("Signed in as operator")
	b.visit("balance")
	b.see("Your ACLs hide some topics.")
	b.until("no verdict", `!document.body.innerText.includes('The cluster is balanced')`)
	b.checkNoErrors()
}
