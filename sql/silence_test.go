package sql_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/sql/internal/command"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/sqltest"
)

// answer returns the rows, warnings or error of a query that ends.
func (s server) answer(query string) string {
	s.t.Helper()
	return s.rows("SET 'moldau.sql.warnings.inline'='true';" + query)
}

func (c *cluster) createTopic(name string) {
	c.t.Helper()
	_, err := kadm.NewClient(c.Client).CreateTopic(c.t.Context(), 1, 1, nil, name)
	must(c.t, err)
}

func TestDeletedRecordsStopTheQuery(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	s.run(clicks + totals)
	c.writeTo("clicks", 0, "a", `{"n":1}`)
	s.awaitRows("SELECT total FROM totals;", "[1]")
	must(t, s.Stop())
	for range 5 {
		c.writeTo("clicks", 0, "a", `{"n":1}`)
	}
	c.deleteBefore("clicks", 4)
	s = c.start()
	s.awaitResponse("EXPLAIN CTAS_TOTALS_1;", "the query stopped because the offsets 1 to 3 of clicks-0 were deleted")
	s.run(s.printed("CTAS_TOTALS_1", skippingRemedy))
	s.awaitRows("SELECT total FROM totals;", "[3]")
	text := s.run("EXPLAIN CTAS_TOTALS_1;", "the offsets 1 to 3 of clicks-0 were deleted", `"processingErrors":3,`, `"countedSince":`)
	if strings.Contains(text, `"countedSince":0`) {
		t.Errorf("the counters have no start: %s", text)
	}
}

func TestKeyInTwoPartitionsOfATable(t *testing.T) {
	c := newCluster(t)
	s := c.start(trustsKeys)
	s.run("CREATE TABLE pages (page STRING PRIMARY KEY, size INT) WITH (KAFKA_TOPIC='pages', VALUE_FORMAT='JSON', PARTITIONS=2);")
	for _, page := range strings.Fields("a b c d e f") {
		c.writeTo("pages", 1, page, `{"size":1}`)
	}
	const sum = "SELECT SUM(size) FROM pages;"
	if got := s.answer(sum); got != "[6]" {
		t.Errorf("one partitioner gives %s", got)
	}
	c.writeTo("pages", 0, "a", `{"size":1}`)
	for _, query := range []string{sum, "SELECT * FROM pages;"} {
		contains(t, s.answer(query), "the keys of the topic pages", "moldau.sql.repartition.sources")
	}
	if got := s.answer("SET 'moldau.sql.repartition.sources'='true';" + sum); got != "[6]" {
		t.Errorf("the remedy gives %s", got)
	}
}

func TestEqualKeysWithDifferentBytes(t *testing.T) {
	c := newCluster(t)
	s := c.start(trustsKeys)
	const counts = " AS SELECT a, b, COUNT(*) AS n FROM pairs GROUP BY a, b;"
	s.run("CREATE STREAM pairs (a INT KEY, b INT KEY, v INT) WITH (KAFKA_TOPIC='pairs', FORMAT='JSON', PARTITIONS=4); CREATE TABLE whole" + counts)
	s.run("SET 'moldau.sql.repartition.varying.keys'='false'; CREATE TABLE split" + counts)
	s.run("CREATE OR REPLACE TABLE split" + counts) // it keeps the setting, and so its plan
	for a := range 4 {
		c.write("pairs", fmt.Sprintf(`{"A":%d,"B":1}`, a), "{}")
		c.write("pairs", fmt.Sprintf(`{"A": %d, "B": 1}`, a), "{}")
	}
	s.awaitResponse("EXPLAIN CTAS_SPLIT_2;", "encodes keys differently")
	s.awaitRows("SELECT n FROM whole;", "[2] [2] [2] [2]")
}

