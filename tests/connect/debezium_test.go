package connect

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

const (
	jsonConverter = "org.apache.kafka.connect.json.JsonConverter"
	debeziumTable = `CREATE TYPE mood AS ENUM ('calm', 'busy');
CREATE TABLE orders (id int PRIMARY KEY, shop text DEFAULT 'none', day date, clock time, at timestamp, at3 timestamp(3),
	zoned timestamptz, price numeric(12,2), ratio numeric, small smallint, big bigint, weight float8, paid boolean,
	token uuid, doc jsonb, data bytea, mood mood, note text);
ALTER TABLE orders ALTER COLUMN note SET STORAGE EXTERNAL`
	debeziumRows = `INSERT INTO orders VALUES
(%d, 'a', '2024-02-29', '23:59:59.999999', '2024-02-29 12:00:00.123456', '2024-02-29 12:00:00.123',
	'2024-02-29 12:00:00.000001+05:30', 1234567890.12, 0.000000000000000001, 32767, 9223372036854775807, 0.1, true,
	'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{"a": [1, "ü"]}', '\x00ff', 'busy', repeat('large ', 2000)),
(%d, 'a', '1582-10-04', '00:00', '1969-12-31 23:59:59.999999', '0001-01-01', '1883-11-18 12:00+00', -0.01,
	-12345678901234567890, -1, -1, -1e300, false, NULL, 'null', '', 'calm', ''),
(%d, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`
	debeziumTotals = "SELECT COALESCE(shop, '') AS row_key, COUNT(*) AS n, SUM(price) AS price, MAX(at) AS at, " +
		"MIN(day) AS day, MAX(LENGTH(note)) AS note FROM orders GROUP BY COALESCE(shop, '')"
)

// Debezium's PostgreSQL connector runs on a Kafka Connect worker.
func TestCapturedTableOfDebezium(t *testing.T) {
	jars, plugin := kafkajvm.Connect(t), kafkajvm.Debezium(t)
	postgres := sdktest.Postgres(t)
	broker := node.Start(t, node.Options{Flags: node.SetFlags("group.initial.rebalance.delay.ms=0")})
	url := node.Service(t, "sql", broker.Kafka, "ksql.streams.state.dir="+t.TempDir())
	database := openPostgres(t, fmt.Sprint("127.0.0.1:", postgres.Port), "postgres")
	service := openPostgres(t, node.PostgresAddress(t, url), "moldau")
	run := func(db *sql.DB, statements string) {
		t.Helper()
		_, err := db.ExecContext(t.Context(), statements)
		if err != nil {
			t.Fatalf("%s: %v", statements, err)
		}
	}
	run(database, debeziumTable)
	run(database, fmt.Sprintf(debeziumRows, 1, 2, 3))

	worker := newFixture(t, broker.Kafka, "exactly.once.source.support=disabled",
		"key.converter="+jsonConverter)
	jars.Jars += "/*:" + plugin.Jars
	worker.run(jars.Command("org.apache.kafka.connect.cli.ConnectDistributed", worker.properties))
	config, _ := json.Marshal(map[string]string{ // strings cannot fail
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
		"database.hostname": "127.0.0.1", "database.port": fmt.Sprint(postgres.Port), "database.user": "postgres",
		"database.dbname": "postgres", "topic.prefix": "shop",
		"topic.creation.default.partitions": "1", "topic.creation.default.replication.factor": "1",
		// Without these, the events lack the truncates, and have a column's default instead of NULL.
		"skipped.operations": "none", "value.converter": jsonConverter,
		"value.converter.replace.null.with.default": "false",
	})
	wait.For(t, waitTimeout, func() error {
		status, text := worker.request(http.MethodPut, "/connectors/shop/config", string(config))
		return wait.Expect(status == http.StatusCreated || status == http.StatusOK, "%d: %s", status, text)
	})
	wait.For(t, waitTimeout, func() error {
		_, err := service.ExecContext(t.Context(),
			"CREATE TABLE orders WITH (KAFKA_TOPIC='shop.public.orders', ENVELOPE='DEBEZIUM')")
		return err
	})
	run(service, "CREATE MATERIALIZED VIEW totals AS "+debeziumTotals)

	equal := func(query, oracle string) error {
		want, oracleErr := readRows(t.Context(), database, oracle)
		got, err := readRows(t.Context(), service, query)
		return cmp.Or(oracleErr, err, wait.Expect(reflect.DeepEqual(got, want), "got\n%.40v\nwant\n%.40v", got, want))
	}
	apply := func(change string, compare func() error) {
		t.Helper()
		run(database, change)
		err := wait.Every(waitTimeout, comparisonPause, compare)
		if err != nil {
			t.Fatalf("after %.60s: %v", change, err)
		}
	}
	for _, change := range []string{
		"SELECT 'the snapshot'",
		fmt.Sprintf(debeziumRows, 4, 5, 6),
		"DELETE FROM orders WHERE id = 2",
		"UPDATE orders SET id = 7, shop = 'b' WHERE id = 5",
		"ALTER TABLE orders REPLICA IDENTITY FULL; UPDATE orders SET price = 1 WHERE id = 1", // the note is unchanged
		"UPDATE orders SET id = 8, price = 2 WHERE id = 4",
		"TRUNCATE orders",
		fmt.Sprintf(debeziumRows, 1, 2, 9),
	} {
		apply(change, func() error {
			const all = "SELECT * FROM orders"
			return cmp.Or(equal(all, all), equal("SELECT * FROM totals", debeziumTotals))
		})
	}
	run(database, "ALTER TABLE orders REPLICA IDENTITY DEFAULT")
	// An update stops the queries that read a column, and no others.
	for i, stop := range []struct{ change, column, message string }{
		{"day = 'infinity'", "day", "field day: the value is infinite"},
		{"at = 'infinity'", "at", "field at: the value is infinite"},
		{"at3 = '-infinity'", "at3", "field at3: the value is infinite"},
		{"zoned = 'infinity'", "zoned", "field zoned: the value is not a valid TIMESTAMP"},
		{"paid = false", "note", "REPLICA IDENTITY FULL"},
	} {
		apply(fmt.Sprintf("UPDATE orders SET %s, small = %d WHERE id = 1", stop.change, i), func() error {
			const other = "SELECT id, small FROM orders"
			_, err := readRows(t.Context(), service, "SELECT id, "+stop.column+" FROM orders")
			stopped := err != nil && strings.Contains(err.Error(), stop.message)
			return cmp.Or(wait.Expect(stopped, "the query has returned the error %v", err), equal(other, other))
		})
	}
}

func openPostgres(t *testing.T, address, database string) *sql.DB {
	db, err := sql.Open("pgx", postgresURL(address, database))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() }) // the server stops next
	return db
}
