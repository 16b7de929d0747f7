package pgtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/testkit/wait"
)

func withOrders(t *testing.T) *pair {
	p := newPair(t)
	p.load(strings.Split(`o id INT, region VARCHAR, amount DECIMAL(5,2), qty INT, gift BOOLEAN, ts TIMESTAMP
1|e|600|2000000000|true|2024-01-31T10:00:00Z
2|\N|600|2000000000|\N|2024-02-29T23:59:59.5
3|W|-2.5|7|false|\N
4|W|\N|\N|\N|2024-03-01`, "\n"))
	return p
}

// The streaming operators follow the standard rules too.
func TestStreamingExpressions(t *testing.T) {
	p := withOrders(t)
	for _, items := range []string{
		"region NOT IN ('e'), id IN (1, qty), NOT gift, gift OR qty > 7, gift AND qty > 7, qty NOT BETWEEN 0 AND id, region NOT LIKE 'e%', region ILIKE 'w'",
		"CASE WHEN gift THEN 1 ELSE 0 END, qty - 1, round(amount / 7, 2), round(amount), CAST(amount AS INT), region || 'x', lower(region), substring(region, 0, 2)",
		"ts + INTERVAL '1 month', extract(month FROM ts), date_trunc('day', ts), ts - TIMESTAMP '2024-01-01' > INTERVAL '40 days', CAST(ts AS VARCHAR)::text, ts < now()",
	} {
		query := "SELECT id, " + items + " FROM o"
		ours, err := p.run(p.ours, query+" EMIT CHANGES LIMIT 4")
		must(t, err)
		theirs, err := p.run(p.theirs, query)
		must(t, err)
		ours.columns = theirs.columns
		if text := difference(ours, theirs, rigor{scales: true}); text != "" {
			t.Errorf("%s\n%s", query, text)
		}
	}
	for _, item := range []string{"qty + qty", "1 / (id - 1)", "SUM(qty) OVER ()"} {
		if _, err := p.run(p.ours, "SELECT "+item+" FROM o EMIT CHANGES LIMIT 4"); err == nil {
			t.Errorf("%s has a result", item)
		}
	}
}

// The newest row must appear although no later record advances the watermark.
func TestPushQueryWithOverReturnsAllRows(t *testing.T) {
	p := withOrders(t)
	_, err := p.run(p.ours, "SET moldau.sql.partition.idle.ms = 500")
	must(t, err)
	r, err := p.run(p.ours, "SELECT ROW_NUMBER() OVER (PARTITION BY id * 0) FROM o EMIT CHANGES LIMIT 4")
	must(t, err)
	if got := fmt.Sprint(r.rows); got != "[[1] [2] [3] [4]]" {
		t.Errorf("the rows are %s", got)
	}
}

// await repeats a query until its sorted rows are the expected ones.
func (p *pair) await(query, want string) {
	p.t.Helper()
	wait.For(p.t, time.Minute, func() error {
		r, err := p.run(p.ours, query+" ORDER BY 1")
		return wait.Expect(fmt.Sprint(r.rows) == want, "got %v, %v, want %s", r.rows, err, want)
	})
}

func TestPersistentQueryKeepsItsRules(t *testing.T) {
	p := withOrders(t)
	const definition = "TABLE t AS SELECT id % 2 AS k, SUM(qty) AS total, SUM(amount) FILTER (WHERE id > 3) AS late, ROUND(AVG(amount), 1) AS mean%s FROM o GROUP BY 1"
	_, err := p.run(p.ours, "CREATE "+strings.Replace(definition, "%s", "", 1))
	must(t, err)
	p.await("SELECT * FROM t", "[[0 2000000000 ∅ 600.0] [1 2000000007 ∅ 298.8]]")

	replace := "CREATE OR REPLACE " + strings.Replace(definition, "%s", ", LOWER('A') AS a", 1) + ";"
	text, ok := p.post("/ksql", map[string]any{"ksql": replace, "streamsProperties": map[string]string{"moldau.sql.rules": "ksqldb"}})
	if ok || !strings.Contains(text, "can change moldau.sql.rules only for a stream") {
		t.Errorf("a replacement with other rules: %s", text)
	}
	if text, ok := p.post("/ksql", map[string]any{"ksql": replace}); !ok {
		t.Fatal(text)
	}
	p.await("SELECT k, total, a FROM t", "[[0 2000000000 ∅] [1 2000000007 ∅]]") // as in the topic
	wait.For(t, time.Minute, func() error {                                     // the replaced query may still process the first rows
		_, err := p.run(p.ours, "INSERT INTO o (id, qty) VALUES (6, 0); INSERT INTO o (id, qty) VALUES (7, 0)")
		must(t, err)
		r, err := p.run(p.ours, "SELECT k, total, a FROM t ORDER BY 1")
		return wait.Expect(fmt.Sprint(r.rows) == "[[0 2000000000 a] [1 2000000007 a]]", "got %v, %v", r.rows, err)
	})
}

