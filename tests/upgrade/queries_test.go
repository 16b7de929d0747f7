package upgrade

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// queriesKind is a SQL server with joins, and with aggregates over tables. Each start plans them again, so a changed
// plan would misread their state.
var queriesKind = kind{
	suffix: "-queries",
	start: func(t *testing.T, at place) *system {
		s := startNode(t, at.binary, at.dir, nil)
		if at.release.level >= v04.level { // the watermarks then pass a silent partition soon
			s.startSQL("moldau.sql.partition.idle.ms=1000")
		} else {
			s.startSQL()
		}
		return s
	},
	parts: []part{{since: v03, write: (*system).writeQueries, advance: (*system).advanceQueries}},
}

var sourceTopics = []string{"customers", "accounts", "orders", "json_orders", "views", "buys"}

const sources = `SET 'auto.offset.reset' = 'earliest';
CREATE TABLE customers (id STRING PRIMARY KEY, region STRING) WITH (KAFKA_TOPIC = 'customers', VALUE_FORMAT = 'JSON');
CREATE TABLE accounts (id STRING PRIMARY KEY, balance INT) WITH (KAFKA_TOPIC = 'accounts', VALUE_FORMAT = 'JSON');
CREATE TABLE orders (id STRING PRIMARY KEY, customer STRING, amount INT)
  WITH (KAFKA_TOPIC = 'orders', VALUE_FORMAT = 'JSON');
CREATE TABLE json_orders (id STRING PRIMARY KEY, customer STRING, amount INT)
  WITH (KAFKA_TOPIC = 'json_orders', FORMAT = 'JSON');
CREATE STREAM views (customer STRING KEY, n INT, referrer STRING) WITH (KAFKA_TOPIC = 'views', VALUE_FORMAT = 'JSON');
CREATE STREAM buys (customer STRING KEY, n INT) WITH (KAFKA_TOPIC = 'buys', VALUE_FORMAT = 'JSON');
`

// shape is the way in which the records of a topic form a query's result.
type shape int

const (
	stream shape = iota
	// table has the last record of each key, unless that is a tombstone.
	table
	// finalWindows is a table with one record for each key and window.
	finalWindows
)

// windowStartBytes is the length of the suffix of a windowed key.
const windowStartBytes = 8

type storedQuery struct {
	topic     string
	shape     shape
	want      func(model) []string
	statement string
}

const joinWindow = "WITHIN 90 MINUTES GRACE PERIOD 10 MINUTES"

var storedQueries = []storedQuery{
	{"stream_table", stream, model.viewsWithRegions,
		"SELECT v.customer, n, region FROM views v LEFT JOIN customers c ON v.customer = c.id"},
	{"repartitioned_stream_table", stream, model.viewsWithReferrers,
		"SELECT v.referrer, n, region FROM views v JOIN customers c ON v.referrer = c.id"},
	{"table_table", table, model.customersWithAccounts,
		"SELECT c.id, region, balance FROM customers c JOIN accounts a ON c.id = a.id"},
	{"full_table_table", table, model.customersOrAccounts,
		"SELECT ROWKEY, region, balance FROM customers c FULL JOIN accounts a ON c.id = a.id"},
	{"foreign_key", table, model.ordersWithRegions,
		"SELECT o.id, amount, region FROM orders o JOIN customers c ON o.customer = c.id"},
	{"left_foreign_key", table, model.allOrdersWithRegions,
		"SELECT o.id, amount, region FROM orders o LEFT JOIN customers c ON o.customer = c.id"},
	{"stream_stream", stream, model.viewsWithBuys,
		"SELECT v.customer, v.n, b.n FROM views v JOIN buys b " + joinWindow + " ON v.customer = b.customer"},
	{"left_stream_stream", stream, model.allViewsWithBuys,
		"SELECT v.customer, v.n, b.n FROM views v LEFT JOIN buys b " + joinWindow + " ON v.customer = b.customer"},
	{"totals", table, model.orderTotals,
		"SELECT customer, COUNT(*), SUM(amount) FROM orders GROUP BY customer HAVING COUNT(*) > 0"},
	{"json_key_totals", table, model.orderTotals,
		"SELECT customer, COUNT(*), SUM(amount) FROM json_orders GROUP BY customer HAVING COUNT(*) > 0"},
	{"filtered_doubles", table, model.largeOrderHalves,
		"SELECT customer, SUM(amount * 0.5E0) FROM orders WHERE amount >= 400 GROUP BY customer HAVING COUNT(*) > 0"},
	{"collections", table, model.orderValues,
		`SELECT customer, MIN(amount), MAX(amount), COUNT(DISTINCT amount),
		ARRAY_JOIN(ARRAY_SORT(COLLECT_LIST(amount)), '/') FROM orders GROUP BY customer HAVING COUNT(*) > 0`},
	{"join_totals", table, model.regionTotals,
		`SELECT region, COUNT(*), SUM(amount) FROM orders o JOIN customers c ON o.customer = c.id
		GROUP BY region HAVING COUNT(*) > 0`},
	{"ranking", table, model.largestOrders,
		`SELECT customer, amount FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY customer ORDER BY amount DESC) AS n
		FROM orders) WHERE n <= 1`},
	{"hopping", finalWindows, model.referrals,
		`SELECT referrer, WINDOWSTART AS start_ms, COUNT(*), SUM(n) FROM views
		WINDOW HOPPING (SIZE 2 HOURS, ADVANCE BY 1 HOUR, GRACE PERIOD 10 MINUTES) GROUP BY referrer EMIT FINAL`},
}

