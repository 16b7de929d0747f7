package console

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestSchemasAndConnectors tests the Schema Registry and Connectors pages.
func TestSchemasAndConnectors(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	registry, worker := node.Service(t, "registry", n.Kafka), node.Service(t, "connect", n.Kafka)
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url="+registry, "connect.url="+worker, "moldau.console.refresh.ms=200"))

	record := func(more string) string {
		return `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}` + more + `]}`
	}
	b.visit("schemas")
	b.press("Create schema")
	b.fill("Subject", "orders-value")
	b.fill("Schema", record(""))
	b.press("Register")
	b.see("Version 1")
	b.press("Create new version")
	b.fill("Schema", record(`,{"name":"total","type":"int"}`))
	b.press("Register")
	b.see("has no default value")
	b.fill("Schema", record(`,{"name":"total","type":"int","default":0}`))
	b.press("Register")
	b.see("only in version 2")
	b.see(`+       "name": "total"`)
	b.screenshot("schema")
	b.fill("Compatibility", "FULL")
	b.see("Compatibility level updated.")
	b.press("Delete version 2")
	b.fill("Type", "orders-value")
	b.press("Delete version")
	b.see("Delete version 1")
	b.press("Delete subject")
	b.fill("Type", "orders-value")
	b.press("Delete subject")
	b.see("No schemas yet.")

	lines := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(lines, []byte("a\nb\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.visit("connectors")
	b.press("Create connector")
	b.press("Edit as JSON")
	b.fill("Name", "read-lines")
	b.fill("Configuration", `{"connector.class":"file-source","topic":"lines","tasks.max":"many"}`)
	b.see("Missing required configuration")
	b.see("want a whole number")
	b.press("Create")
	b.see("2 properties are invalid.")
	b.fill("Configuration", `{"connector.class":"file-source","topic":"lines","file":"`+lines+`"}`)
	b.press("Create")
	b.see("position 4")     // the connector has read the file
	b.see("Messages · max") // the chart has two samples
	b.screenshot("connector")
	b.press("Stop")
	b.press("Reset offsets")
	b.fill("Type", "read-lines")
	b.press("Reset offsets")
	b.see("No committed offsets.")
	b.press("Resume")
	b.see("position 4")
	b.press("Restart")
	b.see("Restarting the connector")
	b.press("Pause")
	b.see("paused")
	b.press("Edit configuration")
	b.press("Edit as JSON")
	b.fill("Configuration", `{"connector.class":"file-source","topic":"other-lines","file":"`+lines+`"}`)
	b.press("Save")
	b.see("other-lines")
	b.press("Delete connector")
	b.fill("Type", "read-lines")
	b.press("Delete connector")
	b.see("No connectors yet.")
	b.visit("activity")
	b.see("created connector read-lines")
	b.checkNoErrors()
}
