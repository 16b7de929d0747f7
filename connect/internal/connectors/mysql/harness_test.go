package mysql

import (
	"bytes"
	"context"
	"database/sql"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql" // the driver mysql

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
)

var (
	mariaDBPort = flag.Int("mariadb", 0, "the port of a running MariaDB server that the tests may reset, instead of starting one")
	mysqlPort   = flag.Int("mysql", 0, "the port of a running MySQL server that the tests may reset, instead of starting one")
)

// TestServers runs all tests that share a server. MySQL is heavy, because it is slow to initialize.
func TestServers(t *testing.T) {
	for flavor, running := range map[string]*int{"mariadb": mariaDBPort, "mysql": mysqlPort} {
		t.Run(flavor, func(t *testing.T) {
			t.Parallel()
			port := *running
			if port == 0 {
				port = startServer(t, flavor).Port
			}
			for _, test := range []struct {
				name string
				run  func(*database)
			}{
				{"DebeziumTypes", func(d *database) { matchDebezium(d, "types") }}, {"DebeziumOptions", func(d *database) { matchDebezium(d, "options") }},
				{"Values", testValues}, {"Charsets", testCharsets}, {"Formats", testFormats}, {"Undecodable", testUndecodable},
				{"DDL", testDDL}, {"History", testHistory}, {"DebeziumOffset", testDebeziumOffset}, {"Modes", testModes},
				{"Killed", testKilled}, {"Batches", testBatches}, {"Keys", testKeys}, {"SnapshotDDL", testSnapshotDDL}, {"Incremental", testIncremental},
				{"Check", testCheck}, {"Purged", testPurged}, {"MariaDBAlter", testMariaDBAlter},
				{"Reset", testReset}, {"XA", testXA}, {"Replaced", testReplaced}, {"Refiltered", testRefiltered}, {"SameKey", testSameKey}, {"Hidden", testHidden}, {"Frozen", testFrozen},
				{"UnloggedDDL", testUnloggedDDL}, {"KeylessDDL", testKeylessDDL}, {"Cascades", testCascades},
				{"ZeroDates", testZeroDates}, {"ResetOffsets", testResetOffsets}, {"Keyless", testKeyless},
				{"RemovedTable", testRemovedTable},
			} {
				t.Run(test.name, func(t *testing.T) { test.run(emptyDatabase(t, flavor, port)) })
			}
		})
	}
}

func startServer(t *testing.T, flavor string, options ...string) *sdktest.Server {
	if flavor == "mariadb" {
		return sdktest.MariaDBWithBinlog(t, options...)
	}
	peer.Heavy(t)
	return sdktest.MySQLWithBinlog(t, options...)
}

// database is a test's own session.
type database struct {
	*testing.T
	flavor string
	port   int
	conn   *sql.Conn
}

func dial(t *testing.T, flavor string, port int) *database {
	t.Helper()
	db, err := sql.Open("mysql", fmt.Sprintf("test:secret@tcp(127.0.0.1:%d)/?multiStatements=true&time_zone='%%2B00:00'", port))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = conn.Close(), db.Close() }) // the server may have stopped
	return &database{t, flavor, port, conn}
}

// emptyDatabase replaces the database shop.
func emptyDatabase(t *testing.T, flavor string, port int) *database {
	d := dial(t, flavor, port)
	d.exec("DROP DATABASE IF EXISTS shop; CREATE DATABASE shop CHARACTER SET utf8mb4 COLLATE utf8mb4_bin; USE shop")
	return d
}

// either returns the text for the server's flavor.
func (d *database) either(mysql, mariaDB string) string {
	if d.flavor == "mysql" {
		return mysql
	}
	return mariaDB
}

func (d *database) exec(statements ...string) {
	d.Helper()
	for _, text := range statements {
		if _, err := d.conn.ExecContext(context.Background(), text); err != nil {
			d.Fatalf("%.300s: %v", text, err)
		}
	}
}

// query returns the rows of a query, with | between the columns.
func (d *database) query(text string) (out []string) {
	d.Helper()
	rows, err := d.conn.QueryContext(d.Context(), text)
	if err != nil {
		d.Fatalf("%.300s: %v", text, err)
	}
	defer rows.Close()
	names, _ := rows.Columns() // the rows are open
	for rows.Next() {
		cells, into := make([]string, len(names)), []any{}
		for range names {
			into = append(into, new(sql.NullString))
		}
		if err := rows.Scan(into...); err != nil {
			d.Fatal(err)
		}
		for i, cell := range into {
			if cells[i] = cell.(*sql.NullString).String; !cell.(*sql.NullString).Valid {
				cells[i] = "<nil>"
			}
		}
		out = append(out, strings.Join(cells, "|"))
	}
	return out
}

// config returns a configuration with further properties of the form name=value.
func (d *database) config(more ...string) map[string]string {
	config := map[string]string{
		"database.hostname": "127.0.0.1", "database.port": fmt.Sprint(d.port), "database.user": "test", "database.password": "secret", "database.ssl.mode": "disabled",
		"topic.prefix": "db", "database.include.list": "shop", "poll.interval.ms": "2", "include.schema.changes": "false",
	}
	for _, property := range more {
		name, value, _ := strings.Cut(property, "=")
		config[name] = value
	}
	return config
}

