package sql_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A query that fails on the same record after each restart never has the state RUNNING in between.
func TestBlockedQueryStaysInError(t *testing.T) {
	c := newCluster(t)
	s := c.start("ksql.query.retry.backoff.initial.ms=10", "ksql.query.retry.backoff.max.ms=10")
	s.run(`SET 'ksql.timestamp.throw.on.invalid'='true';
		CREATE STREAM events (ms BIGINT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', PARTITIONS=1, TIMESTAMP='ms'); CREATE STREAM copy AS SELECT * FROM events;`)
	c.write("events", "", `{"ms":-5}`)
	s.awaitResponse("SHOW QUERIES EXTENDED;", `"state":"ERROR"`)
	await(t, "five failures", func() (string, bool) {
		got := s.run("SHOW QUERIES EXTENDED;", `"state":"ERROR"`, "before 1970")
		return got, t.Failed() || strings.Count(got, `"type":"SYSTEM"`) >= 5
	})
}

func TestResultThatIsTooLargeForItsTopic(t *testing.T) {
	c := newCluster(t)
	s := c.start(skipsBadRecords, "ksql.logging.processing.stream.auto.create=true")
	s.run(clicks + `CREATE STREAM padded AS SELECT page, RPAD('', n, 'x') AS text FROM clicks;
		CREATE STREAM kept WITH (DEAD_LETTER_TOPIC='rejected') AS SELECT page, RPAD('', n, 'x') AS text FROM clicks;
		CREATE TABLE latest AS SELECT page, RPAD('', LATEST_BY_OFFSET(n), 'x') AS text FROM clicks GROUP BY page;`)
	c.write("clicks", "a", `{"n":2000000}`)
	s.awaitRows("SELECT COUNT(DISTINCT logger) FROM ksql_processing_log WHERE message->productionError->errorMessage LIKE '%max.message.bytes%';", "[3]")
	c.write("clicks", "a", `{"n":2}`)
	for _, name := range []string{"padded", "kept", "latest"} {
		s.awaitRows("SELECT * FROM "+name+";", `["a","xx"]`)
	}
	s.awaitRows("SELECT n FROM rejected;", "[2000000]")
}

// A skipped update would be retracted later, and the count of the group would be too low.
func TestAggregateOverATableSkipsNoUpdate(t *testing.T) {
	const counts = " AS SELECT team, COUNT(*) AS n, RPAD('', MAX(size), 'x') AS text FROM users GROUP BY team;"
	c := newCluster(t)
	s := c.start("ksql.query.retry.backoff.initial.ms=50", "ksql.query.retry.backoff.max.ms=50")
	s.run("CREATE TABLE users (name STRING PRIMARY KEY, team STRING, size INT) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON', PARTITIONS=1); CREATE TABLE exact" + counts)
	s.run(inexact + "CREATE TABLE skipping" + counts)
	c.write("users", "ann", `{"team":"a","size":1100000}`)
	s.awaitResponse("EXPLAIN CTAS_EXACT_1;", `"type":"SYSTEM"`)
	c.write("users", "bob", `{"team":"a","size":1}`)
	s.awaitRows("SELECT n FROM skipping;", "[1]")
	_, err := kadm.NewClient(c.Client).AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("2000000")}}, "EXACT")
	must(t, err)
	c.write("users", "ann", `{"team":"b","size":1}`)
	s.awaitRows("SELECT team, n FROM exact;", `["a",1] ["b",1]`)
}

func TestUndeclaredTopicWithoutDescribe(t *testing.T) {
	c := newCluster(t)
	s := c.start()
	c.fake.ControlKey(int16(kmsg.Metadata), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		req := r.(*kmsg.MetadataRequest)
		if len(req.Topics) != 1 || req.Topics[0].Topic == nil || *req.Topics[0].Topic != "secret" {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: req.Topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		return resp, nil, true
	})
	for _, query := range []string{"SELECT * FROM secret;", "SELECT * FROM secret EMIT CHANGES;"} {
		for path, field := range map[string]string{"/query": "ksql", "/query-stream": "sql"} {
			if status, text := s.post(path, "application/json", object{field: query}); status != http.StatusForbidden {
				t.Errorf("%s to %s: status %d: %s", query, path, status, text)
			}
		}
	}
}
