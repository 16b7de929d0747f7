package sql_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/sqltest"
)

func TestLifeOfAQuery(t *testing.T) {
	c := newCluster(t)
	s := c.start(trustsKeys) // no internal topic adds to the processed records
	s.run(clicks+"INSERT INTO clicks VALUES ('old', 100);"+totals, "stream/`CLICKS`/create", `"queryId":"CTAS_TOTALS_1"`, `"commandSequenceNumber":1`)
	s.run("INSERT INTO clicks VALUES ('a', 1); INSERT INTO clicks VALUES ('b', 2); INSERT INTO clicks VALUES ('a', 3);")
	s.awaitRows("SELECT * FROM totals;", `["a",4] ["b",2] ["old",100]`) // a query starts at the first record
	s.awaitRows("SELECT total * 2 FROM totals WHERE page IN ('b', 'none');", `[4]`)
	s.run("SHOW STREAMS; SHOW TABLES; SHOW QUERIES; SHOW TOPICS EXTENDED; DESCRIBE totals EXTENDED; EXPLAIN CTAS_TOTALS_1; EXPLAIN SELECT n FROM clicks EMIT CHANGES;",
		`"name":"CLICKS","topic":"clicks"`, `"state":"RUNNING"`, `"consumerGroupCount":1`, `"type":"KEY"`,
		`"consumerOffset":`, `"processedRecords":4`, `"queryType":"PUSH"`)
	s.rejects("DROP STREAM clicks;", `"reason":"in use"`)

	s.run("PAUSE CTAS_TOTALS_1; SHOW QUERIES;", `"state":"PAUSED"`)
	must(t, s.Stop())
	s = c.start() // replays the command topic and restores the state
	s.run("INSERT INTO clicks VALUES ('a', 10); INSERT INTO clicks VALUES ('c', 1); SHOW QUERIES;", `"state":"PAUSED"`)
	s.awaitRows("SELECT * FROM totals;", `["a",4] ["b",2] ["old",100]`)
	s.run("CREATE OR REPLACE TABLE totals AS SELECT page, SUM(n) AS total FROM clicks WHERE n > 1 GROUP BY page; RESUME ALL;")
	s.awaitRows("SELECT * FROM totals;", `["a",14] ["b",2] ["old",100]`)

	s.run("DROP TABLE totals DELETE TOPIC; DROP TABLE IF EXISTS totals;", `"@type":"warning_entity"`)
	await(t, "no topic of the query", func() (string, bool) {
		topics, err := kadm.NewClient(c.Client).ListTopics(t.Context())
		got := strings.Join(topics.Names(), " ")
		return got, err == nil && got == "_moldau-sql-default__commands clicks"
	})
	status, text := s.post("/ksql/terminate", typeV1, object{})
	if contains(t, s.run("SHOW STREAMS;"), `"streams":[]`); status != http.StatusOK {
		t.Error(text)
	}
}

