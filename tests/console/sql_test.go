package console

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/node"
)

func (b *tab) runSQL(text string) {
	b.t.Helper()
	b.enterSQL(text, 0)
	b.press("Run")
}

// TestSQL uses the editor and the graph, and checks that SQL obeys masks and the read-only setting.
func TestSQL(t *testing.T) {
	n := node.Start(t, node.Options{Flags: []string{"--set", "group.initial.rebalance.delay.ms=0"}})
	settings := []string{"ksql.streams.default.dsl.store=in_memory", "moldau.sql.bad.records=skip"}
	server := "moldau.console.sql.url=" + node.Service(t, "sql", n.Kafka, settings...)
	b := open(t, node.Service(t, "console", n.Kafka, append(quickConsole(), server)...))
	b.visit("sql")
	b.fill("Where new queries start", "earliest")
	b.runSQL(`CREATE STREAM clicks (page STRING KEY, n BIGINT) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON', PARTITIONS=1);
CREATE TABLE totals AS SELECT page, SUM(n) AS total FROM clicks GROUP BY page;
CREATE STREAM large AS SELECT * FROM clicks WHERE n > 100;
SELECT page, SUM(n) AS total FROM clicks GROUP BY page EMIT CHANGES;`)
	b.see("Live")
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Kafka), kgo.DefaultProduceTopic("clicks"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), kgo.KeyStringRecord("home", `{"n":1234567890123456788}`), kgo.KeyStringRecord("home", "not JSON"),
		kgo.KeyStringRecord("home", `{"n":1}`), kgo.KeyStringRecord(trap, `{"n":2}`)).FirstErr(); err != nil {
		t.Fatal(err)
	}
	b.see("1234567890123456789")
	b.see("2 rows, ")
	b.screenshot("sql")
	b.press("Stop")
	b.see("Stopped.")
	b.runSQL("SELECT\n  pag FROM totals;")
	b.press("Line 2, column 3")
	b.until("the cursor at the cause",
		`editorView.state.selection.main.from === 9 && editorView.state.selection.main.empty`)
	b.fill("Filter topics", "lick")
	b.seeTexts(".sql-topics li", "clicks")
	b.press("clicks")
	b.press("Run")
	b.see("ROWKEY")
	b.press("Graph")
	b.see("1 error")
	b.see("Recent errors")
	b.screenshot("sql-graph")
	b.visit("activity")
	b.see("ran CREATE TABLE TOTALS")

	b.base = node.Service(t, "console", n.Kafka, append(quickConsole(), server, "moldau.console.read-only=true", "moldau.console.masks=clicks:value.n")...)
	for text, want := range map[string]string{"DROP STREAM large;": "this console is read-only", "SELECT n + 0 FROM clicks;": "masks the topic clicks", "SHOW TABLES;": "VALUE_FORMAT"} {
		b.visit("sql")
		b.runSQL(text)
		b.see(want)
	}
	b.checkNoErrors()
}
