package sql_test

import (
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// numbers returns the given number of rows, each with a column n.
func numbers(rows int) (out []sdk.Data) {
	s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{{Name: "n", Schema: sdk.Required(sdk.Int32)}}}
	for n := range rows {
		out = append(out, sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: []any{int32(n)}}})
	}
	return out
}

// TestInsertKilled checks that with insert.mode=insert no row is missing after a hundred crashes,
// although rows may be duplicated. In a table with a primary key, each row appears once and no
// redelivered row is rejected. A different row with an existing key is rejected.
func TestInsertKilled(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		const rows = 3000
		records := sdktest.Records("plain", numbers(rows)...)
		b := sdktest.New(t, sqlconnect.Sink(), db.with("auto.create", "true", "retry.backoff.ms", "1"))
		b.KillSink(records, 100, 3)
		if got := db.rows(t, "SELECT count(DISTINCT n), min(n), max(n) FROM plain"); got != "3000|0|2999|" || len(b.Rejected) > 0 {
			t.Errorf("got %s, rejected %d", got, len(b.Rejected))
		}
		if all := db.rows(t, "SELECT count(*) FROM plain"); all == "3000|" {
			t.Error("no row is there twice: nothing was killed between a row and its offset")
		}
		b = sdktest.New(t, sqlconnect.Sink(), db.with("auto.create", "true", "retry.backoff.ms", "1", "pk.mode", "record_value", "pk.fields", "n", "table.name.format", "keyed"))
		b.KillSink(records[:1000], 20, 4)
		if got := db.rows(t, "SELECT count(*), count(DISTINCT n), min(n), max(n) FROM keyed"); got != "1000|1000|0|999|" || len(b.Rejected) > 0 {
			t.Errorf("with a primary key: got %s, rejected %v", got, b.Rejected)
		}
		s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{
			{Name: "id", Schema: sdk.Required(sdk.Int32)}, {Name: "name", Schema: sdk.Required(sdk.String)}, {Name: "price", Schema: sdk.DecimalSchema(2)}, {Name: "at", Schema: sdk.TimestampSchema()},
			{Name: "weight", Schema: sdk.Required(sdk.Float32)}, {Name: "raw", Schema: sdk.Required(sdk.Bytes)}, {Name: "list", Schema: sdk.Required(sdk.Array)}, {Name: "ok", Schema: sdk.Required(sdk.Boolean)}, {Name: "none", Schema: sdk.Optional(sdk.Int64)},
		}}
		row := func(name string) sdk.Data {
			return sdk.Data{Schema: s, Value: &sdk.Struct{Schema: s, Values: []any{int32(1), name, sdk.Decimal{Unscaled: big.NewInt(150), Scale: 2}, time.Date(2024, 2, 29, 12, 0, 0, 123456000, time.UTC),
				float32(0.1), []byte{0, 255}, []any{int64(1), "a"}, true, nil}}}
		}
		b = sdktest.New(t, sqlconnect.Sink(), db.with("auto.create", "true", "pk.mode", "record_value", "pk.fields", "id"))
		for _, name := range []string{"Žluť", "Žluť", "žluť"} {
			if err := b.TryPut(sdktest.Records("wide", row(name))); err != nil {
				t.Fatal(err)
			}
		}
		if got := db.rows(t, "SELECT id, name FROM wide"); got != "1|Žluť|" || len(b.Rejected) != 1 {
			t.Errorf("got %s, rejected %v", got, b.Rejected)
		}
	})
}

// TestTimesKilled checks that a source in timestamp mode skips no row across a hundred crashes,
// even if seven rows share a timestamp or a row is updated concurrently. With an incrementing
// column as well, no row is duplicated.
func TestTimesKilled(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		exec := func(text string) {
			t.Helper()
			if _, err := db.Exec(text); err != nil {
				t.Fatal(text[:min(len(text), 100)], err)
			}
		}
		const rows, same = 1001, 7
		exec(`CREATE TABLE k (id INTEGER PRIMARY KEY, at TIMESTAMP NULL)`)
		at := func(second int) string {
			return time.Date(2024, 2, 29, 12, 0, second, 0, time.UTC).Format("'2006-01-02 15:04:05'")
		}
		for _, mode := range []string{"timestamp", "timestamp+incrementing"} {
			exec(`DELETE FROM k`)
			var values []string
			for id := range rows {
				values = append(values, fmt.Sprintf("(%d, %s)", id, at(id/same)))
			}
			exec(`INSERT INTO k VALUES ` + strings.Join(values, ","))
			b := sdktest.New(t, sqlconnect.Source(), db.with("mode", mode, "incrementing.column.name", "id", "timestamp.column.name", "at", "topic.prefix", "", "table.whitelist", "k", "poll.interval.ms", "10", "batch.max.rows", "10"))
			b.Change = func() { exec(`UPDATE k SET at = ` + at(rows) + ` WHERE id < 3`) }
			last := map[int64]int{} // the latest second of each row
			all := b.KillSource(100, 5, func(all []sdk.Record) bool {
				for _, r := range all[max(0, len(all)-20):] {
					row := r.Value.Value.(*sdk.Struct)
					id, err := sdk.Cast(row.Get("id"), sdk.Int64)
					if err != nil {
						t.Fatal(err)
					}
					last[id.(int64)] = int(row.Get("at").(time.Time).Sub(time.Date(2024, 2, 29, 12, 0, 0, 0, time.UTC)) / time.Second)
				}
				return last[0] == rows && last[1] == rows && last[2] == rows
			})
			for id := range int64(rows) {
				if second, ok := last[id]; !ok || id > 2 && second != int(id/same) {
					t.Fatalf("%s: row %d: %v, of second %d", mode, id, ok, second)
				}
			}
			t.Logf("%s: %d records of %d rows", mode, len(all), rows)
			if mode != "timestamp" && len(all) > rows+3 {
				t.Errorf("%s: %d records of %d rows, of which 3 were changed", mode, len(all), rows)
			}
		}
	})
}
