package connect

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/icebergjvm"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestPostgresToIceberg runs the connectors of docs/how-to/replicate-postgresql-to-iceberg.md with two
// tasks. Iceberg's Java reader must see exactly the source table after changes, kills and a competing compaction.
func TestPostgresToIceberg(t *testing.T) {
	peer.Heavy(t)
	t.Setenv("PGPASSWORD", "unused")
	client, port, catalog := peer.Program(t, "psql"), fmt.Sprint(sdktest.Postgres(t).Port), sdktest.IcebergCatalog(t)
	catalogURL := fmt.Sprint("http://127.0.0.1:", catalog.Port)
	java := icebergjvm.Start(t, catalogURL)
	sql := func(statements string) string {
		return output(t, client, "-XAt", "-P", "null=null", "-d", "host=127.0.0.1 user=postgres client_encoding=UTF8 port="+port, "-c", statements)
	}
	expect := func() {
		t.Helper()
		want := strings.Split(strings.TrimSpace(sql("SELECT * FROM orders")), "\n")
		slices.Sort(want)
		wait.For(t, waitTimeout, func() error {
			got, err := java.Try("rows shop.orders")
			return wait.Expect(slices.Equal(got, want), "got %d rows and the error %v, want %d:\n got %.600s\nwant %.600s", len(got), err, len(want), fmt.Sprint(got), fmt.Sprint(want))
		})
		t.Logf("both tables have the same %d rows", len(want))
	}
	brokers := node.Start(t, node.Options{Flags: flags}).Kafka
	start := func() *node.ServiceProcess {
		return node.StartService(t, "connect", brokers, "session.timeout.ms=3000", "rebalance.timeout.ms=3000", "heartbeat.interval.ms=300", "scheduled.rebalance.max.delay.ms=0")
	}
	output(t, node.Binary(t), "topic", "create", "pg.public.orders", "--partitions", "3", "-b", brokers)
	sql(`CREATE TABLE orders (id int PRIMARY KEY, region text NOT NULL, price numeric(8,2), due date, doc text);
		ALTER TABLE orders REPLICA IDENTITY FULL, ALTER doc SET STORAGE EXTERNAL;
		INSERT INTO orders SELECT n, 'r' || n % 3, n + 0.25, date '2024-02-28' + n, repeat('č', CASE WHEN n % 50 = 0 THEN 3000 END) FROM generate_series(1, 500) n`)
	worker := start()
	for _, file := range connectorFiles(t, "replicate-postgresql-to-iceberg.md", map[string]map[string]string{
		"shop": {"database.hostname": "127.0.0.1", "database.port": port, "database.user": "postgres", "database.dbname": "postgres"},
		"lake": {
			"iceberg.catalog.uri": catalogURL, "iceberg.catalog.warehouse": "file://" + catalog.Dir, "iceberg.control.commit.interval-ms": "0", "tasks.max": "2",
			"iceberg.tables.default-partition-by": "region", "iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge": "4",
		},
	}) {
		output(t, node.Binary(t), "connector", "create", file, "--connect", worker.URL)
	}
	expect()

	java.Run(t, "compact shop.orders")
	for round := 1; round <= 3; round++ {
		before := len(java.Run(t, "snapshots shop.orders"))
		sql(fmt.Sprintf(`UPDATE orders SET price = price + 1; UPDATE orders SET region = 'r%d', due = NULL WHERE id %% 4 = %[1]d;
			UPDATE orders SET id = id + 1000 WHERE id %% 10 = %[1]d; DELETE FROM orders WHERE id %% 7 = %[1]d; INSERT INTO orders VALUES (%[1]d, 'again')`, round))
		wait.True(t, waitTimeout, "a commit", func() bool { return len(java.Run(t, "snapshots shop.orders")) > before })
		if err := worker.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		worker = start()
	}
	if _, err := java.Try("commit shop.orders"); err == nil {
		t.Error("Java has committed a copy of rows that the sink has deleted since")
	}
	sql(`ALTER TABLE orders ADD COLUMN note text; UPDATE orders SET note = 'note ' || id WHERE id % 5 = 0`)
	expect()
}
