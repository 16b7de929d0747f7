package connect

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/fakes/fakebigquery"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeredshift"
	"github.com/moldau/moldau/internal/testkit/fakes/fakesnowflake"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// TestMySQLToWarehouses runs the connector files of docs/how-to/load-a-warehouse.md in a worker
// process. Each warehouse must equal the MariaDB table after changes, a new column and kills.
func TestMySQLToWarehouses(t *testing.T) {
	peer.Heavy(t)
	t.Setenv("MYSQL_PWD", "secret")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	client, port := peer.Program(t, "mariadb"), fmt.Sprint(sdktest.MariaDBWithBinlog(t).Port)
	sql := func(statements string) string {
		return output(t, client, "--no-defaults", "--protocol=tcp", "--host=127.0.0.1", "--port="+port, "--user=test", "--default-character-set=utf8mb4", "-BNe", statements)
	}
	bigQuery, snowflake, redshift := fakebigquery.Start(t), fakesnowflake.Start(t), fakeredshift.Start(t, sdktest.Postgres(t).Port)
	expect := func(columns ...string) {
		t.Helper()
		want := strings.Split(strings.TrimSpace(sql("SELECT "+strings.Join(columns, ",")+" FROM shop.orders")), "\n")
		awaitRows(t, "BigQuery", func() []fakes.Row { return bigQuery.Rows("orders") }, columns, want)
		awaitRows(t, "Snowflake", func() []fakes.Row { return snowflake.Rows("ORDERS") }, columns, want)
		awaitRows(t, "Redshift", func() []fakes.Row { return redshift.Rows("orders") }, columns, want)
	}
	brokers := node.Start(t, node.Options{Flags: flags}).Kafka
	start := func() *node.ServiceProcess {
		return node.StartService(t, "connect", brokers, "session.timeout.ms=3000", "rebalance.timeout.ms=3000", "heartbeat.interval.ms=300", "scheduled.rebalance.max.delay.ms=0")
	}

	sql(`CREATE DATABASE shop CHARACTER SET utf8mb4; USE shop;
		CREATE TABLE orders (id INT PRIMARY KEY, item VARCHAR(40) NOT NULL, price DECIMAL(8,2), due DATE);
		INSERT INTO orders SELECT seq, CONCAT('čaj ', seq), seq + 0.25, '2024-02-28' + INTERVAL seq DAY FROM seq_1_to_300`)
	worker := start()
	for _, file := range connectorFiles(t, "load-a-warehouse.md", map[string]map[string]string{
		"shop":     {"database.hostname": "127.0.0.1", "database.port": port, "database.user": "test"},
		"bigquery": bigQuery.Config(), "snowflake": snowflake.Config(), "redshift": redshift.Config(),
	}) {
		output(t, node.Binary(t), "connector", "create", file, "--connect", worker.URL)
	}
	expect("id", "item", "price", "due")

	sql(`USE shop; INSERT INTO orders VALUES (301, 'it''s "new" 😀', NULL, NULL); UPDATE orders SET price = NULL WHERE id < 20;
		UPDATE orders SET id = 1000 WHERE id = 20; DELETE FROM orders WHERE id % 7 = 0`)
	expect("id", "item", "price", "due")

	// The kill follows changes that are stored but probably not committed, and changes that are in flight.
	sql(`USE shop; ALTER TABLE orders ADD COLUMN note TEXT AFTER id; UPDATE orders SET note = CONCAT('note ', id) WHERE id % 2 = 0`)
	if err := worker.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	sql(`USE shop; DELETE FROM orders WHERE id % 5 = 0; INSERT INTO orders VALUES (7, 'again', 'tea', 1.25, '1969-12-31');
		ALTER TABLE orders ADD COLUMN amount BIGINT; UPDATE orders SET amount = 9007199254740993 WHERE id < 50`)
	start()
	expect("id", "note", "item", "price", "due", "amount")
	if positions := redshift.Rows("moldau_offsets"); len(positions) != 1 || positions[0]["topic_id"] == "0" {
		t.Errorf("the position has no topic ID: %v", positions)
	}
}

// output runs a command and returns its output.
func output(t *testing.T, name string, args ...string) string {
	t.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", name, args, err, out, &errs)
	}
	return string(out)
}

// connectorFiles saves the JSON blocks of a how-to page, and returns their paths. connections holds the
// properties that select the test's server, by connector name.
func connectorFiles(t *testing.T, name string, connections map[string]map[string]string) (paths []string) {
	t.Helper()
	root, err := node.Root()
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(root, "docs", "how-to", name))
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range regexp.MustCompile("(?s)\n```json\n(.*?)```").FindAllSubmatch(page, -1) {
		var file struct {
			Name   string            `json:"name"`
			Config map[string]string `json:"config"`
		}
		if err := json.Unmarshal(block[1], &file); err != nil || connections[file.Name] == nil {
			t.Fatalf("the test has no server for the connector %q: %v", file.Name, err)
		}
		if maps.Copy(file.Config, connections[file.Name]); file.Config["topics"] != "" {
			file.Config["consumer.override.session.timeout.ms"] = "10000" // the group waits this long for a killed task
		}
		text, _ := json.Marshal(file) // has only strings
		path := filepath.Join(t.TempDir(), file.Name+".json")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, path)
	}
	return paths
}

// awaitRows waits until columns of a table equal the rows that the MariaDB client has printed.
func awaitRows(t *testing.T, warehouse string, read func() []fakes.Row, columns, want []string) {
	t.Helper()
	slices.Sort(want)
	// Poll, because the fakes do not signal changes.
	wait.For(t, waitTimeout, func() error {
		var got []string
		for _, row := range read() {
			cells := slices.Repeat([]string{"NULL"}, len(columns))
			for name, value := range row { //det:ok each column has its own cell
				if i := slices.Index(columns, strings.ToLower(name)); i >= 0 {
					cells[i] = value
				}
			}
			got = append(got, strings.Join(cells, "\t"))
		}
		slices.Sort(got)
		return wait.Expect(slices.Equal(got, want), "%s has %d rows, want %d:\n got %.600s\nwant %.600s",
			warehouse, len(got), len(want), fmt.Sprintf("%q", got), fmt.Sprintf("%q", want))
	})
}
