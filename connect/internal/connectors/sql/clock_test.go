package sql_test

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// do runs a statement.
func (d *database) do(t *testing.T, text string, args ...any) {
	t.Helper()
	if _, err := d.Exec(text, args...); err != nil {
		t.Fatal(text, err)
	}
}

// TestSQLiteTimes checks that rows in each SQLite time format are read once, including rows from
// the current day, and that new rows arrive.
func TestSQLiteTimes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	opened, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	db := &database{opened, map[string]string{"connection.url": "jdbc:sqlite:" + file}, "sqlite", nil}
	minute := time.Now().UTC().Truncate(time.Minute).Add(-2 * time.Minute)
	forms := map[string]func(at time.Time) any{
		"milliseconds":    func(at time.Time) any { return at.UnixMilli() },
		"text":            func(at time.Time) any { return at.Format("2006-01-02 15:04:05.999999") },
		"text with a T":   func(at time.Time) any { return at.Format("2006-01-02T15:04:05.999999") },
		"text with a Z":   func(at time.Time) any { return at.Format(time.RFC3339Nano) },
		"text in a zone":  func(at time.Time) any { return at.In(time.FixedZone("", -11*3600)).Format(time.RFC3339Nano) },
		"text of Go":      func(at time.Time) any { return at.String() + " m=+0.1" },
		"text to minutes": func(at time.Time) any { return at.Format("2006-01-02 15:04") },
	}
	for form, write := range forms {
		for _, mode := range []string{"timestamp", "timestamp+incrementing"} {
			t.Run(form+" "+mode, func(t *testing.T) {
				db.do(t, `DROP TABLE IF EXISTS a`)
				db.do(t, `CREATE TABLE a (id INTEGER PRIMARY KEY, at TIMESTAMP)`)
				insert := func(id int, at time.Time) {
					t.Helper()
					db.do(t, `INSERT INTO a VALUES (?, ?)`, id, write(at))
				}
				insert(1, minute.AddDate(0, 0, -1))
				insert(2, minute)
				b := sdktest.New(t, sqlconnect.Source(), db.with("mode", mode, "incrementing.column.name", "id", "timestamp.column.name", "at", "topic.prefix", "", "poll.interval.ms", "1"))
				s := b.Open()
				defer s.Close()
				all := s.Read(2)
				insert(3, minute.Add(time.Minute))
				all = append(all, s.Read(1)...)
				var got []string
				for _, r := range all {
					row := r.Value.Value.(*sdk.Struct)
					got = append(got, fmt.Sprint(row.Get("id"), " ", row.Get("at")))
				}
				want := []string{fmt.Sprint("1 ", minute.AddDate(0, 0, -1)), fmt.Sprint("2 ", minute), fmt.Sprint("3 ", minute.Add(time.Minute))}
				if fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}

// TestServerZone checks that rows arrive immediately even if the server's clock is hours ahead or
// behind, regardless of how the column is filled.
func TestServerZone(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		zones := map[string]string{}
		types := "DATETIME(6)"
		switch url := db.keys["connection.url"]; {
		case strings.Contains(url, "sqlite"):
			return // SQLite has no time zones
		case strings.Contains(url, "mariadb"):
			zones["+05:00"], zones["-05:00"] = "SET GLOBAL time_zone='+05:00'", "SET GLOBAL time_zone='-05:00'"
		default:
			types = "TIMESTAMP"
			zones["+05:00"], zones["-05:00"] = "ALTER ROLE postgres SET timezone='<+05:00>-05:00'", "ALTER ROLE postgres SET timezone='<-05:00>+05:00'"
		}
		for zone, set := range zones {
			db.do(t, set)
			db.SetMaxIdleConns(0) // the setting applies to new connections
			db.do(t, `DROP TABLE IF EXISTS a`)
			db.do(t, `CREATE TABLE a (id INTEGER PRIMARY KEY, made `+types+` NULL, at `+types+` DEFAULT CURRENT_TIMESTAMP, moment TIMESTAMP DEFAULT CURRENT_TIMESTAMP)`)
			db.do(t, `INSERT INTO a (id) VALUES (1), (2)`)
			for _, more := range [][]string{{"timestamp.column.name", "at"}, {"timestamp.column.name", "moment"}, {"timestamp.column.name", "made,at"}, {"timestamp.column.name", "at", "db.timezone", zone}} {
				b := sdktest.New(t, sqlconnect.Source(), db.with(append(more, "mode", "timestamp+incrementing", "incrementing.column.name", "id", "topic.prefix", "", "table.whitelist", "a", "poll.interval.ms", "10")...))
				s := b.Open()
				rows := s.Read(2)
				if at := rows[0].Value.Value.(*sdk.Struct).Get("at").(time.Time); len(more) > 2 && time.Since(at).Abs() > time.Hour {
					t.Errorf("%s: with its zone set the time is %v", zone, at)
				}
				s.Close()
			}
		}
	})
}
