package sql_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	plainOrders = "CREATE TABLE orders (id INT PRIMARY KEY, shop STRING, qty INT) " +
		"WITH (KAFKA_TOPIC='orders', FORMAT='JSON');"
	declaredOrders = "CREATE TABLE orders (id INT PRIMARY KEY, shop STRING, qty INT) " +
		"WITH (KAFKA_TOPIC='orders', ENVELOPE='DEBEZIUM');"
	missedRows = "deleted rows could remain"
)

func compacted(deleteRetention time.Duration) map[string]string {
	retention := fmt.Sprint(deleteRetention.Milliseconds())
	return map[string]string{"cleanup.policy": "compact", "delete.retention.ms": retention}
}

// transact writes a row of a table without ENVELOPE to partition 0, and then a marker.
func (f *feed) transact(id, qty int, end kgo.TransactionEndTry) {
	t := f.c.t
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(f.c.brokers...), kgo.TransactionalID("feed"))
	must(t, err)
	defer client.Close()
	must(t, client.BeginTransaction())
	r := &kgo.Record{Topic: f.topic, Key: fmt.Append(nil, id), Timestamp: f.at}
	if qty > 0 {
		r.Value = fmt.Appendf(nil, `{"shop":"a","qty":%d}`, qty)
	}
	must(t, client.ProduceSync(t.Context(), r).FirstErr())
	must(t, client.EndTransaction(t.Context(), end))
}

func TestColumnWhoseEarlierNameWasCompacted(t *testing.T) {
	const added = "CREATE TABLE orders (id INT PRIMARY KEY, shop STRING) " +
		"WITH (KAFKA_TOPIC='orders', ENVELOPE='DEBEZIUM'); ALTER TABLE orders ADD COLUMN qty INT;"
	cases := []struct {
		name, script, columns string
		lag                   string // only an unseen column needs compaction as evidence
	}{
		{"declared", declaredOrders, shopAndQty, "3600000"},
		{"added", added, shopAndQty, "3600000"},
		{"declared before its first event", declaredOrders, "shop:string", "0"},
		{"added before its first event", added, "shop:string", "0"},
	}
	for _, test := range cases {
		t.Run(test.name, func(t *testing.T) {
			c := newCluster(t)
			s := c.start()
			configs := compacted(time.Hour)
			configs["min.compaction.lag.ms"] = test.lag
			f := c.feed("orders", 1, test.columns, configs)
			f.at = f.at.Add(-time.Minute)
			f.put(0, 1, `"shop":"a","qty":1`)
			s.run(test.script)
			f.columns = shopAndQty
			f.put(0, 1, `"shop":"a","qty":1`)
			f.columns, f.at = "shop:string amount:int32", f.at.Add(time.Second)
			f.put(0, 1, `"shop":"a","amount":1`)
			f.put(0, 2, `"shop":"a","amount":2`)
			c.fake.Compact()
			s.run(shopTotals)
			id := fmt.Sprint("CTAS_TOTALS_", strings.Count(test.script, ";"))
			alias := s.printed(id, `renamed to AMOUNT, run: (.*?;)`)
			contains(t, s.rows("SELECT qty FROM orders;"), alias)
			s.run(alias)
			s.awaitRows(allTotals, `["a",3]`)
		})
	}
}

func TestColumnThatNoEventHadStaysNull(t *testing.T) {
	for _, lag := range []string{"0", "3600000"} {
		t.Run(lag, func(t *testing.T) {
			c := newCluster(t)
			s := c.start()
			configs := compacted(time.Hour)
			configs["min.compaction.lag.ms"] = lag
			f := c.feed("orders", 1, "shop:string unread:int32", configs)
			f.put(0, 1, `"shop":"a"`)
			s.run(declaredOrders)
			if lag != "0" { // compaction cannot have removed an event since the statement
				f.columns += " other:int32"
			}
			f.at = f.at.Add(time.Millisecond)
			f.put(0, 2, `"shop":"a"`)
			s.awaitRows("SELECT id, qty FROM orders;", "[1,null] [2,null]")
		})
	}
}

func TestTableWithoutEnvelopeThatMissedDeletionsStops(t *testing.T) {
	for _, after := range []string{"a record", "only a marker"} {
		t.Run(after, func(t *testing.T) {
			c := newCluster(t)
			s := c.start()
			f := c.feed("orders", 1, "", compacted(0))
			f.at = f.at.Add(-time.Minute)
			f.putRow(0, 0, 2) // it keeps the start of the log
			f.putRow(0, 1, 1)
			s.run(plainOrders + shopTotals)
			s.awaitRows(allTotals, `["a",3]`)
			must(t, s.Stop())
			f.transact(1, 0, kgo.TryCommit)
			if after == "a record" {
				f.putRow(0, 2, 0)
			}
			c.fake.Compact()
			s = c.start()
			s.awaitResponse("EXPLAIN "+totalsID+";", missedRows)
			s.awaitResponse("EXPLAIN "+totalsID+";", "more than 0 ms to catch up, raise delete.retention.ms")
			must(t, s.Stop())
			retention := []kadm.AlterConfig{{Name: "delete.retention.ms", Value: new("3600000")}}
			_, err := kadm.NewClient(c.Client).AlterTopicConfigs(t.Context(), retention, "orders")
			must(t, err)
			s = c.start()
			s.awaitResponse("EXPLAIN "+totalsID+";", "more than 3600000 ms to catch up")
			s.awaitRows(s.applyReplacement(totalsID, "To compute the results from the current rows"), `["a",2]`)
		})
	}
}

func TestAbortedTransactionIsNoMissedDeletion(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	f := c.feed("orders", 1, "", compacted(0))
	f.at = f.at.Add(-time.Minute)
	f.putRow(0, 1, 1)
	s.run(plainOrders + shopTotals)
	s.awaitRows(allTotals, `["a",1]`)
	must(t, s.Stop())
	f.transact(1, 0, kgo.TryAbort)
	f.putRow(0, 2, 2)
	c.start().awaitRows(allTotals, `["a",3]`)
}

// The widened key has moved the tombstone of a row to another partition.
func TestExpiredDeletionOfKeyInOtherPartition(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	f := c.feed("orders", 2, shopAndQty, compacted(30*time.Second))
	f.at = f.at.Add(-time.Hour)
	f.put(0, 1, `"shop":"a","qty":1`)
	f.key, f.at = "id:int64", f.at.Add(time.Second)
	f.put(1, 2, `"shop":"a","qty":2`)
	f.remove(1, 1)
	f.put(1, 3, `"shop":"a","qty":4`)
	c.fake.Compact()
	s.run(capturedOrders + shopTotals)
	s.run(s.printed(totalsID, `First run: (.*?;)`))
	f.at = time.Now().Add(time.Second)
	f.put(1, 2, `"shop":"a","qty":2`)
	f.put(1, 3, `"shop":"a","qty":4`)
	s.awaitRows(s.applyReplacement(totalsID, "To read only that snapshot and the later events"), `["a",6]`)
}
