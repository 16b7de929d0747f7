package console

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// blockKey makes two records wait for a record that a member holds, and checks the page of the queue.
func (b *tab) blockKey(l *ledger) {
	const key = "confidential"
	l.create("accounts")
	l.cli("config alter group tellers -c share.auto.offset.reset=earliest -c moldau.share.order=key" +
		" -c share.record.lock.duration.ms=60000")
	member := l.client(kgo.ShareGroup("tellers"), kgo.ConsumeTopics("accounts"), kgo.ClientID("teller"))
	for range 3 {
		l.must(member.ProduceSync(l.Context(), &kgo.Record{Topic: "accounts", Key: []byte(key)}).FirstErr())
	}
	l.must(member.PollFetches(l.Context()).Err()) // the next fetch reaches the later records
	b.visit("queues", "tellers")
	b.until("the blocking record", `/Blocked keys.*accounts00In flight1teller2/.test(document.body.textContent)`)
	b.review("blocked-keys")
	// The console reads groups with its own credentials, so it must not pass keys on.
	if got := l.get("/group?name=tellers"); strings.Contains(got, `"key"`) {
		l.Errorf("the group has a record's key: %s", got)
	}
	b.until("open the record", `(document.querySelector('a[href*="from=offset"]').click(), true)`)
	b.see(key)
}
