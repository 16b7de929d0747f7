package sql_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

func named(t sdk.Type, name string) *sdk.Schema {
	return &sdk.Schema{Type: t, Optional: true, Name: "io.debezium." + name}
}

// object returns a struct. Each field is a name, followed by a value or an sdk.Data.
func object(fields ...any) sdk.Data {
	v := &sdk.Struct{Schema: &sdk.Schema{Type: sdk.Object, Optional: true}}
	for i := 0; i < len(fields); i += 2 {
		d, ok := fields[i+1].(sdk.Data)
		if !ok {
			d.Schema, d.Value = sdk.Infer(fields[i+1])
		}
		v.Schema.Fields, v.Values = append(v.Schema.Fields, sdk.Field{Name: fields[i].(string), Schema: d.Schema}), append(v.Values, d.Value)
	}
	return sdk.Data{Schema: v.Schema, Value: v}
}

func decimal(text string) sdk.Decimal {
	d, _ := sdk.ParseDecimal(text)
	return d
}

// variable returns a VariableScaleDecimal.
func variable(text string) sdk.Data {
	d := object("scale", decimal(text).Scale, "value", sdk.TwosComplement(decimal(text).Unscaled))
	d.Schema.Name = "io.debezium.data.VariableScaleDecimal"
	return d
}

// put writes records with a new task, and returns the reasons for the rejected records.
func (d *database) put(t *testing.T, records []sdk.Record, properties ...string) string {
	t.Helper()
	b := sdktest.New(t, sqlconnect.Sink(), d.with(properties...))
	if err := b.TryPut(records); err != nil {
		return "failed: " + err.Error()
	}
	return strings.Trim(fmt.Sprint(b.Rejected), "[]")
}

// testColumnTypes checks that a value is stored exactly or is rejected. rounded is the result with
// rounding.enabled, if the value is rejected by default.
func testColumnTypes(t *testing.T, db *database) {
	at := time.Date(2024, 2, 29, 12, 0, 0, 600e6, time.UTC)
	infinite := sdk.Data{Schema: named(sdk.Int64, "time.MicroTimestamp"), Value: int64(math.MaxInt64)}
	for i, c := range []struct {
		in, column     string
		value          any
		exact, rounded string
	}{
		{"postgresql mariadb sqlite", "", variable("1.25"), "1.25", ""},
		{"postgresql mariadb sqlite", "", decimal("12345678901234567890.0123456789"), "12345678901234567890.0123456789", ""},
		{"postgresql mariadb sqlite", "", "ž😀", "ž😀", ""},
		{"postgresql mariadb", "DECIMAL(6,2)", decimal("1.255"), "", "1.26"},
		{"postgresql mariadb", "DECIMAL(6,2)", "-1.255", "", "-1.26"},
		{"postgresql mariadb", "INTEGER", 1.5, "", "2"},
		{"postgresql mariadb sqlite", "DOUBLE PRECISION", int64(1<<53 + 1), "", "007199254740992"},
		{"postgresql mariadb", "FLOAT4", 0.1, "0.1", ""},
		{"postgresql mariadb", "FLOAT4", 0.1234567891, "", "0.12345"},
		{"postgresql mariadb", "TIMESTAMP(0)", at, "", "12:00:00"},
		{"postgresql mariadb", "TIME(0)", "12:00:00.6", "", "12:00:0"},
		{"postgresql mariadb", "DATE", at, "", "2024-02-29"},
		{"postgresql mariadb", "VARCHAR(2)", "ab ", "", ""},
		{"postgresql mariadb", "BIGINT", sdk.Data{Schema: infinite.Schema, Value: int64(5)}, "5", ""},
		{"postgresql mariadb", "BIT(10)", sdk.Data{Schema: named(sdk.Bytes, "data.Bits"), Value: []byte{0x30, 0x01}}, map[string]string{"postgresql": "0100110000", "mariadb": "\x010"}[db.name], ""},
		{"postgresql", "", infinite, "infinity", ""},
		{"postgresql", "", sdk.Data{Schema: named(sdk.String, "time.ZonedTimestamp"), Value: "-290308-12-21T19:59:05.224192Z"}, "-infinity", ""},
		{"postgresql", "", sdk.Data{Schema: named(sdk.Int64, "time.MicroDuration"), Value: int64(-7200e6 - 1)}, "-02:00:00.000001", ""},
		{"postgresql", "", []any{`a"b`, nil, "NULL"}, `{"a\"b",NULL,"NULL"}`, ""},
		{"postgresql", "JSONB", []any{int64(1), nil}, "[1, null]", ""},
		{"postgresql", "NUMERIC(4,1)[]", []any{1.25}, "", "{1.3}"},
		{"postgresql", "hstore", `{"a":"b","c":null}`, `"a"=>"b", "c"=>NULL`, ""},
		{"postgresql", "INT GENERATED ALWAYS AS IDENTITY", int64(7), "7", ""},
		{"postgresql sqlite", "", math.NaN(), "NaN", ""},
		{"mariadb", "", math.NaN(), "", ""},
		{"mariadb", "", infinite, "", "9999-12-31"},
		{"mariadb", "INT AUTO_INCREMENT KEY", int64(0), "0", ""},
		{"mariadb", "ENUM('a')", "b", "", ""},
		{"mariadb", "TEXT CHARACTER SET latin1", "😀", "", ""},
		{"sqlite", "NUMERIC", decimal("1.234567890123456789"), "", "1.23456789012345"},
		{"sqlite", "NUMERIC", decimal("9223372036854775807"), "9223372036854775807", ""},
		{"sqlite", "TEXT", 0.30000000000000004, "0.30000000000000004", ""},
	} {
		if !strings.Contains(c.in, db.name) {
			continue
		}
		table := fmt.Sprint("types", i)
		if c.column != "" {
			db.do(t, "CREATE TABLE "+table+" (v "+c.column+")")
		}
		records := sdktest.Records(table, object("v", c.value))
		rejected, want := db.put(t, records, "auto.create", "true"), c.exact
		if (rejected == "") != (c.exact != "") || strings.HasPrefix(rejected, "failed") {
			t.Errorf("%v into %q: rejected %q", c.value, c.column, rejected)
		}
		if c.rounded != "" {
			db.put(t, records, "rounding.enabled", "true")
			want = c.rounded
		}
		if got := db.rows(t, "SELECT v FROM "+table); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%v into %q: got %q, want %q", c.value, c.column, got, want)
		}
	}
}

