package connect

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/icebergjvm"
	"github.com/moldau/moldau/internal/testkit/icebergpy"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestQueryTopicAsTable runs the commands and the queries of docs/how-to/query-a-topic-as-an-iceberg-table.md.
func TestQueryTopicAsTable(t *testing.T) {
	peer.Heavy(t)
	python := icebergpy.Find(t)
	s := newTableSite(t, node.Options{})
	root, err := node.Root()
	s.must(err)
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", "query-a-topic-as-an-iceberg-table.md"))
	s.must(err)
	blocks := func(language string) (text string) {
		for _, m := range regexp.MustCompile("(?s)\n```"+language+"\n(.*?)```").FindAllSubmatch(page, -1) {
			text += string(m[1])
		}
		return strings.ReplaceAll(text, "http://127.0.0.1:8083", s.worker.URL)
	}
	s.run(blocks("sh"))
	if got := python.DuckDB(blocks("sql")); got != "[('coffee', 1), ('tea', 2)]" {
		t.Errorf("DuckDB returns %s", got)
	}
	if got := python.Run(blocks("python")); got != "[{'id': 1, 'item': 'tea'}, {'id': 3, 'item': 'tea'}]" {
		t.Errorf("Python prints %s", got)
	}

	s.produce("orders", "key=no schema")
	s.await("moldau table list", `errors.orders +orders +- +1 `)
	got := s.duckDB(python, `SELECT decode(key), decode(value), _kafka.offset, _kafka.headers[1].key
		FROM m.errors.orders WHERE error LIKE '%schema%' AND _kafka.timestamp > '2020-01-01'`)
	if got != "[('key', 'no schema', 3, 'h')]" {
		t.Errorf("the invalid records are %s", got)
	}
	if rows := icebergjvm.Start(t, s.worker.URL+"/iceberg").Run(t, "rows topics.orders"); len(rows) != 3 ||
		!strings.HasPrefix(rows[1], "2|coffee|null|Record(0, 1, 20") {
		t.Errorf("Java returns %q", rows)
	}
}

func (s *tableSite) duckDB(python icebergpy.Python, query string) string {
	const attach = "ATTACH '' AS m (TYPE iceberg, ENDPOINT '%s/iceberg', AUTHORIZATION_TYPE 'none'); %s"
	return python.DuckDB(fmt.Sprintf(attach, s.worker.URL, query))
}

// TestCapturedTableAndViewAsTables compares the tables of a captured PostgreSQL table and of a SQL view with the
// database, after kills, a truncate and changes of the schema and of the key's type.
func TestCapturedTableAndViewAsTables(t *testing.T) {
	peer.Heavy(t)
	python, client, port := icebergpy.Find(t), peer.Program(t, "psql"), fmt.Sprint(sdktest.Postgres(t).Port)
	postgres := func(statements string) []string {
		out := output(t, client, "-XAt", "-d", "host=127.0.0.1 user=postgres port="+port, "-c", statements)
		return strings.Fields(out)
	}
	postgres(`CREATE TABLE orders (id int PRIMARY KEY, region text NOT NULL, cents int NOT NULL);
		ALTER TABLE orders REPLICA IDENTITY FULL;
		INSERT INTO orders SELECT n, 'r' || n % 3, n FROM generate_series(1, 500) n`)
	s := newTableSite(t, node.Options{}, "key.converter=avro", "value.converter=avro")
	s.settings = append(s.settings, "key.converter.schema.registry.url="+s.registry)
	restart := func() {
		s.must(s.worker.Process.Kill())
		s.worker = node.StartService(t, "connect", s.brokers, s.settings...)
	}
	restart()
	s.create("pg.public.orders", "-p 3 -c cleanup.policy=compact")
	s.run(`printf '%s\n' name=pg connector.class=postgres-source topic.prefix=pg database.hostname=127.0.0.1 \
		database.user=postgres database.password=unused database.dbname=postgres \
		database.port=` + port + ` >pg.properties
		moldau connector create pg.properties`)
	s.awaitRows("pg.public.orders", 500)
	sql := node.Service(t, "sql", s.brokers, "ksql.schema.registry.url="+s.registry,
		"ksql.streams.state.dir="+t.TempDir(), "ksql.streams.commit.interval.ms=100")
	s.run(`moldau sql --sql ` + sql + ` -e "
		CREATE TABLE orders WITH (KAFKA_TOPIC = 'pg.public.orders', ENVELOPE = 'DEBEZIUM');
		CREATE MATERIALIZED VIEW totals WITH (KAFKA_TOPIC = 'totals') AS
			SELECT region, COUNT(*) AS n FROM orders GROUP BY region;"
		moldau topic alter totals -c moldau.table.enable=true -c moldau.table.commit.ms=100`)

	expect := func(table, columns, query string) {
		t.Helper()
		want := postgres(query)
		slices.Sort(want)
		wait.For(t, waitTimeout, func() error {
			got := strings.Fields(python.Run(`import sys, pyiceberg.catalog
table = pyiceberg.catalog.load_catalog("m", uri=sys.argv[1]).load_table(sys.argv[2])
for row in table.scan().to_arrow().to_pylist():
    print("|".join(str(row.get(name) or "") for name in sys.argv[3].split()))`,
				s.worker.URL+"/iceberg", table, columns))
			slices.Sort(got)
			return wait.Expect(slices.Equal(got, want), "%s has %d rows, want %d: %.300s\n%s",
				table, len(got), len(want), fmt.Sprint(got), s.run("moldau table list"))
		})
		s.await("moldau table list", fmt.Sprintf(`%s +\S+ +RUNNING +%d `, table, len(want)))
		java := icebergjvm.Start(t, s.worker.URL+"/iceberg").Run(t, "rows "+table)
		if duck := s.duckDB(python, "SELECT count(*) FROM m."+table); duck != fmt.Sprintf("[(%d,)]", len(want)) ||
			len(java) != len(want) {
			t.Errorf("%s: DuckDB counts %s and Java %d rows, want %d", table, duck, len(java), len(want))
		}
	}
	for round := 1; round <= 3; round++ {
		postgres(fmt.Sprintf(`UPDATE orders SET cents = cents + 1; DELETE FROM orders WHERE id %% 7 = %d;
			UPDATE orders SET region = 'q%[1]d' WHERE id %% 4 = %[1]d;
			UPDATE orders SET id = id + 1000 WHERE id %% 10 = %[1]d`, round))
		s.awaitRows("pg.public.orders", len(postgres("SELECT id FROM orders")))
		postgres("UPDATE orders SET cents = cents + 1")
		restart()
	}
	postgres("ALTER TABLE orders ADD note text; UPDATE orders SET note = 'n' || id WHERE id % 5 = 0")
	expect("topics.pg_public_orders", "id region cents note", "TABLE orders")
	s.expectColumns("totals", "key N _key _kafka")
	expect("topics.totals", "key N", "SELECT region, count(*) FROM orders GROUP BY region")
	s.expectColumns("pg_public_orders", "id region cents _kafka note")

	postgres("ALTER TABLE orders ALTER id TYPE bigint; UPDATE orders SET cents = 1 WHERE id % 2 = 0")
	expect("topics.pg_public_orders", "id region cents note", "TABLE orders")
	postgres("TRUNCATE orders; INSERT INTO orders SELECT n, 'new', n FROM generate_series(1, 20) n")
	expect("topics.pg_public_orders", "id region cents note", "TABLE orders")
	s.run("moldau table drop pg_public_orders")
	s.awaitRows("pg.public.orders", 20)
	expect("topics.pg_public_orders", "id region cents note", "TABLE orders")
}

