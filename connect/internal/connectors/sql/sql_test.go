package sql_test

import (
	"database/sql"
	"fmt"
	"math/big"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// database is a supported database, with a driver for inspecting it.
type database struct {
	*sql.DB
	keys   map[string]string
	name   string
	server *sdktest.Server // nil for SQLite
}

// each runs a test against every database that is installed on this host.
func each(t *testing.T, f func(t *testing.T, db *database)) {
	var server *sdktest.Server
	for name, start := range map[string]func(t *testing.T) (driver, dsn string, keys map[string]string){
		"sqlite": func(t *testing.T) (string, string, map[string]string) {
			file := filepath.Join(t.TempDir(), "a b.db")
			server = nil
			return "sqlite", file, map[string]string{"connection.url": "jdbc:sqlite:" + file}
		},
		"postgresql": func(t *testing.T) (string, string, map[string]string) {
			s := sdktest.Postgres(t)
			server = s
			return "pgx", fmt.Sprintf("postgres://postgres@127.0.0.1:%d/postgres", s.Port), map[string]string{
				"connection.url": fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/postgres", s.Port), "connection.user": "postgres",
			}
		},
		"mariadb": func(t *testing.T) (string, string, map[string]string) {
			s := sdktest.MariaDB(t)
			server = s
			return "mysql", fmt.Sprintf("test:secret@tcp(127.0.0.1:%d)/test", s.Port), map[string]string{
				"connection.url": fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/test", s.Port), "connection.user": "test", "connection.password": "secret",
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			driver, dsn, keys := start(t)
			db, err := sql.Open(driver, dsn)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = db.Close() })
			f(t, &database{db, keys, name, server})
		})
	}
}

func (d *database) with(more ...string) map[string]string {
	out := map[string]string{}
	for k, v := range d.keys {
		out[k] = v
	}
	for i := 0; i < len(more); i += 2 {
		out[more[i]] = more[i+1]
	}
	return out
}

// rows returns the result of a query, one row per line.
func (d *database) rows(t *testing.T, query string) string {
	t.Helper()
	rows, err := d.Query(query)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for rows.Next() {
		values := make([]sql.NullString, len(names))
		into := make([]any, len(names))
		for i := range into {
			into[i] = &values[i]
		}
		if err := rows.Scan(into...); err != nil {
			t.Fatal(err)
		}
		line := ""
		for _, v := range values {
			if !v.Valid {
				v.String = "null"
			}
			line += v.String + "|"
		}
		out = append(out, line)
	}
	return strings.Join(out, "\n")
}

func keyed(r sdk.Record, id int64) sdk.Record {
	s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "id", Schema: sdk.Required(sdk.Int64)}}}
	r.Key = sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: []any{id}}}
	return r
}

// TestSink checks that tables are created and evolved, that rows are replaced and deleted, and that
// a row that cannot be written does not block the others.
func TestSink(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		b := sdktest.New(t, sqlconnect.Sink(), db.with("insert.mode", "upsert", "pk.mode", "record_key", "delete.enabled", "true", "auto.create", "true", "auto.evolve", "true"))
		s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{
			{Name: "name", Schema: sdk.Optional(sdk.String)}, {Name: "price", Schema: sdk.DecimalSchema(2)}, {Name: "at", Schema: sdk.TimestampSchema().AsOptional()}, {Name: "ok", Schema: sdk.Optional(sdk.Boolean)},
		}}
		row := func(name any, cents int64) sdk.Data {
			return sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: []any{name, sdk.Decimal{Unscaled: big.NewInt(cents), Scale: 2}, time.Date(2024, 2, 29, 12, 0, 0, 0, time.UTC), nil}}}
		}
		wide := map[string]any{"name": "d'\"`", "price": 4.5, "more": "x"}
		records := sdktest.Records("orders", row("a", 150), row("b", 250), row("a2", 175), sdk.Data{}, row(nil, -3), sdk.Data{Value: wide}, sdk.Data{Value: "no struct"})
		for i, id := range []int64{1, 2, 1, 2, 3, 4, 5} {
			records[i] = keyed(records[i], id)
		}
		b.KillSink(records, 0, 1)
		got := db.rows(t, "SELECT id, name, price, more FROM orders ORDER BY id")
		got = strings.NewReplacer("|4.5|", "|4.50|").Replace(got)
		if want := "1|a2|1.75|null|\n3|null|-0.03|null|\n4|d'\"`|4.50|x|"; got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
		if len(b.Rejected) != 1 || !strings.Contains(b.Rejected[0].Error(), "struct") {
			t.Errorf("rejected: %v", b.Rejected)
		}
	})
}