func TestSessionsAndErrors(t *testing.T) {
	s := newCluster(t).start("ksql.properties.overrides.denylist=commit.interval.ms", "ksql.schema.registry.basic.auth.user.info=user:hunter2")
	s.run("DEFINE topic='clicks'; SET 'ksql.persistence.default.format.value'='JSON'; CREATE TYPE count AS INT; CREATE STREAM clicks (n count) WITH (KAFKA_TOPIC='${topic}', PARTITIONS=1);"+
		"SHOW VARIABLES; SHOW TYPES; DESCRIBE FUNCTION abs; SHOW FUNCTIONS; ASSERT TOPIC clicks WITH (PARTITIONS=1); ASSERT NOT EXISTS TOPIC other;",
		`KAFKA_TOPIC='clicks'`, `{"name":"topic","value":"clicks"}`, `"COUNT":{"type":"INTEGER"`, `"name":"ABS"`, `"@type":"assert_topic"`)
	if text := s.run("SHOW PROPERTIES;", "ksql.service.id"); strings.Contains(text, "hunter2") {
		t.Errorf("a secret is shown: %s", text)
	}
	s.run("SET 'max.poll.records'='5'; SHOW TYPES;", "max.poll.records has no effect")
	for statements, want := range map[string][]string{
		"CREATE TYPE early AS INT;\nSHOW STREMS;":    {`"error_code":40001`, `"line":2`, `"entities":[]`, "STREAMS"},
		"SHOW TYPES; DESCRIBE click;":                {"CLICKS", `"entities":[{"@type":"type_list"`},
		"SELECT * FROM clicks EMIT CHANGES;":         {`"error_code":40002`},
		"ASSERT TOPIC other TIMEOUT 1 MILLISECONDS;": {`"error_code":41700`},
		"SET 'auto.offset.rest'='earliest';":         {"auto.offset.reset"},
		"SET 'auto.offset.reset'='first';":           {"earliest or latest"},
		"SET 'commit.interval.ms'='1';":              {"does not allow"},
		"SET 'sasl.jaas.config'='x';":                {"cannot be set"},
		"SET 'moldau.sql.strict'='true'; CREATE STREAM d AS SELECT * FROM (SELECT * FROM clicks) c;":                     {`"reason":"syntax"`},
		"CREATE STREAM a (n INT) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='AVRO');":                                      {`"error_code":42801`, "ksql.schema.registry.url"},
		"CREATE STREAM s WITH (KAFKA_TOPIC='_moldau-sql-default__commands') AS SELECT * FROM clicks;":                    {"read-only"},
		"CREATE STREAM deep AS SELECT " + strings.Repeat("(", 100_000) + "n" + strings.Repeat(")", 100_000) + " FROM s;": {`"reason":"too large"`},
	} {
		s.rejects(statements, want...)
	}
	if text := s.run("SHOW TYPES;"); strings.Contains(text, "EARLY") {
		t.Errorf("a script with a syntax error was executed: %s", text)
	}
	for path, want := range map[string]string{
		"/": `"serverStatus":"RUNNING"`, "/healthcheck": `"isHealthy":true,`, "/status": "stream/`CLICKS`/create", "/status/stream/CLICKS/create": "SUCCESS",
		"/v1/metadata": `"ksql-cluster":"default_"`, "/clusterStatus": `"hostAlive":true`, "/metrics": "moldau_sql_commands_total 2",
	} {
		_, text := s.get(path)
		contains(t, text, want)
	}
}

func TestSecuritySettingsOfKsqlDB(t *testing.T) {
	def := sql.Service()
	for _, text := range []string{
		"ksql.security.extension.class=a.B", "ksql.authentication.plugin.class=a.B", "ksql.access.validator.enable=off", "ksql.queries.file=q.sql",
		"ksql.internal.ssl.client.authentication=REQUIRED", "ksql.schema.registry.ssl.truststore.location=t.jks", "ksql.streams.producer.sasl.jaas.config=x",
	} {
		name, value, _ := strings.Cut(text, "=")
		if _, _, err := service.Load(&def, []properties.Property{{Name: name, Value: value}}); err == nil {
			t.Errorf("%s is accepted, but not enforced", text)
		}
	}
}

func TestBadRecordsAndFailedQueries(t *testing.T) {
	c := newCluster(t)
	s := c.start("ksql.logging.processing.stream.auto.create=true", "ksql.query.retry.backoff.initial.ms=10", "ksql.query.retry.backoff.max.ms=50")
	s.run("SET 'moldau.sql.bad.records'='skip'; SET 'auto.offset.reset'='latest';" + clicks + totals +
		"CREATE STREAM lost (n INT) WITH (KAFKA_TOPIC='lost', VALUE_FORMAT='JSON', PARTITIONS=1);" +
		"INSERT INTO lost VALUES (6); CREATE STREAM copy AS SELECT * FROM lost;")
	must(t, s.Stop())
	_, err := kadm.NewClient(c.Client).DeleteTopic(t.Context(), "lost")
	must(t, err)
	s = c.start("ksql.logging.processing.stream.auto.create=true", "ksql.query.retry.backoff.initial.ms=10", "ksql.query.retry.backoff.max.ms=50")
	s.awaitResponse("EXPLAIN CSAS_COPY_4;", `"state":"ERROR"`)
	c.write("clicks", "a", "not JSON")
	c.write("clicks", "a", `{"n":5}`)
	s.awaitRows("SELECT * FROM totals;", `["a",5]`)
	s.awaitRows("SELECT logger, message->`TYPE`, message->deserializationError->`topic` FROM ksql_processing_log;", `["processing.CTAS_TOTALS_2",0,"clicks"]`)
	s.run("EXPLAIN CTAS_TOTALS_2; EXPLAIN CSAS_COPY_4;", `"processingErrors":1`, "the topic lost does not exist")
	_, metrics := s.get("/metrics")
	contains(t, metrics, `moldau_sql_query_failed{query="CSAS_COPY_4"} 1`, `moldau_sql_query_failed{query="CTAS_TOTALS_2"} 0`, `moldau_sql_query_processing_errors_total{query="CTAS_TOTALS_2"} 1`)

	_, err = kadm.NewClient(c.Client).CreateTopic(t.Context(), 1, 1, nil, "lost")
	must(t, err)
	s.run("INSERT INTO lost VALUES (7);")
	s.awaitRows("SELECT * FROM copy;", "[7]") // the start offset of the old topic does not apply
	s.run("EXPLAIN CSAS_COPY_4;", `"state":"RUNNING"`)
}