func TestEqualKeysWithDifferentSchemaIDs(t *testing.T) {
	c := newCluster(t)
	schemas := format.NewMemoryRegistry()
	registry := httptest.NewServer(sqltest.Registry(schemas))
	t.Cleanup(registry.Close)
	s := c.start("ksql.schema.registry.url=" + registry.URL)
	const counts = " AS SELECT k, COUNT(*) AS n FROM keyed GROUP BY k;"
	s.run("CREATE STREAM keyed (k STRING KEY, v INT) WITH (KAFKA_TOPIC='keyed', KEY_FORMAT='JSON_SR', VALUE_FORMAT='JSON', PARTITIONS=4); CREATE TABLE whole" + counts)
	c.storeQuery(command.Rules04, "TABLE", "split", counts)
	s.run("SHOW QUERIES;", "CTAS_SPLIT_2")
	for _, title := range []string{"old", "new"} {
		id, err := schemas.Register(title, format.Schema{Type: "JSON", Text: `{"type":"string","title":"` + title + `"}`})
		must(t, err)
		for k := range 4 {
			c.write("keyed", fmt.Sprintf(`%s"%d"`, []byte{0, 0, 0, 0, byte(id)}, k), "{}")
		}
	}
	s.awaitResponse("EXPLAIN CTAS_SPLIT_2;", "encodes keys differently")
	s.awaitRows("SELECT n FROM whole;", "[2] [2] [2] [2]")
}

func TestEveryServerFindsMisplacedKeys(t *testing.T) {
	c := newCluster(t)
	servers := []server{c.start(trustsKeys), c.start(trustsKeys)}
	servers[0].run(clicks + totals)
	for _, s := range servers {
		await(t, "one task", func() (string, bool) {
			text := s.run("EXPLAIN CTAS_TOTALS_1;")
			return text, strings.Count(text, `"taskId"`) == 1 && strings.Contains(text, `"role":"active"`)
		})
	}
	for _, page := range strings.Fields("a b c d e f") {
		c.writeTo("clicks", 1, page, `{"n":1}`)
	}
	for _, s := range servers {
		s.awaitRows("SELECT total FROM totals WHERE page IN ('a', 'b', 'c', 'd', 'e', 'f');", "[1] [1] [1] [1] [1] [1]")
	}
}

func TestUndeclaredTopicKeepsValues(t *testing.T) {
	c := newCluster(t)
	schemas := format.NewMemoryRegistry()
	registry := httptest.NewServer(sqltest.Registry(schemas))
	t.Cleanup(registry.Close)
	s := c.start("ksql.schema.registry.url=" + registry.URL)
	id, err := schemas.Register("typed-value", format.Schema{Type: "JSON", Text: `{"type":"object","properties":{"n":{"type":"number"}}}`})
	must(t, err)
	c.createTopic("typed")
	c.write("typed", "", string([]byte{0, 0, 0, 0, byte(id)})+`{"n":9007199254740993}`)
	contains(t, s.answer("SELECT n FROM typed;"), "the inferred type DOUBLE cannot hold the value")
	s.run("CREATE STREAM inferred WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='JSON_SR');")
	s.run("CREATE STREAM declared (n DOUBLE) WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='JSON_SR');")
	contains(t, s.answer("SELECT n FROM inferred;"), "the inferred type DOUBLE cannot hold the value")
	for _, query := range []string{"SELECT n FROM declared;", "SET 'moldau.sql.exact.integers'='false'; SELECT n FROM inferred;"} {
		contains(t, s.answer(query), "007199254740992")
	}
	c.createTopic("raw")
	c.write("raw", "\x00\x80", `{"m":{"de":1,"DE":2}}`)
	c.write("raw", "\x00\x81", `{"m":{"fr":3}}`)
	contains(t, s.answer("SELECT ROWKEY, m FROM raw;"), `["\\x0080",{"de":1,"DE":2}] ["\\x0081",{"fr":3}]`)
}

