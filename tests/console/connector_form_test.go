package console

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// gateManifest describes a plugin that the console has never seen. Only the type marks its secret.
const gateManifest = `{"protocol":1,"name":"gate-source","kind":"source","about":"reads the events of a gate","command":["sh","run"],"validate":true,"config":[
{"name":"gate.host","required":true,"doc":"The host name of the gate."},
{"name":"gate.pin","type":"password","required":true,"doc":"The PIN of the service account."},
{"name":"direction","values":["in","out"],"default":"in","doc":%q},
{"name":"batch.size","type":"int","default":"100","min":1,"max":1000,"doc":"The maximum number of events per poll."}]}`

// gateScript accepts only one PIN, and produces no records.
const gateScript = `id=0
while read -r request; do
	id=$((id + 1)) result='{}'
	case $request in
	*'"validate"'*'"gate.pin":"opensesame"'*) ;;
	*'"validate"'*) result='{"problems":[{"key":"gate.pin","message":"The gate rejected the PIN."}]}' ;;
	esac
	echo "{\"id\":$id,\"result\":$result}"
done`

// TestConnectorForm creates and edits a connector in the generated form.
func TestConnectorForm(t *testing.T) {
	peer.Heavy(t)
	plugin := t.TempDir()
	for name, text := range map[string]string{"plugin.json": fmt.Sprintf(gateManifest, trap), "run": gateScript} {
		if err := os.WriteFile(filepath.Join(plugin, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n := node.Start(t, node.Options{})
	worker := node.Service(t, "connect", n.Kafka, "moldau.plugin.path="+plugin)
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url="+worker, "moldau.console.refresh.ms=200"))
	input := func(name string) string {
		return fmt.Sprintf(`document.querySelector('dialog[open] [data-property=%q]')`, name)
	}
	hidden := func() {
		t.Helper()
		b.until("no visible PIN", `![document.body.innerHTML, ...[...document.querySelectorAll('textarea, input:not([type=password])')].map((e) => e.value)].join().includes('opensesame')`)
	}

	b.visit("connectors")
	b.press("Create connector")
	b.press("PostgreSQL source")
	b.until("a password field", input("database.password")+`.type === 'password'`)
	b.see("Properties to complete")

	b.press("Change")
	b.press("Gate source")
	b.see("gate.host")
	b.fill("Name", "gate")
	b.fill("gate.host", "gate-1")
	b.see("Properties to complete: Gate pin")
	b.fill("gate.pin", "wrong-pin")
	b.see("The gate rejected the PIN.")
	b.until("open the group", `(document.querySelector('dialog summary').click(), true)`)
	b.see(trap)
	b.fill("direction", "out")
	b.fill("batch.size", "0")
	b.until("the error at its field", input("batch.size")+`.closest('label').innerText.includes('a number from 1 to 1000')`)
	b.screenshot("connector-form")
	b.press("Create")
	b.see("1 property is invalid.")
	b.fill("batch.size", "")
	b.fill("gate.pin", "opensesame")
	b.fill("Property name", "value.converter.schemas.enable")
	b.press("Add property")
	b.fill("value.converter.schemas.enable", "false")
	b.see("The configuration is valid.")
	hidden()
	b.press("Create")
	b.dialogClosed()
	b.see("(hidden)")
	b.see("value.converter.schemas.enable")
	b.until("only the changed properties", `/direction\s+out/.test(document.body.innerText) && !document.body.innerText.includes('batch.size')`)
	hidden()

	// The plugin accepts these changes only if both editors keep the PIN.
	b.press("Edit configuration")
	b.fill("gate.host", "gate-2")
	b.press("Edit as JSON")
	b.until("the JSON text", `/"gate.host": "gate-2"[^]*"gate.pin": "\(hidden\)"/.test(document.querySelector('dialog textarea').value)`)
	hidden()
	b.press("Edit as form")
	b.fill("direction", "in")
	b.press("Save")
	b.dialogClosed()
	b.see("gate-2")

	b.visit("connectors")
	b.press("Create connector")
	b.press("Edit as JSON")
	b.fill("Configuration", `{"name":"gate","config":{"connector.class":"gate-source","gate.host":"gate-3","gate.pin":"opensesame"}}`)
	b.press("Create")
	b.see("already exists")
	b.checkNoErrors()
}
