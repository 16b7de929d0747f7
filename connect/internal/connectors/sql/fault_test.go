package sql

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/sdk"
)

// TestWrongRow checks that a row is rejected only for errors caused by its own values.
func TestWrongRow(t *testing.T) {
	pg := func(code string) error { return fmt.Errorf("write: %w", &pgconn.PgError{Code: code}) }
	my := func(number uint16, state string) error {
		e := &mysql.MySQLError{Number: number}
		copy(e.SQLState[:], state)
		return e
	}
	for want, all := range map[bool][]error{
		true:  {pg("22P02"), pg("23505"), my(1062, "23000"), my(1366, "HY000"), fmt.Errorf("constraint failed: UNIQUE"), fmt.Errorf("unable to encode 1 into text")},
		false: {pg("28P01"), pg("25006"), pg("42501"), pg("42P01"), pg("57P01"), my(1045, "28000"), my(1142, "42000"), my(1146, "42S02"), io.ErrUnexpectedEOF},
	} {
		for _, err := range all {
			if isRowError(classify(err)) != want {
				t.Errorf("%v: about the row is %v", classify(err), !want)
			}
		}
	}
}

// TestRejected checks that a missing table fails the task, and that a row that does not fit the
// table is rejected individually.
func TestRejected(t *testing.T) {
	config, wrong := sdk.NewConfig(Sink().Config, map[string]string{"connection.url": "jdbc:sqlite:" + t.TempDir() + "/a.db"})
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	var rejected []string
	to, err := Sink().OpenSink(t.Context(), &sdk.Task{Config: config, Now: time.Now, Logger: slog.New(slog.DiscardHandler), Reject: func(_ context.Context, _ sdk.Record, reason error) error {
		rejected = append(rejected, reason.Error())
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	records := []sdk.Record{{Topic: "a", Value: sdk.Data{Value: map[string]any{"n": int64(1)}}}, {Topic: "a", Value: sdk.Data{Value: map[string]any{"n": int64(-1)}}}}
	if err := to.Put(t.Context(), records); err == nil || !strings.Contains(err.Error(), "table a does not exist") || len(rejected) > 0 {
		t.Errorf("without its table it ends with %v, and gives up %q", err, rejected)
	}
	if _, err := to.(*sink).db.Exec("CREATE TABLE a (n INTEGER CHECK (n > 0))"); err != nil {
		t.Fatal(err)
	}
	if err := to.Put(t.Context(), records); err != nil || len(rejected) != 1 || !strings.Contains(rejected[0], "constraint failed") {
		t.Errorf("a row that does not fit: %v, gives up %q", err, rejected)
	}
}