// TestTextKeys checks that similar strings are keys of different rows, and that the sink rejects
// a key that would replace the row of a different key.
func TestTextKeys(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		var records []sdk.Record
		for i, key := range []string{"ab", "AB", "ab ", "áb", "AB", "ab"} {
			value := sdk.Data{Value: map[string]any{"n": int64(i)}}
			if i == 5 {
				value = sdk.Data{}
			}
			records = append(records, sdktest.Records("texts", value)...)
			records[i].Offset, records[i].Key = int64(i), sdk.Data{Value: key}
		}
		keys := db.with("insert.mode", "upsert", "pk.mode", "record_key", "pk.fields", "k", "delete.enabled", "true", "auto.create", "true")
		b := sdktest.New(t, sqlconnect.Sink(), keys)
		b.KillSink(records, 0, 1)
		if got := db.rows(t, "SELECT k, n FROM texts ORDER BY n"); got != "ab |2|\náb|3|\nAB|4|" || len(b.Rejected) > 0 {
			t.Errorf("got\n%s\nrejected: %v", got, b.Rejected)
		}
		db.do(t, map[string]string{
			"mariadb":    `CREATE TABLE loose (k VARCHAR(20) COLLATE utf8mb4_general_ci PRIMARY KEY, n INTEGER) CHARACTER SET utf8mb4`,
			"postgresql": `CREATE EXTENSION IF NOT EXISTS citext; CREATE TABLE loose (k citext PRIMARY KEY, n INTEGER)`,
			"sqlite":     `CREATE TABLE loose (k TEXT COLLATE NOCASE PRIMARY KEY, n INTEGER)`,
		}[db.name])
		records[5].Key.Value, keys["table.name.format"] = "Ab", "loose"
		if err := b.TryPut([]sdk.Record{records[0], records[1], records[5]}); err != nil {
			t.Fatal(err)
		}
		if got := db.rows(t, "SELECT k, n FROM loose"); got != "ab|0|" || len(b.Rejected) != 1 || !strings.Contains(b.Rejected[0].Error(), "key.collisions=merge") {
			t.Errorf("got %s, rejected %v", got, b.Rejected)
		}
		keys["key.collisions"] = "merge"
		if err := b.TryPut(records[1:2]); err != nil || db.rows(t, "SELECT k, n FROM loose") != "ab|1|" {
			t.Errorf("the rows were not merged: %v", err)
		}
	})
}

// TestSinkKilled checks that each row appears once after a hundred crashes.
func TestSinkKilled(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		b := sdktest.New(t, sqlconnect.Sink(), db.with("insert.mode", "upsert", "pk.mode", "kafka", "auto.create", "true", "retry.backoff.ms", "1"))
		var values []sdk.Data
		s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "n", Schema: sdk.Required(sdk.Int32)}}}
		for n := range 3_000 {
			values = append(values, sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: []any{int32(n)}}})
		}
		b.KillSink(sdktest.Records("n", values...), 100, 1)
		if got := db.rows(t, "SELECT count(*), count(DISTINCT n), min(n), max(n) FROM n"); got != "3000|3000|0|2999|" {
			t.Error(got)
		}
		b = sdktest.New(t, sqlconnect.Sink(), db.with("insert.mode", "upsert", "pk.mode", "kafka", "auto.create", "true", "auto.evolve", "true", "retry.backoff.ms", "1"))
		b.KillSink(sdktest.Records("changing", sdktest.Changing(900)...), 30, 2)
		if got := db.rows(t, "SELECT count(*), count(DISTINCT id), count(more), max(n) FROM changing"); got != "900|900|300|899|" {
			t.Error(got)
		}
	})
}

