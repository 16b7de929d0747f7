package connect

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/testkit/icebergjvm"
	"github.com/moldau/moldau/internal/testkit/icebergpy"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// isMeasuring reports whether the tests that take many minutes are enabled.
func isMeasuring() bool { return os.Getenv("ICEBERG_MEASURE") == "1" }

const ordersTable, totalsTable = "topics.pg_public_orders", "topics.totals"

// capturedSite has the tables of a captured PostgreSQL table, and of a SQL view of it.
type capturedSite struct {
	*tableSite
	python icebergpy.Python
	psql   []string
}

func newCapturedSite(t *testing.T) *capturedSite {
	peer.Heavy(t)
	port := fmt.Sprint(sdktest.Postgres(t).Port)
	s := &capturedSite{
		python: icebergpy.Find(t),
		psql:   []string{peer.Program(t, "psql"), "-XAt", "-d", "host=127.0.0.1 user=postgres port=" + port},
	}
	s.tableSite = newTableSite(t, node.Options{}, "key.converter=avro", "value.converter=avro")
	s.postgres(`CREATE TABLE orders (id int PRIMARY KEY, region text NOT NULL, cents int NOT NULL);
		ALTER TABLE orders REPLICA IDENTITY FULL;
		INSERT INTO orders SELECT n, 'r' || n % 3, n FROM generate_series(1, 500) n`)
	s.settings = append(s.settings, "key.converter.schema.registry.url="+s.registry)
	s.restart()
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
	return s
}

func (s *capturedSite) postgres(statements string) []string {
	return strings.Fields(output(s.t, s.psql[0], slices.Concat(s.psql[1:], []string{"-c", statements})...))
}

func (s *capturedSite) restart() {
	s.must(s.worker.Process.Kill())
	s.worker = node.StartService(s.t, "connect", s.brokers, s.settings...)
}

// expect compares the columns of a table with a query of the database, in all three readers.
func (s *capturedSite) expect(table, columns, query string) {
	t := s.t
	t.Helper()
	want := s.postgres(query)
	slices.Sort(want)
	wait.For(t, waitTimeout, func() error {
		got := strings.Fields(s.python.Run(`import sys, pyiceberg.catalog
table = pyiceberg.catalog.load_catalog("m", uri=sys.argv[1]).load_table(sys.argv[2])
for row in table.scan().to_arrow().to_pylist():
    print("|".join(str(row.get(name) or "") for name in sys.argv[3].split()))`,
			s.worker.URL+"/iceberg", table, columns))
		slices.Sort(got)
		return wait.Expect(slices.Equal(got, want), "%s has %d rows, want %d: %.300s\n%s",
			table, len(got), len(want), fmt.Sprint(got), s.run("moldau table list"))
	})
	s.await("moldau table list", fmt.Sprintf(`%s +\S+ +RUNNING +%d `, table, len(want)))
	names := strings.Fields(columns)
	row := "coalesce(" + strings.Join(names, "::text, '') || '|' || coalesce(") + "::text, '')"
	duck := s.duckDB(s.python, "SELECT string_agg(r, ' ' ORDER BY r) FROM (SELECT "+row+" AS r FROM m."+table+")")
	if duck != fmt.Sprintf("[('%s',)]", strings.Join(want, " ")) {
		t.Errorf("%s: DuckDB returns %.300s", table, duck)
	}
	java := icebergjvm.Start(t, s.worker.URL+"/iceberg").Run(t, "rows "+table)
	leading := func(rows []string) (values []string) { // Java prints all columns
		for _, row := range rows {
			values = append(values, strings.Join(strings.Split(row, "|")[:min(len(names), 3)], "|"))
		}
		return slices.Sorted(slices.Values(values))
	}
	if !slices.Equal(leading(java), leading(want)) {
		t.Errorf("%s: Java returns %d rows: %.300s", table, len(java), fmt.Sprint(java))
	}
}

func (s *capturedSite) expectTotals() {
	s.t.Helper()
	s.expect(totalsTable, "key N", "SELECT region, count(*) FROM orders GROUP BY region")
}

