package console

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// review checks that a page fits on a narrow screen, and takes its screenshots.
func (b *tab) review(name string) {
	b.t.Helper()
	b.do(chromedp.EmulateViewport(360, 900))
	b.until(name+" fits", `document.documentElement.scrollWidth <= 360 && [...document.querySelectorAll('.table')].every((e) => e.scrollWidth <= e.clientWidth)`)
	b.do(chromedp.EmulateViewport(1280, 900))
	b.screenshot(name)
}

// TestFeaturePages uses the pages of queues, groups, topics, brokers and backups.
func TestFeaturePages(t *testing.T) {
	peer.Heavy(t)
	store := filepath.Join(t.TempDir(), "it's<b>")
	l := startFeatures(t, store)
	l.cli("tenant create shop --member <i>alice</i>")
	l.fill("shop.tiered", "-c remote.storage.enable=true")
	b := open(t, l.console)
	b.useQueue(l)
	b.blockKey(l)

	l.joinStreams()
	b.visit("groups", streamsName)
	b.see("to subtopology <u>1</u>")
	b.see("app-changelog")
	b.review("streams")

	b.inspectTopics(l)
	b.visit("nodes", "1")
	b.see("active controller")
	b.press("Partitions")
	b.see("shop.tiered")
	b.review("broker")
	b.visit("nodes", "<b>7</b>")
	b.see("The cluster has no broker with this ID")

	b.useBackups(l, store)

	b.base = node.Service(t, "console", l.brokers, append(quickConsole(), "moldau.console.sql.url=", "moldau.console.read-only=true")...)
	for shows, page := range map[string][]string{"Restore…": {"backups"}, "overridden": {"queues", queueName, "settings"}, "(prefixed)": {"topics", "shop.tiered", "acls"}} {
		b.visit(page...)
		b.see(shows)
		b.until("no changes", `[...document.querySelectorAll('#main button')].every((e) => e.textContent === 'Restore…')`)
	}
	b.checkNoErrors()
}

func (b *tab) useQueue(l *ledger) {
	b.visit("queues")
	b.see("No queues yet.")
	l.cli("topic create dlq.jobs -c errors.deadletterqueue.group.enable=true")
	l.cli("config alter group " + queueName + " -c errors.deadletterqueue.topic.name=dlq.jobs")
	l.holdQueue()
	l.create("idle")
	l.client(kgo.ShareGroup(queueName), kgo.ConsumeTopics("idle"), kgo.ClientID(trap))
	b.see(queueName)
	b.review("queues")
	b.visit("queues", queueName)
	b.see("Lag: 4 messages")
	b.see(trap)
	b.until("the figures", `/In flight2 locked.*Dead letters1 in dlq.jobs/.test(document.body.textContent)`)
	b.review("queue")
	b.press("Configuration")
	b.until("edit the limit", `(document.querySelector('[data-key="set-share.delivery.count.limit"]').click(), true)`)
	b.fill("Value", "<b>many</b>")
	b.press("Save")
	b.until("the broker's error", `[...document.querySelectorAll('dialog .error')].some((e) => e.textContent.includes('<b>many</b>'))`)
	b.fill("Value", "7")
	b.press("Save")
	b.dialogClosed()
	b.until("only the properties of share groups", `!document.body.innerText.includes('streams.session.timeout.ms')`)
	b.review("group-configuration")
	b.press("ACLs")
	b.see("No ACL applies to this group.")
	b.press("Create ACL")
	b.fill("Principal", "petr")
	b.press("Create")
	b.until("the ACL", `document.querySelector('tbody').textContent.includes('group `+queueName+`')`)
	b.press("Status")
	b.until("the new limit", `document.body.textContent.includes('Delivery limit7')`)
	b.press("dlq.jobs")
	b.see("1 found")
}

func (b *tab) inspectTopics(l *ledger) {
	for _, name := range []string{"*", "shop.other"} {
		call(l.T, l.console, "POST", "/access", `{"principal":"eve","resource":"topic","name":"`+name+`","pattern":"literal","operation":"read","permission":"deny"}`)
	}
	b.visit("topics", "shop.tiered", "acls")
	b.press("Topic actions")
	for _, text := range []string{"tenant shop", "in the store", "<i>alice</i>", "(prefixed)", "(wildcard)", "Delete topic"} {
		b.see(text)
	}
	b.until("no ACL of another topic", `!document.body.innerText.includes('shop.other')`)
	b.review("topic-acls")
	l.mirrorTopic("mirrored")
	b.visit("topics", "mirrored")
	b.see("read-only mirror: following")
	b.visit("topics", "_moldau-mirror", "partitions")
	b.press("Topic actions")
	b.see("Change replication factor")
	b.until("no deletion", `!document.body.innerText.includes('Delete')`)
}

func (b *tab) useBackups(l *ledger, store string) {
	b.visit("backups")
	b.press("Back up now")
	b.see("Stored restore point")
	b.press("Close")
	b.visit("backups")
	b.press("Verify")
	b.see("The restore point is intact")
	b.press("Close")
	b.review("backups")

	b.press("Restore…")
	b.fill("Topic", "clicks")
	b.fill("New name", "clicks-before")
	b.fill("Object store", "file://"+l.TempDir())
	b.review("restore")
	commands, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string](`[...document.querySelectorAll('.command')].map((e) => e.textContent)`))
	l.must(err)
	l.cli(strings.TrimPrefix(commands[0], "moldau"))
	flags := strings.TrimPrefix(commands[1], "moldau start --config server.properties")
	flags = "--allow-open" + flags // the test's node has no authorizer
	words, err := exec.Command("sh", "-c", `printf '%s\n' `+strings.TrimSuffix(flags, "--data restored")).Output()
	l.must(err)
	restored := newLedger(l.T, node.Start(l, node.Options{Flags: strings.Split(strings.TrimSpace(string(words)), "\n")}).Kafka, "")
	if got := l.cli("consume clicks-before --exit-at-end") + restored.cli("consume clicks --exit-at-end"); got != strings.Repeat("a\nb\nc\nd\ne\n", 2) {
		l.Errorf("the commands %q restored %q", commands, got)
	}
	b.press("Close")

	objects, err := filepath.Glob(filepath.Join(store, "*", "backup", "*"))
	l.must(err)
	for _, path := range objects {
		if filepath.Base(path) != "points" {
			l.must(os.RemoveAll(path))
		}
	}
	b.press("Verify")
	b.until("the damage", `document.querySelector('dialog[open]').textContent.includes('missing or corrupt')`)
}