// TestSource checks that new and changed rows arrive in each mode, and that the source resumes
// after a crash.
func TestSource(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		exec := func(text string) {
			t.Helper()
			if _, err := db.Exec(text); err != nil {
				t.Fatal(text, err)
			}
		}
		exec(`CREATE TABLE people (id INTEGER PRIMARY KEY, name VARCHAR(20), at TIMESTAMP NULL, price DECIMAL(8,2))`)
		exec(`INSERT INTO people VALUES (1, 'Ana', '2024-02-29 12:00:00', 1.5), (2, 'žluť', '2024-02-29 12:00:00', NULL), (3, NULL, '2024-03-01 00:00:00', -0.05)`)
		ids := func(records []sdk.Record) string {
			var out []string
			for _, r := range records {
				out = append(out, fmt.Sprint(r.Value.Value.(*sdk.Struct).Get("id")))
			}
			return strings.Join(out, " ")
		}
		for _, c := range [][2]string{{"bulk", "1"}, {"incrementing", "4"}, {"timestamp", "4 2"}, {"timestamp+incrementing", "4 2"}} {
			mode, want := c[0], c[1]
			b := sdktest.New(t, sqlconnect.Source(), db.with("mode", mode, "incrementing.column.name", "id", "timestamp.column.name", "at", "topic.prefix", "db-", "table.whitelist", "people", "poll.interval.ms", "10", "batch.max.rows", "2"))
			s := b.Open()
			first := s.Read(3)
			if got := ids(first[:3]); got != "1 2 3" || first[0].Topic != "db-people" {
				t.Errorf("%s: at first %s of %s", mode, got, first[0].Topic)
			}
			if mode == "bulk" {
				row, err := sdk.JSON{TimesAsText: true}.Append(nil, first[0].Value)
				if got := string(row); err != nil || got != `{"id":1,"name":"Ana","at":"2024-02-29T12:00:00Z","price":1.50}` {
					t.Errorf("a row is %s, %v", got, err)
				}
			}
			s.Close()
			exec(`INSERT INTO people VALUES (4, 'new', '2024-03-02 00:00:00', 0)`)
			exec(`UPDATE people SET at = '2024-03-03 00:00:00' WHERE id = 2`)
			s = b.Open()
			if got := ids(s.Read(len(strings.Fields(want)))); !strings.HasPrefix(got, want) {
				t.Errorf("%s: then %s, want %s", mode, got, want)
			}
			s.Close()
			exec(`DELETE FROM people WHERE id > 3`)
			exec(`UPDATE people SET at = '2024-02-29 12:00:00' WHERE id = 2`)
		}

		// Crash a hundred times and add a column during the run. Every row must arrive, in order.
		const rows = 1000
		var more []string
		for id := 4; id <= rows; id++ {
			more = append(more, fmt.Sprintf("(%d, 'x')", id))
		}
		exec(`INSERT INTO people (id, name) VALUES ` + strings.Join(more, ","))
		listed := "people"
		if strings.Contains(db.keys["connection.url"], "mariadb") { // qualified with the database, as in the Java connector
			listed = "test.people"
		}
		b := sdktest.New(t, sqlconnect.Source(), db.with("mode", "incrementing", "incrementing.column.name", "id", "topic.prefix", "db-", "table.whitelist", listed, "poll.interval.ms", "10", "batch.max.rows", "10"))
		b.Change = func() { exec(`ALTER TABLE people ADD COLUMN more INTEGER`) }
		all := b.KillSource(100, 3, func(all []sdk.Record) bool { return len(all) >= rows })
		for i, r := range all {
			if id := fmt.Sprint(r.Value.Value.(*sdk.Struct).Get("id")); id != fmt.Sprint(i+1) {
				t.Fatalf("row %s comes as number %d", id, i+1)
			}
		}
		if table := fmt.Sprint(all[rows-1].SourcePartition["table"]); listed != "people" && table != listed {
			t.Errorf("offsets are those of table %s", table)
		}
		if all[rows-1].Value.Schema.Field("more") < 0 {
			t.Error("the new column is not there")
		}
	})
}