// TestCapturedTableAndViewAsTables compares both tables with the database, after kills, a truncate and changes of the
// schema and of the key's type.
func TestCapturedTableAndViewAsTables(t *testing.T) {
	s := newCapturedSite(t)
	for round := 1; round <= 3; round++ {
		s.postgres(fmt.Sprintf(`UPDATE orders SET cents = cents + 1; DELETE FROM orders WHERE id %% 7 = %d;
			UPDATE orders SET region = 'q%[1]d' WHERE id %% 4 = %[1]d;
			UPDATE orders SET id = id + 1000 WHERE id %% 10 = %[1]d`, round))
		s.awaitRows("pg.public.orders", len(s.postgres("SELECT id FROM orders")))
		s.postgres("UPDATE orders SET cents = cents + 1")
		s.restart()
	}
	expectOrders := func() { s.expect(ordersTable, "id region cents note", "TABLE orders") }
	s.postgres("ALTER TABLE orders ADD note text; UPDATE orders SET note = 'n' || id WHERE id % 5 = 0")
	expectOrders()
	s.expectColumns("totals", "key N _key _kafka")
	s.expectTotals()
	s.expectColumns("pg_public_orders", "id region cents _kafka note")

	s.postgres("ALTER TABLE orders ALTER id TYPE bigint; UPDATE orders SET cents = 1 WHERE id % 2 = 0")
	expectOrders()
	s.postgres("TRUNCATE orders; INSERT INTO orders SELECT n, 'new', n FROM generate_series(1, 20) n")
	expectOrders()
	s.run("moldau table drop pg_public_orders")
	s.awaitRows("pg.public.orders", 20)
	expectOrders()

	s.postgres(`ALTER TABLE orders ADD a timestamptz, ADD b timestamp, ADD c date;
		INSERT INTO orders VALUES (21, 'r', 1, NULL, 'infinity', '-infinity', 'infinity')`)
	s.awaitRows("pg.public.orders", 21)
	const query = "SELECT year(a AT TIME ZONE 'UTC'), year(b), c::text FROM m." + ordersTable + " WHERE id = 21"
	got := s.duckDB(s.python, query)
	if got != "[(9999, 1, '9999-12-31')]" {
		t.Errorf("the infinities are %s", got)
	}
}

// commitCounter counts the snapshots of a table that have changed rows.
type commitCounter struct {
	table    string
	sequence int64
	commits  int
}

// update must be called again before the table's snapshots expire.
func (c *commitCounter) update(s *tableSite) error {
	var table struct {
		Metadata struct {
			Snapshots []struct {
				Sequence int64 `json:"sequence-number"`
				Summary  struct{ Operation string }
			}
		}
	}
	var body json.RawMessage
	catalog := jsonapi.Endpoint{Name: "the catalog", URL: s.worker.URL, HTTP: http.DefaultClient}
	path := "/iceberg/v1/namespaces/topics/tables/" + strings.TrimPrefix(c.table, "topics.")
	err := catalog.Call(s.t.Context(), http.MethodGet, path, nil, &body)
	if err == nil {
		err = json.Unmarshal(body, &table)
	}
	for _, snapshot := range table.Metadata.Snapshots {
		if snapshot.Sequence > c.sequence && snapshot.Summary.Operation != "replace" {
			c.commits++
		}
		c.sequence = max(c.sequence, snapshot.Sequence)
	}
	return err
}

// change inserts, updates and deletes rows at a steady pace, until the returned function is called.
func (s *capturedSite) change() (stop func()) {
	s.postgres(`CREATE PROCEDURE change() LANGUAGE plpgsql AS $$ BEGIN PERFORM setseed(0.5); LOOP
		INSERT INTO orders (id, region, cents) VALUES (1 + random() * 2000, 'r' || (random() * 20)::int, 1)
			ON CONFLICT (id) DO UPDATE SET region = excluded.region, cents = orders.cents + 1;
		DELETE FROM orders WHERE id = (SELECT (random() * 8000)::int);
		COMMIT; PERFORM pg_sleep(0.02);
	END LOOP; END $$`)
	changes := exec.CommandContext(s.t.Context(), s.psql[0], slices.Concat(s.psql[1:], []string{"-cCALL change()"})...)
	s.must(changes.Start())
	return func() {
		s.postgres("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE query = 'CALL change()'")
		_ = changes.Wait() // reports the termination
	}
}

// TestMeasureTablesOfCapturedData compares both tables with the database after 10,000 commits to each, with 100 kills
// and 20 new columns. It takes about an hour.
func TestMeasureTablesOfCapturedData(t *testing.T) {
	if !isMeasuring() {
		t.Skip("this test takes an hour: set ICEBERG_MEASURE=1")
	}
	const kills, commitsEach = 100, 100
	s := newCapturedSite(t)
	stop, columns := s.change(), "id region cents"
	orders, totals := &commitCounter{table: ordersTable}, &commitCounter{table: totalsTable}
	for kill := 1; kill <= kills; kill++ {
		if kill%5 == 0 {
			column := fmt.Sprint("c", kill)
			columns += " " + column
			s.postgres("ALTER TABLE orders ADD " + column + " int")
			s.postgres("UPDATE orders SET " + column + " = id WHERE id % 9 = 0")
		}
		for _, c := range []*commitCounter{orders, totals} {
			for c.commits < kill*commitsEach {
				before := c.commits
				s.must(wait.Every(waitTimeout, 2*time.Second, func() error {
					err := c.update(s.tableSite)
					return wait.Expect(err == nil && c.commits > before, "%s has no new commit: %v", c.table, err)
				}))
			}
		}
		s.restart()
		t.Logf("%d kills, %d and %d commits", kill, orders.commits, totals.commits)
	}
	stop()
	s.expect(ordersTable, columns, "TABLE orders")
	s.expectTotals()
	t.Log(s.run("moldau table list"))
}
