package console

import (
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/tests/framework/consoleapi"
)

// TestResultsFollowTheirInputs edits a form after it has shown a result.
func TestResultsFollowTheirInputs(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{Flags: consoleapi.AuthorizerFlags()})
	o := newColleague(t, n.Kafka, "schema.registry.url="+node.Service(t, "registry", n.Kafka))
	b := o.b
	const result = `document.querySelector('dialog .outcome').textContent`

	o.opens(o.does(), "access", "Check access", "Principal", "ANONYMOUS", "Resource name", "orders")(b, "")
	b.click("Check")
	b.until("a result", result+`.startsWith('allowed')`)
	b.fill("Principal", "eve")
	b.until("no result", result+` === ''`)
	b.click("Check")
	b.until("the new result", result+`.startsWith('denied')`)

	first := o.does(`POST /registry/subjects/NAME/versions {"schema":"\"int\""}`)
	o.opens(first, "schemas/NAME", "Create new version", "Schema", `"long"`)(b, "numbers")
	b.click("Check compatibility")
	b.until("a result", `/\bcompatible/i.test(`+result+`)`)
	b.fill("Schema", `"string"`)
	b.until("no result", result+` === ''`)

	// The level has no dialog, and is saved when it is selected.
	b.click("Cancel")
	b.dialogClosed()
	o.does(`PUT /registry/config/NAME {"compatibility":"FULL"}`)("numbers")
	b.fill("Compatibility", "NONE")
	b.see("The level changed to FULL in the meantime.")
	if !o.finds("/registry/config/NAME", "FULL")("numbers") {
		t.Error("the page has overwritten the level")
	}
	b.checkNoErrors()
}
