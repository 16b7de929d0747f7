package sql_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestExactTimes checks that tables created by the sink preserve microseconds, and that timestamps
// with a time zone denote the same instant.
func TestExactTimes(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		s := &sdk.Schema{Type: sdk.Object, Fields: []sdk.Field{
			{Name: "at", Schema: &sdk.Schema{Type: sdk.Int64, Name: "io.debezium.time.MicroTimestamp"}},
			{Name: "zoned", Schema: &sdk.Schema{Type: sdk.String, Name: "io.debezium.time.ZonedTimestamp"}},
			{Name: "lasts", Schema: &sdk.Schema{Type: sdk.Int64, Name: "io.debezium.time.MicroTime"}},
		}}
		at := time.Date(2024, 2, 29, 12, 0, 0, 123456000, time.UTC)
		row := &sdk.Struct{Schema: s, Values: []any{at.UnixMicro(), at.Format(time.RFC3339Nano), int64(3600e6 + 123456)}}
		b := sdktest.New(t, sqlconnect.Sink(), db.with("auto.create", "true"))
		b.KillSink(sdktest.Records("exact", sdk.Data{Schema: s, Value: row}), 0, 1)
		got := db.rows(t, "SELECT at, lasts FROM exact")
		if strings.Count(got, ".123456") != 2 {
			t.Errorf("the row is %s", got)
		}
		switch url := db.keys["connection.url"]; {
		case strings.Contains(url, "postgresql"):
			zoned(t, db)
		case strings.Contains(url, "mariadb"):
			zeroDates(t, db)
		}
	})
}

// zoned copies a column with a time zone, once in Debezium's format and once from sql-source.
func zoned(t *testing.T, db *database) {
	const moment = "SELECT EXTRACT(EPOCH FROM zoned AT TIME ZONE 'UTC') = EXTRACT(EPOCH FROM TIMESTAMP '2024-02-29 12:00:00.123456'), pg_typeof(zoned) FROM "
	if got := db.rows(t, moment+"exact"); got != "true|timestamp with time zone|" {
		t.Errorf("of Debezium's event it makes %s", got)
	}
	s := sdktest.New(t, sqlconnect.Source(), db.with("mode", "bulk", "topic.prefix", "", "table.whitelist", "exact")).Open()
	defer s.Close()
	sdktest.New(t, sqlconnect.Sink(), db.with("auto.create", "true")).KillSink(sdktest.Records("copy", s.Read(1)[0].Value), 0, 1)
	if got := db.rows(t, moment+"copy"); got != "true|timestamp with time zone|" {
		t.Errorf("the copy is %s", got)
	}
	if got := db.rows(t, "SELECT pg_typeof(at) FROM copy"); got != "timestamp without time zone|" {
		t.Errorf("without a zone it becomes %s", got)
	}
}

// zeroDates checks that MariaDB's zero date becomes null and that a date without a month is
// rejected. Neither may become a different date.
func zeroDates(t *testing.T, db *database) {
	db.do(t, `CREATE TABLE zero (id INTEGER PRIMARY KEY, day DATE, at DATETIME)`)
	db.do(t, `SET STATEMENT sql_mode='' FOR INSERT INTO zero VALUES (1, '0000-00-00', '0000-00-00 00:00:00'), (2, '2024-00-15', '2024-01-01 00:00:00'), (3, '2024-01-15', '2024-01-02 00:00:00')`)
	for _, mode := range []string{"incrementing", "timestamp+incrementing"} {
		b := sdktest.New(t, sqlconnect.Source(), db.with("mode", mode, "incrementing.column.name", "id", "timestamp.column.name", "at", "topic.prefix", "", "table.whitelist", "zero", "poll.interval.ms", "1"))
		s := b.Open()
		got := ""
		for _, r := range s.Read(2) {
			row := r.Value.Value.(*sdk.Struct)
			got += fmt.Sprint(row.Get("id"), " ", row.Get("day"), ", ")
		}
		s.Wait()
		s.Close()
		if got != "1 <nil>, 3 2024-01-15 00:00:00 +0000 UTC, " || len(b.Rejected) != 1 || !strings.Contains(b.Rejected[0].Error(), `"2024-00-15" is not a valid date`) {
			t.Errorf("%s: got %s, rejected %v", mode, got, b.Rejected)
		}
	}
}