// TestZone checks that db.timezone applies to times without a zone in the source, its offsets and
// the sink.
func TestZone(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		exec := func(text string) {
			t.Helper()
			if _, err := db.Exec(text); err != nil {
				t.Fatal(text, err)
			}
		}
		switch url := db.keys["connection.url"]; {
		case strings.Contains(url, "sqlite"):
			return // SQLite has no time zones
		case strings.Contains(url, "mariadb"): // as mysql_tzinfo_to_sql does
			exec(`INSERT INTO mysql.time_zone (Time_zone_id, Use_leap_seconds) VALUES (1, 'N')`)
			exec(`INSERT INTO mysql.time_zone_name (Name, Time_zone_id) VALUES ('Etc/GMT-2', 1)`)
			exec(`INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 7200, 0, '+02')`)
			exec(`CREATE TABLE a (id INTEGER PRIMARY KEY, at DATETIME(3))`)
			defer longTimes(t, db)
		default:
			exec(`CREATE TABLE a (id INTEGER PRIMARY KEY, at TIMESTAMP(3))`)
		}
		exec(`INSERT INTO a VALUES (1, '2024-07-01 12:00:00')`)
		b := sdktest.New(t, sqlconnect.Source(), db.with("mode", "timestamp", "timestamp.column.name", "at", "topic.prefix", "", "db.timezone", "Etc/GMT-2", "poll.interval.ms", "10"))
		s := b.Open()
		first := s.Read(1)
		exec(`INSERT INTO a VALUES (2, '2024-07-01 12:00:01')`) // if the position were treated as UTC, the first row would be read again
		next := s.Read(1)
		s.Close()
		for i, r := range append(first, next...) {
			row := r.Value.Value.(*sdk.Struct)
			if got, want := row.Get("at"), time.Date(2024, 7, 1, 10, 0, i, 0, time.UTC); got != want || row.Get("id") != int32(i+1) {
				t.Errorf("row %v has %v, want %v", row.Get("id"), got, want)
			}
		}
		row := next[0].Value
		to := sdktest.New(t, sqlconnect.Sink(), db.with("auto.create", "true", "db.timezone", "Etc/GMT-2"))
		to.KillSink(sdktest.Records("copy", row), 0, 1)
		if got := db.rows(t, "SELECT COUNT(*) FROM a JOIN copy ON a.at = copy.at"); got != "1|" {
			t.Errorf("of the copy %s rows have the same time", got)
		}
	})
}

// longTimes checks MariaDB times that are negative or longer than a day. The error must name the
// setting that reads them, the source must read them with that setting, and the sink must write
// them.
func longTimes(t *testing.T, db *database) {
	if _, err := db.Exec(`CREATE TABLE shifts (id INTEGER PRIMARY KEY, lasts TIME)`); err != nil {
		t.Fatal(err)
	}
	if _, err := db.Exec(`INSERT INTO shifts VALUES (1, '10:00:00'), (2, '100:00:00'), (3, '-01:30:00'), (4, '11:00:00')`); err != nil {
		t.Fatal(err)
	}
	read := func(rows int, more ...string) (out []sdk.Data, rejected []error) {
		b := sdktest.New(t, sqlconnect.Source(), db.with(append(more, "mode", "incrementing", "incrementing.column.name", "id", "topic.prefix", "", "table.whitelist", "shifts", "poll.interval.ms", "10")...))
		s := b.Open()
		defer s.Close()
		for _, r := range s.Read(rows) {
			out = append(out, r.Value)
		}
		s.Wait()
		return out, b.Rejected
	}
	if _, rejected := read(2); len(rejected) != 2 || !strings.Contains(rejected[0].Error(), `the row with id 2: column lasts: "100:00:00" is not a valid date or time of day: set time.mapping=text to read this value`) {
		t.Errorf("rejected: %v", rejected)
	}
	rows, rejected := read(4, "time.mapping", "text")
	if len(rejected) > 0 {
		t.Errorf("as texts, rejected: %v", rejected)
	}
	micros := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "id", Schema: sdk.Required(sdk.Int32)}, {Name: "lasts", Schema: &sdk.Schema{Type: sdk.Int64, Name: "io.debezium.time.MicroTime"}}}}
	for i, hours := range []float64{200, -2.5} { // in Debezium's format
		rows = append(rows, sdk.Data{Schema: micros, Value: &sdk.Struct{Schema: micros, Values: []any{int32(5 + i), int64(hours * 3600e6)}}})
	}
	if _, err := db.Exec(`CREATE TABLE copies LIKE shifts`); err != nil {
		t.Fatal(err)
	}
	sdktest.New(t, sqlconnect.Sink(), db.keys).KillSink(sdktest.Records("copies", rows...), 0, 1)
	if got, want := db.rows(t, "SELECT lasts FROM copies ORDER BY id"), "10:00:00|\n100:00:00|\n-01:30:00|\n11:00:00|\n200:00:00|\n-02:30:00|"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
