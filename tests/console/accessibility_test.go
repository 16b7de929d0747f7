package console

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// firstPageMax is the maximum number of bytes that a browser may load for the first page.
const firstPageMax = 200_000

// install installs npm packages in a temporary directory and returns its node_modules.
func install(t *testing.T, packages ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	cmd := exec.Command(peer.Program(t, "npm"), append([]string{"install", "--prefix", dir, "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline"}, packages...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("npm: %v\n%s", err, out)
	}
	return filepath.Join(dir, "node_modules")
}

// TestAccessibility checks that axe-core finds no serious violation on any page, that the first
// page is small, and that a record can be opened with the keyboard alone.
func TestAccessibility(t *testing.T) {
	peer.Heavy(t)
	axe, err := os.ReadFile(filepath.Join(install(t, "axe-core@4.14.2"), "axe-core", "axe.min.js"))
	if err != nil {
		t.Fatal(err)
	}
	n := node.Start(t, node.Options{Flags: []string{"--set", profiled}})
	fillCluster(t, n.Kafka)
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.sql.url=", "moldau.console.refresh.ms=200"))
	b.visit("overview")
	b.see("Unknown: Topic _schemas")
	loaded, err := chromedp.Run(b.ctx, chromedp.Evaluate[int](`performance.getEntries().reduce((n, e) => n + (e.transferSize || 0), 0)`))
	if err != nil || loaded == 0 || loaded > firstPageMax {
		t.Errorf("the first page takes %d bytes, want %d at most (%v)", loaded, firstPageMax, err)
	}
	for page, shows := range map[string]string{
		"overview": "Health unknown", "topics": "payments", "topics > orders": "found", "topics > orders > partitions": "In-sync replicas", "topics > orders > groups": "billing", "topics > orders > producers": "Producer ID", "topics > orders > settings": "retention.ms",
		"queues": "No queues", "backups": "disabled", "nodes > 1 > partitions": "payments", "topics > orders > acls": "disabled",
		"nodes > 1": "Disk sync time", "services": "Console", "requests": "Busiest topics", "profiles": "Click a frame",
		"flow": "billing", "topics > orders > flow": "Read by",
		"groups": "billing", "groups > billing <b>worker</b>": "Committed", "schemas": "Not configured", "nodes": "Metadata quorum", "access": "Quotas", "activity": "Activity",
	} {
		b.visit(strings.Split(page, " > ")...)
		b.see(shows)
		b.do(chromedp.Evaluate[chromedp.Void](string(axe) + "; void 0"))
		b.do(chromedp.Evaluate[chromedp.Void](`window.faults = undefined; axe.run(document, { resultTypes: ['violations'] }).then((r) => (window.faults = r.violations.filter((v) => v.impact === 'serious' || v.impact === 'critical').map((v) => v.id + ': ' + v.nodes[0].html).join('\n'))); void 0`))
		b.until("axe-core", "window.faults !== undefined")
		if faults, err := chromedp.Run(b.ctx, chromedp.Evaluate[string]("window.faults")); err != nil || faults != "" {
			t.Errorf("%s: %v %s", page, err, faults)
		}
	}

	b.visit("overview")
	b.do(chromedp.KeyEvent("/"))
	b.until("the search box", `document.activeElement.matches('.find') && (document.activeElement.value = '', true)`) // unlike a real keyboard, the synthetic event also types the slash
	b.do(chromedp.KeyEvent("orders"))
	b.see("orders topic")
	b.do(chromedp.KeyEvent("\r"))
	b.see("100 found")
	b.do(chromedp.Evaluate[chromedp.Void]("document.activeElement.blur(); void 0"), chromedp.KeyEvent(kb.ArrowDown), chromedp.KeyEvent("\r"))
	b.see("Copy as JSON")
	b.checkNoErrors()
}