// capture is a running connector together with everything that it has delivered.
type capture struct {
	*sdktest.Source
	records []sdk.Record
	log     bytes.Buffer
}

// prepare returns a connector that is not started yet, and that fails on a rejected record.
func (d *database) prepare(more ...string) *capture {
	d.Helper()
	c, connector := &capture{}, Source()
	connector.OpenSource = func(ctx context.Context, t *sdk.Task) (sdk.SourceTask, error) {
		t.Logger = slog.New(slog.NewTextHandler(&c.log, nil))
		t.EarlierRecords, t.UsedTopics = conntest.EarlierRecords(&c.records), conntest.UsedTopics(&c.records)
		return openSource(ctx, t)
	}
	c.Source = &sdktest.Source{Bench: sdktest.New(d.T, connector, d.config(more...))}
	c.Strict = true
	d.Cleanup(c.stop)
	return c
}

// start starts a connector and waits until it has caught up.
func (d *database) start(more ...string) *capture {
	d.Helper()
	c := d.prepare(more...)
	c.restart()
	c.drain()
	return c
}

func (c *capture) stop() {
	if c.Task != nil {
		c.Close()
		c.Task = nil
	}
}

func (c *capture) restart() {
	c.T.Helper()
	c.stop()
	c.Source = c.Open()
}

// poll polls once, and stores the records with their offsets.
func (c *capture) poll() (int, error) {
	records, err := conntest.Poll(c.Source)
	for i := range records {
		if c.Store(&records[i]); records[i].Topic != "" {
			c.records = append(c.records, records[i])
		}
	}
	return len(records), err
}

// pollUntil polls until a number of records has been delivered.
func (c *capture) pollUntil(records int) {
	c.T.Helper()
	for began := time.Now(); len(c.records) < records; {
		if _, err := c.poll(); err != nil || time.Since(began) > time.Minute {
			c.T.Fatalf("got %d of %d records: %v\n%s", len(c.records), records, err, &c.log)
		}
	}
}

func (c *capture) tryDrain() error {
	for began := time.Now(); time.Since(began) < time.Minute; {
		if _, err := c.poll(); err != nil {
			return err
		}
		if ended, err := c.Task.(sdk.Ending).AtEnd(c.T.Context()); err != nil {
			return err
		} else if ended {
			return c.Task.Commit(c.T.Context(), maps.Clone(c.Offsets))
		}
	}
	return context.DeadlineExceeded
}

// drain reads until the connector has caught up, and returns the new events as text.
func (c *capture) drain() (events []string) {
	c.T.Helper()
	from := len(c.records)
	if err := c.tryDrain(); err != nil {
		c.T.Fatalf("%v\n%s", err, &c.log)
	}
	for _, r := range c.records[from:] {
		if event, ok := r.Value.Value.(*sdk.Struct); ok && event.Get("op") != nil {
			events = append(events, fmt.Sprint(strings.TrimPrefix(r.Topic, "db.shop."), " ", event.Get("op"), " ", jsonOf(c.T, event.Get("after"))))
		}
	}
	return events
}

// expect drains the connector and compares the new events.
func (c *capture) expect(want ...string) {
	c.T.Helper()
	if got := c.drain(); !slices.Equal(got, want) {
		c.T.Errorf("got\n%.3000s\nwant\n%.3000s\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"), &c.log)
	}
}

func wantText(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("%q is missing from: %v", part, got)
		}
	}
}

func jsonOf(t *testing.T, value any) string {
	t.Helper()
	b, err := sdk.JSON{}.Append(nil, sdk.Data{Value: value})
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func after(r sdk.Record) *sdk.Struct {
	row, _ := r.Value.Value.(*sdk.Struct).Get("after").(*sdk.Struct)
	return row
}

// replica applies the events of a table as a consumer would, and returns the sorted rows.
func replica(t *testing.T, records []sdk.Record, table string) []string {
	rows := map[string]string{}
	for _, r := range records {
		if r.Topic != "db.shop."+table || r.Value.Value == nil {
			continue
		}
		if r.Value.Value.(*sdk.Struct).Get("op") == "t" {
			clear(rows)
		}
		key := jsonOf(t, r.Key.Value)
		if delete(rows, key); after(r) != nil {
			var cells []string
			for _, value := range after(r).Values {
				cells = append(cells, fmt.Sprint(value))
			}
			rows[key] = strings.Join(cells, "|")
		}
	}
	return slices.Sorted(maps.Values(rows))
}

// verify compares the replica of a table with the table.
func (d *database) verify(records []sdk.Record, table string) {
	d.Helper()
	got, want := replica(d.T, records, table), d.query("SELECT * FROM "+table)
	if slices.Sort(want); !slices.Equal(got, want) {
		d.Errorf("the replica of %s has %d rows\n%.1000s\nwant %d\n%.1000s", table, len(got), strings.Join(got, " "), len(want), strings.Join(want, " "))
	}
}

// numbers returns a list of rows for INSERT. format contains %[1]d.
func numbers(first, last int, format string) string {
	var rows []string
	for n := first; n <= last; n++ {
		rows = append(rows, fmt.Sprintf(format, n))
	}
	return strings.Join(rows, ",")
}

const signalTable = "CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048))"

func (d *database) signal(kind, data string) {
	d.exec(fmt.Sprintf("INSERT INTO signals VALUES (UUID(), '%s', '%s')", kind, data))
}