func TestRulesOfTheRESTAPI(t *testing.T) {
	p := withOrders(t)
	for _, c := range []struct{ rules, query, want string }{
		{"ksqldb", "SELECT COUNT(*) FROM o WHERE region NOT IN ('e')", "[3]"},
		{"standard", "SELECT COUNT(*) FROM o WHERE region NOT IN ('e')", "[2]"},
		{"ksqldb", "SELECT SUM(amount) FROM o WHERE id < 3", "numeric overflow"},
		{"ksqldb", "SELECT SUM(qty) FROM o", "numeric overflow"},
		{"standard", "SELECT SUM(amount), SUM(qty) FROM o", "[1197.50,4000000007]"},
		{"ksqldb", "SELECT qty + qty, CAST(qty * 2.0 AS INT) FROM o WHERE id = 1", "[null,null]"},
		{"", "SELECT LOWER(region) AS r, COUNT(*) FROM o WHERE id IN (SELECT id + 2 FROM o) GROUP BY r", `["w",2]`},
		{"", "SELECT COUNT(*) FROM o WHERE region NOT IN ('e')", "[2]"},
		{"", "SELECT SUM(amount), SUM(qty) FROM o", "[1197.50,4000000007]"},
		{"", "SELECT STRUCT(a := id) FROM o WHERE id = 1", `[{"A":1}]`},
		{"ksqldb", `SELECT LAG("ID") OVER (ORDER BY ts DESC) FROM o ORDER BY id LIMIT 1`, "[2]"},
		{"ksqldb", "SELECT LOWER(region) FROM o EMIT CHANGES", "needs the standard rules"},
	} {
		got, _ := p.post("/query-stream", map[string]any{"sql": c.query + ";", "properties": map[string]string{"moldau.sql.rules": c.rules}})
		if !strings.Contains(got, c.want) {
			t.Errorf("%s with the rules %q: got %s, want %s", c.query, c.rules, got, c.want)
		}
	}
}

func TestInferredTypesKeepValues(t *testing.T) {
	p := withOrders(t)
	_, err := p.run(p.ours, "CREATE STREAM declared (n INT) WITH (KAFKA_TOPIC='raw', VALUE_FORMAT='JSON', PARTITIONS=1)")
	must(t, err)
	values := []string{`{"n": 1.5}`, `{"n": 4294967297, "mixed": 1}`} // the first is not in the sample
	for range 97 {
		values = append(values, `{}`)
	}
	values = append(values, `{"big": 9007199254740993, "mixed": ["a", 1.50]}`, `{"big": 0.5}`)
	for _, v := range values {
		must(t, p.producer.ProduceSync(t.Context(), &kgo.Record{Topic: "raw", Value: []byte(v)}).FirstErr())
	}
	_, err = p.run(p.ours, "SELECT n FROM raw")
	if err == nil || !strings.Contains(err.Error(), "the inferred type BIGINT cannot hold the value") {
		t.Errorf("a value that its type would change gives the error %v", err)
	}
	_, err = p.run(p.ours, "SET moldau.sql.bad.records = skip")
	must(t, err)
	p.await("SELECT n FROM raw WHERE n IS NOT NULL", "[[4294967297]]")
	p.await("SELECT big, mixed FROM raw WHERE big > 0", `[[0.5 ∅] [9007199254740993.0 ["a", 1.50]]]`)
	p.await("SELECT count(*), count(n) FROM declared", "[[99 0]]")
}