// TestTopicTableSurvivesKills kills the worker while an append table in MinIO receives valid and invalid records and
// new columns. Each offset must then be in exactly one of the two tables.
func TestTopicTableSurvivesKills(t *testing.T) {
	peer.Heavy(t)
	python, minio := icebergpy.Find(t), sdktest.MinIO(t)
	if err := os.Mkdir(filepath.Join(minio.Dir, "lake"), 0o700); err != nil { // creates the bucket
		t.Fatal(err)
	}
	settings := []string{fmt.Sprint("moldau.tables.s3.endpoint=http://127.0.0.1:", minio.Port)}
	for setting := range strings.FieldsSeq("warehouse=s3://lake/w s3.path-style-access=true s3.access-key-id=test " +
		"s3.secret-access-key=secret-word client.region=us-east-1") {
		settings = append(settings, "moldau.tables."+setting)
	}
	s := newTableSite(t, node.Options{}, settings...)
	s.create("events", "-p 3")
	s.register("events-value", idField)
	const kills, partitions = 20, 3
	var valid, invalid int
	produce := func(column int) {
		var records []*kgo.Record
		for i := range 99 {
			value := strings.ReplaceAll(envelope(i), `"id"`, fmt.Sprintf(`"c%d"`, column))
			if i%10 == 0 {
				value, invalid = "no schema", invalid+1
			} else {
				valid++
			}
			record := &kgo.Record{Topic: "events", Partition: int32(i % partitions), Value: []byte(value)}
			records = append(records, record)
		}
		s.must(s.client.ProduceSync(t.Context(), records...).FirstErr())
	}
	for kill := range kills {
		before := s.run("moldau table list | awk '/^topics/ { print $4 }'")
		wait.True(t, waitTimeout, "a commit", func() bool {
			produce(kill)
			return s.run("moldau table list | awk '/^topics/ { print $4 }'") != before
		})
		for range kill {
			produce(kill)
		}
		s.must(s.worker.Process.Kill())
		s.worker = node.StartService(t, "connect", s.brokers, s.settings...)
	}
	s.awaitRows("events", valid, fmt.Sprintf(`errors.events +events +- +%d `, invalid))
	got := python.Run(`import sys, pyiceberg.catalog
keys = {"s3.access-key-id": "test", "s3.secret-access-key": "secret-word"}
catalog = pyiceberg.catalog.load_catalog("m", uri=sys.argv[1], **keys)
names = "topics.events", "errors.events"
tables = [catalog.load_table(name).scan().to_arrow()["_kafka"].to_pylist() for name in names]
print(*map(len, tables), len({(r["partition"], r["offset"]) for rows in tables for r in rows}))`,
		s.worker.URL+"/iceberg")
	if want := fmt.Sprint(valid, invalid, valid+invalid); got != want {
		t.Errorf("the valid, the invalid and the distinct records are %s, want %s", got, want)
	}
	t.Logf("after %d kills, the valid, the invalid and the distinct records are %s", kills, got)
}