func TestSchemasTopicsAndFunctions(t *testing.T) {
	c := newCluster(t)
	registry := httptest.NewServer(sqltest.Registry(format.NewMemoryRegistry()))
	t.Cleanup(registry.Close)
	s := c.start("ksql.schema.registry.url=" + registry.URL)
	// The module exports a function f that adds 1 to an i32.
	module := "\x00asm\x01\x00\x00\x00\x01\x06\x01\x60\x01\x7f\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01\x07\x0e\x02\x06memory\x02\x00\x01f\x00\x00\x0a\x09\x01\x07\x00\x20\x00\x41\x01\x6a\x0b"
	s.run(clicks + "CREATE STREAM typed (n INT, name STRING) WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='AVRO', PARTITIONS=1); INSERT INTO typed VALUES (1, 'x');" +
		"CREATE STREAM inferred WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='AVRO'); ASSERT SCHEMA SUBJECT 'typed-value';" +
		"CREATE FUNCTION f(x INT) RETURNS INT LANGUAGE WASM AS '" + base64.StdEncoding.EncodeToString([]byte(module)) + "';")
	c.write("clicks", "a", `{"n":5}`)
	other := c.start("ksql.schema.registry.url=" + registry.URL)
	other.awaitRows("SELECT f(n), name FROM inferred;", `[2,"x"]`)
	other.awaitRows("SELECT n FROM `typed`;", `[1]`) // undeclared topics
	other.awaitRows("SELECT n FROM `clicks`;", `[5]`)
	_, text := other.post("/query", typeV1, object{"ksql": "PRINT typed FROM BEGINNING LIMIT 1;"})
	contains(t, text, "Value format: AVRO", `key: <null>, value: {"N":`, "partition: 0\n")
	s.rejects("CREATE FUNCTION f(x INT) RETURNS INT LANGUAGE WASM AS 'AA==';", `"reason":"already exists"`)
	s.run("DROP FUNCTION f; DROP FUNCTION IF EXISTS f;")
	contains(t, s.rows("SELECT f(n) FROM inferred;"), `"reason":"unknown function"`)
}

func TestConnectors(t *testing.T) {
	created := make(chan string, 2)
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		response, ok := map[string]string{
			"POST /connectors": `{"name":"OUT"}`, "GET /connectors/OUT": `{"config":{"connector.class":"file-sink"}}`, "DELETE /connectors/OUT": "",
			"GET /connectors":            `{"OUT":{"info":{"type":"sink","config":{"connector.class":"file-sink"}},"status":{"connector":{"state":"RUNNING"},"tasks":[{"id":0,"state":"FAILED"}]}}}`,
			"GET /connectors/OUT/topics": `{"OUT":{"topics":["clicks"]}}`, "GET /connector-plugins": `[{"class":"file-sink","type":"sink"}]`,
		}[r.Method+" "+r.URL.Path]
		if r.Method == http.MethodPost {
			if created <- string(body); len(created) == 2 {
				w.WriteHeader(http.StatusConflict)
				response = `{"error_code":409,"message":"Connector OUT already exists"}`
			}
		} else if !ok {
			w.WriteHeader(http.StatusNotFound)
			response = `{"error_code":404,"message":"not found"}`
		}
		fmt.Fprint(w, response)
	}))
	t.Cleanup(worker.Close)
	s := newCluster(t).start("ksql.connect.url=" + worker.URL)
	s.run(clicks+"CREATE SINK CONNECTOR out WITH ('connector.class'='file-sink', 'tasks.max'=2); CREATE SINK CONNECTOR IF NOT EXISTS out WITH ('a'='b');"+
		"SHOW CONNECTORS; SHOW SOURCE CONNECTORS; SHOW CONNECTOR PLUGINS; DESCRIBE CONNECTOR out; DROP CONNECTOR out; DROP CONNECTOR IF EXISTS other;",
		"OUT already exists", "WARNING (0/1 tasks RUNNING)", `"connectors":[]`, `"className":"file-sink"`, `"sources":[{"name":"CLICKS"`, "drop_connector", "OTHER does not exist")
	contains(t, <-created, `"tasks.max":"2"`)
	s.rejects("DROP CONNECTOR other;", `"error_code":40001`)
}