// testEvents checks source placeholders, unchanged TOAST values, deletes and truncation.
func testEvents(t *testing.T, db *database) {
	const unchanged = "__debezium_unavailable_value"
	event := func(op string, id int64, after ...any) sdk.Record {
		row := sdk.Data{Schema: &sdk.Schema{Type: sdk.Object, Optional: true}}
		if after != nil {
			row = object(after...)
		}
		return keyed(sdktest.Records("all", object("before", nil, "after", row, "source", object("table", "a.b"), "op", op))[0], id)
	}
	properties := []string{"insert.mode", "upsert", "pk.mode", "record_key", "delete.enabled", "true", "auto.create", "true", "table.name.format", "in_${source.table}"}
	rejected := db.put(t, []sdk.Record{
		event("d", 9), event("c", 1, "big", "kept", "list", []any{"x"}, "n", int64(1)), event("u", 1, "big", unchanged, "list", []any{unchanged}, "n", int64(2)),
		event("c", 2, "big", "", "list", nil, "n", int64(3)), event("d", 2),
		keyed(sdk.Record{Topic: "all", From: sdk.TopicPartition{Topic: "all"}}, 2),
	}, properties...)
	query := `SELECT id, big, n, list FROM "in_a.b"`
	if db.name == "mariadb" {
		query = strings.ReplaceAll(query, `"`, "`")
	}
	if got := db.rows(t, query); got != `1|kept|2|["x"]|` && got != "1|kept|2|{x}|" || rejected != "" {
		t.Errorf("got %s, rejected %s", got, rejected)
	}
	truncate := event("t", 0)
	truncate.Truncate = &sdk.Truncate{}
	if rejected := db.put(t, []sdk.Record{truncate}, properties...); rejected != "" || db.rows(t, query) != "" {
		t.Errorf("the table was not truncated: %s", rejected)
	}
	// A row is not an event merely because it has columns with the names of an event's fields.
	audit := keyed(sdktest.Records("audit", object("before", "a", "after", "b", "source", "web", "op", "u"))[0], 1)
	if rejected := db.put(t, []sdk.Record{audit}, properties[:8]...); rejected != "" || db.rows(t, "SELECT id, op FROM audit") != "1|u|" {
		t.Errorf("the row was not written: %s", rejected)
	}
	if text := validationText(t, sqlconnect.Sink(), db.with("table.name.format", "${table}")); !strings.Contains(text, "${table} is not supported") {
		t.Errorf("an unknown placeholder: %q", text)
	}
}