func TestDoubleThatOverflows(t *testing.T) {
	c := newCluster(t)
	s := c.start(ksqlDBRules)
	s.run("CREATE STREAM large (d DOUBLE) WITH (KAFKA_TOPIC='large', VALUE_FORMAT='JSON', PARTITIONS=1);")
	c.write("large", "", `{"d":1e308}`)
	c.write("large", "", `{"d":1e308}`)
	for _, item := range []string{"d * 10", "POWER(d, 2)", "EXP(d)", "SUM(d)", "AVG(d)"} {
		query := "SELECT " + item + " FROM large;"
		if got := s.answer(query); !strings.Contains(got, "DOUBLE") || strings.Contains(got, "Infinity") || strings.Contains(got, "panic") {
			t.Errorf("%s gives %s", item, got)
		}
		contains(t, s.answer("SET 'moldau.sql.exact.integers'='false';"+query), "Infinity")
	}
	contains(t, s.answer("SELECT d / 0 FROM large;"), "Infinity")
	for _, item := range []string{"# + d", "# > d", "LN(#)", "ARRAY[#, d]", "COALESCE(#, d)", "d IN (#)"} {
		contains(t, s.answer("SELECT "+strings.ReplaceAll(item, "#", "CAST('1e400' AS DECIMAL(401, 0))")+" FROM large;"), "out of range for DOUBLE")
	}
	for item, want := range map[string]string{
		"CAST(CAST('1e400' AS DECIMAL(401, 0)) AS DOUBLE)": "out of range for DOUBLE",
		"STDDEV_SAMPLE(d)":  "the sum of squares does not fit",
		"CORRELATION(d, d)": "the sum of squares does not fit",
		"ROUND(CORRELATION(ROWOFFSET * 1E100, ROWOFFSET * -1E100))": "[-1]",
	} {
		query := "SELECT " + item + " FROM large;"
		contains(t, s.answer(query), want)
		if got := s.answer("SET 'moldau.sql.exact.integers'='false';" + query); strings.Contains(got, want) {
			t.Errorf("%s gives %s by ksqlDB's rules", item, got)
		}
	}
}

// A query that needs a repartition topic only for its keys is still a scalable push query.
func TestScalablePushQueryOnVaryingKeys(t *testing.T) {
	s := newCluster(t).start()
	s.run(`CREATE STREAM readings (v DOUBLE) WITH (KAFKA_TOPIC='readings', VALUE_FORMAT='JSON', PARTITIONS=2);
		CREATE TABLE counts AS SELECT v, COUNT(*) AS n FROM readings GROUP BY v;`)
	id, _ := s.push("SET 'auto.offset.reset'='latest'; SET 'ksql.query.push.v2.enabled'='true'; SELECT * FROM counts EMIT CHANGES;")
	contains(t, id, "SCALABLE")
}

func TestExplainOfAQueryThatEnds(t *testing.T) {
	s := startPostgres(t)
	const query, plan = "EXPLAIN SELECT 1 / 0.0 FROM kinds a, kinds b WHERE a.seen = b.seen", "Hash Join by a.seen = b.seen"
	contains(t, selected(t, s.connect("ann", ""), query), plan)
	contains(t, selected(t, s.connect("ann", ""), "EXPLAIN SELECT * FROM clicks EMIT CHANGES"), "Scan stream CLICKS")
}

func TestExplainOfAQueryThatEndsOverREST(t *testing.T) {
	s := newCluster(t).start()
	s.run(clicks+"EXPLAIN SELECT 1 / 0.0 FROM clicks a, clicks b WHERE a.n = b.n;", "Hash Join by a.n = b.n")
	s.run("EXPLAIN SELECT * FROM clicks;", "Scan stream CLICKS")
	s.run("SET 'moldau.sql.rules'='standard'; EXPLAIN SELECT * FROM clicks;", "Scan clicks")
}

func TestPostgresResultOrError(t *testing.T) {
	conn := startPostgres(t).connect("ann", "")
	for query, want := range map[string]string{
		"SELECT place->>'x' FROM kinds":                        "[[1]]",
		`SELECT substring('\x0102'::bytea, 0, 2)::text`:        `[[\x01]]`,
		"SELECT round(1.5::float8, 2) FROM kinds":              "42883",
		"SELECT seen > '2024-02' FROM kinds":                   "22007",
		"SELECT place->>'X' FROM kinds":                        "22023",
		"SELECT 'A0EE'::uuid = 'a0ee'::uuid":                   "42704",
		"INSERT INTO clicks VALUES ('a0ee'::uuid, 1)":          "[]",
		`SELECT 'e va' ~ '\yva'`:                               "[[true]]",
		`SELECT 'éva' ~ '\yva'`:                                "22023",
		`SELECT regexp_replace('ann', '(a|an)(n*?)', '[\1]')`:  "22023",
		`SELECT 'ann' ~ '(a|an)(n*?)'`:                         "[[true]]",
		`SELECT regexp_replace('<*><b>', '<(?:[*|]).*?>', '')`: "[[<b>]]",
	} {
		if got := selected(t, conn, query); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
	_, err := conn.Exec(t.Context(), "SELECT seen > 'Jam 5 2024' FROM kinds")
	if text := fmt.Sprint(err); !strings.Contains(text, "Jam 5 2024") || strings.Contains(text, "panic") {
		t.Errorf("an invalid timestamp gives %s", text)
	}
}