// Both inputs of the join pass through repartition topics.
func TestPushQueryJoinsInTimestampOrder(t *testing.T) {
	s := newCluster(t).start("ksql.streams.auto.offset.reset=earliest")
	s.run(`CREATE STREAM visits (who STRING) WITH (KAFKA_TOPIC='visits', VALUE_FORMAT='JSON', PARTITIONS=1);
		CREATE TABLE people (name STRING PRIMARY KEY, age INT) WITH (KAFKA_TOPIC='people', VALUE_FORMAT='JSON', PARTITIONS=1);`)
	for age := range 3 {
		s.run(fmt.Sprintf("INSERT INTO people (ROWTIME, name, age) VALUES (%d, 'ann', %d); INSERT INTO visits (ROWTIME, who) VALUES (%d, 'ann');", 10*age+1, age, 10*age+2))
	}
	const query = "SELECT v.ROWTIME, most FROM visits v LEFT JOIN (SELECT UCASE(name) AS name, SUM(age) AS most FROM people GROUP BY UCASE(name)) p ON UCASE(who) = name EMIT CHANGES LIMIT 3;"
	if got, want := s.rows(query), "[12,1] [2,0] [22,2]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A pull query returns the values that a reader of the table's topic sees.
func TestPullOnProtobufTable(t *testing.T) {
	s := newCluster(t).start()
	s.run(`CREATE TABLE raw (k INT PRIMARY KEY, n INT, s STRING, b BOOLEAN, a ARRAY<INT>, r STRUCT<x DOUBLE>, none STRUCT<x INT>) WITH (KAFKA_TOPIC='raw', FORMAT='JSON', PARTITIONS=1);
		SET 'moldau.sql.rules'='ksqldb';
		CREATE TABLE plain WITH (VALUE_FORMAT='PROTOBUF_NOSR') AS SELECT * FROM raw;
		CREATE TABLE nullable WITH (VALUE_FORMAT='PROTOBUF_NOSR', VALUE_PROTOBUF_NULLABLE_REPRESENTATION='OPTIONAL') AS SELECT * FROM raw;
		INSERT INTO raw (k, r) VALUES (1, STRUCT(x := CAST(NULL AS DOUBLE)));`)
	for name, want := range map[string]string{"plain": `[1,0,"",false,[],{"X":0.0},null]`, "nullable": `[1,null,null,null,[],{"X":null},null]`} {
		s.awaitRows("SELECT k FROM "+name+";", "[1]")
		pulled, read := s.rows("SELECT * FROM "+name+";"), s.rows("SELECT * FROM "+name+" ORDER BY k;")
		if pulled != want || read != want {
			t.Errorf("%s: the store has %s and the topic has %s, want %s", name, pulled, read, want)
		}
	}
}

func TestStrictPullReportsDuplicateColumnsFirst(t *testing.T) {
	s := newCluster(t).start("moldau.sql.strict=true")
	s.run("CREATE TABLE raw (k INT PRIMARY KEY, n INT) WITH (KAFKA_TOPIC='raw', FORMAT='JSON', PARTITIONS=1);")
	contains(t, s.rows("SELECT n, n FROM raw;"), "two columns named N")
	contains(t, s.rows("SELECT n FROM raw;"), "no query keeps the state")
}

func TestWindowsOfAKeyShareAPartition(t *testing.T) {
	s := newCluster(t).start()
	s.run(`CREATE STREAM events (k STRING KEY, ms BIGINT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', PARTITIONS=4, TIMESTAMP='ms');
		CREATE TABLE fixed AS SELECT k, COUNT(*) AS n FROM events WINDOW TUMBLING (SIZE 1 SECOND) GROUP BY k;
		CREATE TABLE sessions AS SELECT k, COUNT(*) AS n FROM events WINDOW SESSION (1 SECOND) GROUP BY k;`)
	for _, ms := range []string{"10000", "20000", "30000", "40000"} {
		s.run("INSERT INTO events VALUES ('a', " + ms + ");")
	}
	want := s.rows("SELECT MIN(ROWPARTITION), MAX(ROWPARTITION) FROM events;")
	for _, name := range []string{"fixed", "sessions"} {
		s.awaitRows("SELECT COUNT(*) FROM "+name+";", "[4]")
		if got := s.rows("SELECT MIN(ROWPARTITION), MAX(ROWPARTITION) FROM " + name + ";"); got != want {
			t.Errorf("%s: the lowest and highest partitions are %s, want %s", name, got, want)
		}
	}
}