// stepsPerRound counts two steps whose results a round checks, and one whose input it leaves to the next start.
const stepsPerRound = 3

func (s *system) writeQueries() {
	s.run("", "topic create -p 2 "+strings.Join(sourceTopics, " "))
	script := sources
	for _, q := range storedQueries {
		result := "TABLE"
		if q.shape == stream {
			result = "STREAM"
		}
		const create = "CREATE %s %s WITH (KAFKA_TOPIC = '%[2]s', KEY_FORMAT = 'KAFKA', VALUE_FORMAT = 'DELIMITED') AS "
		script += fmt.Sprintf(create, result, q.topic) + q.statement + ";\n"
	}
	s.query(script)

	results := s.readResults()
	s.feed(0)
	results.await(0)
	admin := kadm.NewClient(s.client())
	firstStep, err := admin.ListEndOffsets(s.ctx, sourceTopics...)
	must(s.t, err)
	s.feed(1)
	results.await(1)
	// Without the first step, a query cannot compute its state from the sources again.
	deleted, err := admin.DeleteRecords(s.ctx, firstStep.Offsets())
	must(s.t, err)
	must(s.t, deleted.Error())
	s.feed(2)
}

func (s *system) advanceQueries(round int) {
	first := round * stepsPerRound
	results := s.readResults()
	results.await(first - 1)
	for step := first; step < first+stepsPerRound-1; step++ {
		s.feed(step)
		results.await(step)
	}
	s.feed(first + stepsPerRound - 1)
}

// tableValues returns the record values of each source table by topic and key.
func (m model) tableValues() map[string]map[string]string {
	values := map[string]map[string]string{"customers": {}, "accounts": {}, "orders": {}, "json_orders": {}}
	for id, region := range m.regions {
		values["customers"][id] = fmt.Sprintf(`{"region":%q}`, region)
	}
	for id, balance := range m.balances {
		values["accounts"][id] = fmt.Sprintf(`{"balance":%d}`, balance)
	}
	for id, o := range m.orders {
		values["orders"][id] = fmt.Sprintf(`{"customer":%q,"amount":%d}`, o.customer, o.amount)
		values["json_orders"][`"`+id+`"`] = values["orders"][id]
	}
	return values
}

// feed produces the changes of the tables in a step, and then the rows of the streams.
func (s *system) feed(step int) {
	client := s.client()
	var records []*kgo.Record
	at := hour(step).Add(30 * time.Minute)
	add := func(topic, key string, value []byte) {
		at = at.Add(time.Millisecond)
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(key), Value: value, Timestamp: at})
	}
	now := modelAt(step)
	var earlier map[string]map[string]string
	if step > 0 {
		earlier = modelAt(step - 1).tableValues()
	}
	for topic, values := range now.tableValues() {
		for key, value := range values {
			if earlier[topic][key] != value {
				add(topic, key, []byte(value))
			}
		}
		for key := range earlier[topic] {
			if values[key] == "" {
				add(topic, key, nil)
			}
		}
	}
	must(s.t, client.ProduceSync(s.ctx, records...).FirstErr())

	records = nil
	for topic, events := range map[string][]event{"views": now.views, "buys": now.buys} {
		for _, e := range events {
			if e.step == step {
				add(topic, e.customer, fmt.Appendf(nil, `{"n":%d,"referrer":%q}`, e.n, e.referrer))
			}
		}
	}
	must(s.t, client.ProduceSync(s.ctx, records...).FirstErr())
}

// results follows the topics of the stored queries from their start.
type results struct {
	*system
	consumer *kgo.Client
	records  map[string][]*kgo.Record // by topic
}

func (s *system) readResults() *results {
	var topics []string
	for _, q := range storedQueries {
		topics = append(topics, q.topic)
	}
	consumer := s.client(kgo.ConsumeTopics(topics...), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	return &results{s, consumer, map[string][]*kgo.Record{}}
}

// await reads until each query has exactly the results of a step.
func (r *results) await(step int) {
	r.t.Helper()
	m := modelAt(step)
	for r.differences(m) != "" {
		fetches := r.consumer.PollFetches(r.ctx)
		err := fetches.Err()
		if err != nil {
			r.t.Fatalf("step %d: %v\n%s", step, err, r.differences(m))
		}
		for record := range fetches.RecordsAll() {
			r.records[record.Topic] = append(r.records[record.Topic], record)
		}
	}
}

func (r *results) differences(m model) (text string) {
	for _, q := range storedQueries {
		got := q.shape.rows(r.records[q.topic])
		want := q.want(m)
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			text += fmt.Sprintf("%s:\n got %q\nwant %q\n", q.topic, got, want)
		}
	}
	return text
}

func (s shape) rows(records []*kgo.Record) (rows []string) {
	newest := map[string]string{}
	for _, r := range records {
		key := string(r.Key)
		switch {
		case s == stream:
			rows = append(rows, row(key, string(r.Value)))
		case s == finalWindows:
			rows = append(rows, row(key[:len(key)-windowStartBytes], string(r.Value)))
		case r.Value == nil:
			delete(newest, key)
		default:
			newest[key] = row(key, string(r.Value))
		}
	}
	return slices.AppendSeq(rows, maps.Values(newest))
}
