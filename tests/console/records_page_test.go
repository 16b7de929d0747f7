package console

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestRecordsPage uses the Messages tab behind a proxy, on topics with transactions, compaction and
// binary keys.
func TestRecordsPage(t *testing.T) {
	peer.Heavy(t)
	n := node.Start(t, node.Options{Flags: []string{"--set", quickCleaner}})
	l := newLedger(t, n.Kafka, behindProxy(t, proxyStyle{strips: true}, n.Kafka, quickConsole()...))
	l.create("payments", "customers")
	l.compact("balances")
	l.begin("shop", "payments", `{"name":"M\u00fcller","total":12}`, `{"name":"Novak","total":7}`)(kgo.TryCommit)
	l.begin("shop", "payments", `{"name":"Withdrawn","total":99}`)(kgo.TryAbort)
	l.begin("shop", "payments", `{"name":"Undecided","total":5}`)
	for i := range 3 {
		l.must(l.plain.ProduceSync(t.Context(), &kgo.Record{
			Topic: "customers", Key: binary.BigEndian.AppendUint64(nil, uint64(4711+i)), Value: fmt.Appendf(nil, "\x12\x3e\x45\x67\xe8\x9b\x12\xd3\xa4\x56\x42\x66\x14\x17\x40%c", i),
			Headers: []kgo.RecordHeader{{Key: "attempt", Value: []byte{0, 0, 0, 3}}},
		}).FirstErr())
	}
	b := open(t, l.console)
	b.visit("topics")
	b.see("up to 101")
	b.see("customers")
	b.screenshot("upper-bounds")
	b.visit("topics", "balances")
	b.see("up to 101 messages")
	b.see("3 found")

	b.visit("topics", "payments")
	b.see("2 found")
	b.see("An open transaction holds back newer messages (up to 1).")
	b.screenshot("committed")
	b.press("Show them")
	b.until("the marks", `[...document.querySelectorAll('tr.uncommitted .tag:is(.warn, .bad)')].map((e) => e.textContent).join() === 'open,aborted'`)
	b.openRecord()
	b.screenshot("uncommitted")
	b.press("Permalink")
	b.see("1 found")
	b.see("Undecided")
	b.visit("topics", "payments")
	b.fill("Filter", "müller")
	b.press("Search")
	b.see("1 found")

	b.visit("topics", "customers")
	b.see("123e4567-e89b-12d3-a456-426614174002")
	b.openRecord()
	b.see("3 int32")
	b.screenshot("binary")
	b.fill("Filter", "key = 4712")
	b.fill("Key as", "hex")
	b.see("0000000000001268")
	b.see("1 found")
	b.checkNoErrors()
}
