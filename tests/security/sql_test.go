package security

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// The caller's ACLs decide what a SQL statement may read and write, although the service's own user
// may read and write all topics.
func TestSQLStatements(t *testing.T) {
	t.Parallel()
	s := &stack{t: t, dir: t.TempDir()}
	s.start("", nil)
	body := func(text string) string {
		b, _ := json.Marshal(map[string]any{"ksql": text, "streamsProperties": map[string]string{"auto.offset.reset": "earliest"}})
		return string(b)
	}
	send := func(user, text string) (int, string) {
		path := "/ksql"
		if strings.HasPrefix(text, "SELECT") || strings.HasPrefix(text, "PRINT") {
			path = "/query"
		}
		return s.call(user, "POST", s.urls["sql"]+path, body(text))
	}
	s.eventually("PUT", s.urls["registry"]+"/config", `{"compatibility":"BACKWARD"}`, "") // waits for the election
	s.eventually("POST", s.urls["sql"]+"/ksql", body(`CREATE STREAM payroll (who STRING KEY, pay INT) WITH (KAFKA_TOPIC='payroll', VALUE_FORMAT='AVRO', PARTITIONS=1);
		CREATE TABLE sums WITH (KAFKA_TOPIC='sums') AS SELECT who, SUM(pay) AS total FROM payroll GROUP BY who; INSERT INTO payroll VALUES ('ann', 4711);
		CREATE STREAM open (n INT) WITH (KAFKA_TOPIC='open', VALUE_FORMAT='JSON', PARTITIONS=1); INSERT INTO open VALUES (42);`), "")
	s.eventually("POST", s.urls["sql"]+"/query", body("SELECT * FROM sums WHERE who = 'ann';"), "4711")
	s.eventually("POST", s.urls["sql"]+"/ksql", body("SHOW CONNECTORS;"), "connector_list")

	s.moldau("acl", "add", "--allow", "bob", "--operation", "read", "--topic", "open")
	for _, text := range []string{
		"SELECT * FROM sums WHERE who = 'ann';", "SELECT * FROM payroll;", "SELECT * FROM payroll EMIT CHANGES;", "SELECT * FROM `payroll`;", "PRINT payroll;",
		"SELECT * FROM open o JOIN sums ON CAST(o.n AS STRING) = sums.who EMIT CHANGES;", "DESCRIBE sums;", "ASSERT TOPIC payroll;",
		"CREATE STREAM again (pay INT) WITH (KAFKA_TOPIC='payroll', VALUE_FORMAT='JSON');", "CREATE STREAM copy AS SELECT * FROM open;",
		"INSERT INTO open VALUES (1);", "DROP STREAM open;", "ALTER STREAM open ADD COLUMN m INT;", "DROP TABLE sums DELETE TOPIC;", "TERMINATE ALL;", "PAUSE CTAS_SUMS_1;",
		"CREATE TYPE t AS INT;", "CREATE FUNCTION f(x INT) RETURNS INT LANGUAGE WASM AS 'AA==';", "SHOW CONNECTORS;", "CREATE SINK CONNECTOR c WITH ('topics'='payroll');",
	} {
		if status, response := send("bob", text); status != http.StatusForbidden || !strings.Contains(response, "40301") {
			t.Errorf("%s: got %d %s", text, status, response)
		}
	}

	for _, text := range []string{"SELECT totl FROM sums;", "DESCRIBE sum;", "SELECT * FROM summs EMIT CHANGES;", "EXPLAIN SELECT totl FROM sums;", "INSERT INTO sums (totl) VALUES (1);"} {
		if status, response := send("bob", text); status == http.StatusOK || strings.Contains(response, "TOTAL") || strings.Contains(response, "mean SUMS") {
			t.Errorf("%s reveals a name: %d %s", text, status, response)
		}
	}

	s.moldau("acl", "add", "--allow", "bob", "--operation", "create,write,read", "--topic", "bobs")
	s.moldau("acl", "add", "--allow", "bob", "--operation", "write", "--topic", "sql-type:T")
	for _, text := range []string{
		"CREATE STREAM own WITH (KAFKA_TOPIC='bobs') AS SELECT * FROM open;", "CREATE TYPE t AS INT;",
		"CREATE STREAM typed (n INT) WITH (KAFKA_TOPIC='open', VALUE_FORMAT='AVRO');", // registers no schema
		"CREATE STREAM view (n INT) WITH (KAFKA_TOPIC='open', VALUE_FORMAT='JSON'); DROP STREAM view;",
	} {
		if status, response := send("bob", text); status != http.StatusOK {
			t.Errorf("%s: got %d %s", text, status, response)
		}
	}
	if _, response := send("bob", "SELECT * FROM own EMIT CHANGES LIMIT 1;"); !strings.Contains(response, "[42]") {
		t.Errorf("bob's own stream returns %s", response)
	}
	if status, response := send("bob", "INSERT INTO own SELECT pay AS n FROM payroll PARTITION BY NULL;"); status != http.StatusForbidden {
		t.Errorf("copying a topic without Read: got %d %s", status, response)
	}

	// The service's user may not create the dead-letter topic. That topic must not receive the records of another source.
	s.moldau("acl", "add", "--allow", "bob", "--operation", "create,write,read", "--topic", "bobs-", "--prefixed")
	if status, response := send("bob", `CREATE STREAM texts (n INT) WITH (KAFKA_TOPIC='open', VALUE_FORMAT='DELIMITED', DEAD_LETTER_TOPIC='bobs-rejected');
		CREATE STREAM checked WITH (KAFKA_TOPIC='bobs-checked') AS SELECT * FROM texts;`); status != http.StatusOK {
		t.Errorf("got %d %s", status, response)
	}
	s.eventually("POST", s.urls["sql"]+"/query", body("SELECT * FROM `bobs-rejected`;"), "42]")
	if status, response := send("root", "CREATE STREAM merged AS SELECT n FROM texts UNION ALL SELECT pay FROM payroll;"); status != http.StatusBadRequest || !strings.Contains(response, "DEAD_LETTER_TOPIC") {
		t.Errorf("a query with the dead-letter topic of one source: got %d %s", status, response)
	}
	wait.True(t, waitTimeout, "the audit log has the denied statement", func() bool {
		return strings.Contains(s.auditLog(), `"User:bob","host":"127.0.0.1","request":"sql POST /ksql","resource":"SQL","name":"drop table SUMS","allowed":false`)
	})
}
