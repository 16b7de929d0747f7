package console

import (
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// openRecord expands the first search result.
func (b *tab) openRecord() {
	b.t.Helper()
	b.until("open a record", `!!document.querySelector('.record tr.open') || (document.querySelector('.record tbody tr').click(), false)`)
	b.see("Copy as JSON")
}

// saveSearch saves the current search, which has one result, then reopens and deletes it.
func (b *tab) saveSearch() {
	b.t.Helper()
	b.press("Save or export")
	b.press("Save search")
	b.fill("Name", "my <i>search</i>")
	b.press("Save")
	b.dialogClosed()
	b.fill("Filter", "")
	b.press("Search")
	b.see("500 found")
	b.press("Save or export")
	b.press("my <i>search</i>")
	b.see("1 found")
	b.press("Save or export")
	b.press("×")
	b.until("the search to go", `!document.body.textContent.includes('my <i>')`)
}

// manageBrokers runs a preferred leader election, then changes and resets a property of broker 1.
func (b *tab) manageBrokers() {
	b.t.Helper()
	b.visit("nodes")
	b.press("Elect preferred leaders")
	b.see("All partitions already have their preferred leader.")
	b.visit("nodes", "1", "settings")
	change := `(document.querySelector('[data-key="set-max.connections.per.ip"]').click(), true)`
	b.until("change it", change)
	b.fill("Value", "4711")
	b.press("Save")
	b.see("overridden")
	b.until("change it again", change)
	b.press("Reset to default")
	b.until("the default", `!document.querySelector('[data-key="set-max.connections.per.ip"]').closest('tr').textContent.includes('4711')`)
}

// manageAccess creates a user and an ACL, checks the user's access, and deletes both.
func (b *tab) manageAccess() {
	b.t.Helper()
	checkAccess := func(operation, want string) {
		b.t.Helper()
		b.press("Check access")
		b.fill("Principal", "petr")
		b.fill("Operation", operation)
		b.fill("Resource name", "orders.eu")
		b.press("Check")
		b.until("the decision "+want, `document.querySelector('dialog[open] .tag').textContent === '`+want+`'`)
		b.press("Close")
	}
	b.visit("access")
	b.press("Create user")
	b.fill("Username", "petr")
	b.fill("Password", "a long secret")
	b.press("Create")
	b.see("SCRAM-SHA-256")
	b.press("Create ACL")
	b.fill("Resource name", "orders")
	b.fill("Pattern type", "prefixed")
	b.press("Create")
	b.see("orders (prefixed)")
	b.screenshot("acls")
	checkAccess("read", "allowed")
	checkAccess("write", "denied")
	b.press("Delete")
	b.press("Delete ACL")
	b.see("No ACL names this principal.")
	b.press("Delete user")
	b.fill("Type", "petr")
	b.press("Delete user")
	b.offers("[aria-label=Users] td:first-child", "ANONYMOUS", "jana") // a super user, and one with a quota
}

// browseTransactions reads a compacted topic with a committed, an aborted and an open transaction.
func (b *tab) browseTransactions(l *ledger) {
	b.t.Helper()
	const topic = "balances"
	l.compact(topic)
	keep := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "max.compaction.lag.ms"}, {Name: "min.compaction.lag.ms", Value: new("86400000")}}
	altered, err := l.admin.AlterTopicConfigs(l.Context(), keep, topic) // the cleaner would remove the aborted record
	l.must(err)
	l.must(altered[0].Err)
	client := l.client(kgo.TransactionalID("bank"), kgo.TransactionTimeout(15*time.Minute))
	begin := func(key, value string) {
		l.must(client.BeginTransaction())
		l.must(client.ProduceSync(l.Context(), &kgo.Record{Topic: topic, Key: []byte(key), Value: []byte(value)}).FirstErr())
	}
	begin("jana", `{"state":"booked"}`)
	l.must(client.EndTransaction(l.Context(), kgo.TryCommit))
	begin("petr", `{"state":"withdrawn"}`)
	l.must(client.EndTransaction(l.Context(), kgo.TryAbort))
	begin("eva", `{"state":"undecided"}`)
	l.awaitAPI("/topics/"+topic, `"records":106`)

	b.visit("topics", topic)
	b.see("up to 106 messages")
	b.see("4 found")
	b.see("An open transaction holds back")
	b.until("only committed messages", `/booked/.test(document.body.innerText) && !/withdrawn|undecided/.test(document.body.innerText)`)
	b.screenshot("committed")
	b.press("Show them")
	b.see("6 found")
	b.until("the marks", `[...document.querySelectorAll('tr.uncommitted .tag:is(.warn, .bad)')].map((e) => e.textContent).join() === 'open,aborted'`)
	b.screenshot("uncommitted")
	l.must(client.EndTransaction(l.Context(), kgo.TryCommit))
}
