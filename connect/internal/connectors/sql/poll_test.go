package sql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk"
)

// fake is a database with one table. A query returns the rows after a given time, of which only a
// limited number can be read.
type fake struct {
	query func(ctx context.Context, after string) (rows *fakeRows, err error)
}

func (f *fake) Connect(context.Context) (driver.Conn, error) { return f, nil }
func (f *fake) Driver() driver.Driver                        { return nil }
func (f *fake) Prepare(string) (driver.Stmt, error)          { return nil, driver.ErrSkip }
func (f *fake) Begin() (driver.Tx, error)                    { return nil, driver.ErrSkip }
func (f *fake) Close() error                                 { return nil }
func (f *fake) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	if !strings.HasPrefix(query, "SELECT *") { // a search for NULL or late rows
		return &fakeRows{}, nil
	}
	after := ""
	if len(args) > 0 {
		after = args[0].Value.(string)
	}
	return f.query(ctx, after)
}

type fakeRows struct {
	next, end int
	broken    bool // fail after the last row
}

func (r *fakeRows) Columns() []string { return []string{"id", "at"} }
func (r *fakeRows) ColumnTypeDatabaseTypeName(i int) string {
	return []string{"INTEGER", "TIMESTAMP"}[i]
}
func (r *fakeRows) Close() error { return nil }
func (r *fakeRows) Next(into []driver.Value) error {
	if r.next == r.end {
		if r.broken {
			return io.ErrUnexpectedEOF
		}
		return io.EOF
	}
	into[0], into[1] = int64(r.next), timeOfRow(r.next)
	r.next++
	return nil
}

func timeOfRow(n int) string { return fmt.Sprintf("2024-02-29 12:00:%02d", n) }

func fakeSource(t *testing.T, f *fake) *source {
	values := map[string]string{"connection.url": "jdbc:sqlite:none", "mode": "timestamp", "timestamp.column.name": "at", "topic.prefix": "t", "query": "SELECT * FROM a", "batch.max.rows": "4"}
	config, wrong := sdk.NewConfig(Source().Config, values)
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	s := &source{dialect: sqlite(), db: sql.OpenDB(f), mode: "timestamp", noInstance: true, Task: &sdk.Task{
		Config: config, Logger: slog.New(slog.DiscardHandler), Now: time.Now,
		Sleep: func(context.Context, time.Duration) bool { return true }, Offset: func(map[string]any) map[string]any { return nil },
	}}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// TestBrokenConnection checks that rows that were read but not yet returned when the connection
// broke are read again.
func TestBrokenConnection(t *testing.T) {
	queries := 0
	s := fakeSource(t, &fake{func(_ context.Context, after string) (*fakeRows, error) {
		next := 0
		for next < 20 && timeOfRow(next) <= after {
			next++
		}
		queries++
		if queries < 4 {
			return &fakeRows{next, min(next+7, 20), true}, nil
		}
		return &fakeRows{next, 20, false}, nil
	}})
	got, errors := map[any]bool{}, 0
	for len(got) < 20 && errors < 10 && queries < 10 {
		records, err := s.Poll(t.Context())
		if err != nil {
			errors++
		}
		for _, t := range s.tables {
			t.due = time.Time{}
		}
		for _, r := range records {
			got[r.Value.Value.(*sdk.Struct).Get("id")] = true
		}
	}
	if len(got) != 20 || errors == 0 {
		t.Errorf("after %d errors %d of 20 rows are there", errors, len(got))
	}
}

// TestLockedTable checks that a task can stop while its query waits for a lock.
func TestLockedTable(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	s := fakeSource(t, &fake{func(ctx context.Context, _ string) (*fakeRows, error) {
		stop()
		<-ctx.Done()
		return nil, ctx.Err()
	}})
	if records, err := s.Poll(ctx); len(records) > 0 || err != nil {
		t.Errorf("got %v, %v", records, err)
	}
}