// testLimits checks the limits on names, keys and parameters.
func testLimits(t *testing.T, db *database) {
	long := strings.Repeat("a", 70)
	if got := db.put(t, sdktest.Records(long, object("n", 1)), "auto.create", "true"); strings.Contains(got, "is longer than") == (db.name == "sqlite") {
		t.Errorf("a long table name: %q", got)
	}
	if got := db.put(t, sdktest.Records("longcolumn", object(long+"1", 1, long+"2", 2)), "auto.create", "true"); strings.Contains(got, "is longer than") == (db.name == "sqlite") {
		t.Errorf("long column names: %q", got)
	}
	db.do(t, "CREATE TABLE cases (a INTEGER)")
	if got := db.put(t, sdktest.Records("cases", object("a", 1, "A", 2))); got == "" {
		t.Error("two fields were written to one column")
	}
	key := strings.Repeat("k", 150)
	if got := db.put(t, sdktest.Records("widekey", object("a", key, "b", key, "c", key, "d", key, "e", []byte(key))), "auto.create", "true", "insert.mode", "upsert", "pk.mode", "record_value"); got != "" {
		t.Errorf("a key of five columns: %s", got)
	}
	var fields []any
	for i := range 100 {
		fields = append(fields, fmt.Sprint("c", i), i)
	}
	var rows []sdk.Data
	for range 700 { // more values than one statement has parameters
		rows = append(rows, object(fields...))
	}
	if got := db.put(t, sdktest.Records("parameters", rows...), "auto.create", "true"); got != "" || db.rows(t, "SELECT count(*) FROM parameters") != "700|" {
		t.Errorf("70,000 values: %s", got)
	}
	db.do(t, "CREATE TABLE two (id INTEGER PRIMARY KEY, mail INTEGER UNIQUE, n INTEGER)")
	db.do(t, "CREATE TABLE nokey (id INTEGER, mail INTEGER, n INTEGER)")
	for table, want := range map[string]string{"two": "1|1|", "nokey": ""} {
		rejected := db.put(t, sdktest.Records(table, object("id", 1, "mail", 7, "n", 1), object("id", 2, "mail", 7, "n", 2)), "insert.mode", "upsert", "pk.mode", "record_value", "pk.fields", "id")
		if got := db.rows(t, "SELECT id, n FROM "+table); got != want || rejected == "" {
			t.Errorf("an upsert into %s: got %q, rejected %q", table, got, rejected)
		}
	}
}

// testDefaults checks that a default fills the existing rows of a new column, but never replaces null.
func testDefaults(t *testing.T, db *database) {
	added := sdk.Data{Schema: &sdk.Schema{Type: sdk.String, Default: `it's \`}, Value: "new"}
	lasts := sdk.Data{Schema: &sdk.Schema{Type: sdk.Int64, Name: "io.debezium.time.MicroDuration", Default: int64(1)}, Value: int64(2)}
	unset := sdk.Data{Schema: &sdk.Schema{Type: sdk.Int64, Optional: true, Default: int64(5)}}
	for _, d := range []sdk.Data{object("id", 1, "unset", unset), object("id", 2, "added", added, "lasts", lasts)} {
		db.put(t, sdktest.Records("defaults", d), "schema.evolution", "basic")
	}
	if got := db.rows(t, "SELECT id, unset, added FROM defaults ORDER BY id"); got != "1|null|it's \\|\n2|null|new|" {
		t.Errorf("got %s", got)
	}
}

// TestLossless runs the tests of values and faults on one server of each kind.
func TestLossless(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		switch db.name {
		case "postgresql":
			db.do(t, "CREATE EXTENSION hstore")
		case "mariadb": // the server then truncates values with only a warning
			db.do(t, "SET GLOBAL sql_mode=''")
		}
		for _, c := range []struct {
			name string
			run  func(*testing.T, *database)
		}{
			{"types", testColumnTypes}, {"events", testEvents}, {"limits", testLimits}, {"defaults", testDefaults},
			{"widening", testWidening},
			{"late after a restart", testLateAfterRestart}, {"very late", testVeryLate}, {"precision", testPrecision},
			{"new column", testNewColumn}, {"vanishing column", testVanishingColumn},
			{"restarted sequence", testRestartedSequence},
			{"altered sequence", testAlteredSequence}, {"hidden late row", testHiddenLateRow},
			{"SQLite sequence", testSQLiteSequence},
			{"repeated hour", testRepeatedHour}, {"long transaction", testLongTransaction},
			{"late rows", testLateRows}, {"missed rows", testMissedRows}, {"row security", testRowSecurity}, {"hostile", testHostile}, {"slow", testSlow},
		} {
			t.Run(c.name, func(t *testing.T) { c.run(t, db) })
		}
	})
}
