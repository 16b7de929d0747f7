package console

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// Findings are grouped by check and link to the manual, which has a search and shows markup as text.
func TestManualPage(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{})
	if out, err := exec.Command(node.Binary(t), strings.Fields("config alter broker -c moldau.retention.paused=true -b "+n.Kafka)...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b := open(t, node.Service(t, "console", n.Kafka, "schema.registry.url=", "connect.url=", "moldau.console.sql.url="))
	b.visit("overview")
	b.see("Warning. 1 issue needs attention.")
	b.until("a group of findings", `(import('/findings.js').then(({ findings }) => {
		const issue = (n) => ({ level: 'bad', text: 'Task ' + n + ' has failed.', page: '', check: 'task-failed', remedy: 'Restart it.', command: 'restart ' + n, manual: 'docs/how-to/run-connect.md' });
		const groups = findings({ cluster: 'c' }, [1, 2, 3, 4, 5].map(issue));
		window.grouped = groups.length === 1 && groups[0].textContent.split('Restart it.').length === 2 && groups[0].textContent.includes('restart 5');
		if (!document.querySelector('details')) document.querySelector('.finding').after(...groups);
	}), window.grouped)`)
	b.screenshot("grouped")
	b.press("Read the manual")
	b.until("the finding's page", `location.pathname.endsWith('/manual/restore-a-cluster') && !!document.querySelector('article pre')`)

	b.fill("Search the manual", "purge topic")
	b.see("in Configure retention and log compaction")
	b.screenshot("manual-search")
	b.press("Purge a topic")
	b.until("the section", `scrollY > 0 && document.querySelector('#section-purge-a-topic').getBoundingClientRect().top < 100`)
	b.screenshot("manual")
	b.press("All pages")
	b.until("a link to the reference", `(document.querySelector('article a[href$="/reference/clients"]').click(), true)`)
	b.until("a reference page", `location.pathname.endsWith('/manual/reference/clients') && !!document.querySelector('article table')`)

	b.until("markup as text", `(import('/markdown.js').then(({ markdown }) => {
		const box = document.createElement('div');
		box.append(...markdown('a <img src=x> [b](javascript:c)\n\n<script>d</script>', () => undefined).flat(9).filter(Boolean));
		window.plain = !box.querySelector('img, script, a') && box.textContent.includes('<img src=x>');
	}), window.plain)`)
	b.checkNoErrors()
}
