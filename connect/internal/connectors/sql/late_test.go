package sql_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// insertAt inserts rows whose times are in the order of their IDs.
func (d *database) insertAt(t *testing.T, table string, ids ...int) {
	var rows []string
	for _, id := range ids {
		rows = append(rows, fmt.Sprintf("(%d, '2024-01-01 00:00:%02[1]d')", id))
	}
	d.do(t, "INSERT INTO "+table+" VALUES "+strings.Join(rows, ","))
}

// testLateAfterRestart lets rows appear while the task is down, and kills the task among them.
func testLateAfterRestart(t *testing.T, db *database) {
	for i, mode := range []string{"incrementing", "timestamp", "timestamp+incrementing"} {
		table := fmt.Sprint("restarted", i)
		db.do(t, "CREATE TABLE "+table+" (id INTEGER, at TIMESTAMP NULL)")
		db.insertAt(t, table, 2, 3, 6, 8)
		b := sdktest.New(t, sqlconnect.Source(), db.polling(table, mode, "batch.max.rows", "1"))
		s := b.Open()
		got := ids(s.Read(4))
		db.insertAt(t, table, 1, 4, 5, 7, 9)
		for range 5 {
			s.Close()
			s = b.Open()
			got += ids(s.Read(1))
		}
		s.Close()
		s = b.Open()
		s.Wait()
		s.Close()
		if got != "2 3 6 8 1 4 5 7 9 " {
			t.Errorf("%s: got %s", mode, got)
		}
	}
}

// testVeryLate lets a row appear after its neighbors have left the window, and applies both remedies.
func testVeryLate(t *testing.T, db *database) {
	db.do(t, "CREATE TABLE overdue (id INTEGER, at TIMESTAMP NULL)")
	db.insertAt(t, "overdue", 1, 3, 5, 6)
	now, connector := time.Now(), sqlconnect.Source()
	open := connector.OpenSource
	connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		task.Now = func() time.Time { return now }
		return open(ctx, task)
	}
	b := sdktest.New(t, connector, db.polling("overdue", "incrementing"))
	s := b.Open()
	s.Read(4)
	now = now.Add(time.Hour)
	db.insertAt(t, "overdue", 4)
	if got := ids(s.Read(1)); got != "4 " {
		t.Errorf("after a pause: got %s", got)
	}
	db.do(t, "DELETE FROM overdue WHERE id = 1")
	for id := 7; id < 10; id++ {
		now = now.Add(time.Hour)
		db.insertAt(t, "overdue", id)
		s.Read(1)
	}
	s.Close()
	db.insertAt(t, "overdue", 2)
	s = b.Open()
	_, err := s.Task.Poll(t.Context())
	s.Close()
	remedies := regexp.MustCompile(`1 rows have appeared.* to (\S+) to read.* to (\S+) to skip`)
	offsets := remedies.FindStringSubmatch(fmt.Sprint(err))
	if offsets == nil {
		t.Fatalf("got %v", err)
	}
	db.insertAt(t, "overdue", 10)
	keys := sdk.SortedKeys(b.Offsets)
	key := keys[slices.IndexFunc(keys, func(key string) bool { return strings.Contains(key, "protocol") })]
	for i, want := range []string{"2 3 4 5 6 7 8 9 10 ", "10 "} {
		offset, _ := sdk.ParseJSON([]byte(offsets[i+1]))
		clear(b.Offsets)
		b.Offsets[key], _ = offset.(map[string]any)
		s = b.Open()
		if got := ids(s.Read(1)); got != want {
			t.Errorf("the offset %s: got %s", offsets[i+1], got)
		}
		s.Close()
	}
}

// testLongTransaction commits a row after hours, and deletes another one, so that no count shows it.
func testLongTransaction(t *testing.T, db *database) {
	if db.name != "postgresql" {
		return
	}
	db.do(t, "CREATE TABLE slow_commit (id INTEGER, at TIMESTAMP NULL)")
	tx, err := db.Begin()
	conntest.Check(t, err)
	_, err = tx.Exec("INSERT INTO slow_commit VALUES (1)")
	conntest.Check(t, err)
	now, connector := time.Now(), sqlconnect.Source()
	open := connector.OpenSource
	connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
		task.Now = func() time.Time { return now }
		return open(ctx, task)
	}
	s := sdktest.New(t, connector, db.polling("slow_commit", "incrementing")).Open()
	defer s.Close()
	for id := 2; id < 6; id++ {
		now = now.Add(time.Hour)
		db.insertAt(t, "slow_commit", id)
		s.Read(1)
	}
	_, err = tx.Exec("DELETE FROM slow_commit WHERE id = 2; INSERT INTO slow_commit VALUES (6)")
	conntest.Check(t, errors.Join(err, tx.Commit()))
	now = now.Add(time.Hour)
	if got := ids(s.Read(1)); got != "1 6 " {
		t.Errorf("got %s", got)
	}
}

// testHiddenLateRow lets a row appear before the window while another one disappears, which leaves the count as it is.
func testHiddenLateRow(t *testing.T, db *database) {
	for i, mode := range []string{"incrementing", "timestamp"} {
		table := fmt.Sprint("hidden", i)
		db.do(t, "CREATE TABLE "+table+" (id INTEGER, at TIMESTAMP NULL)")
		db.insertAt(t, table, 1, 3, 4)
		now, connector := time.Now(), sqlconnect.Source()
		open := connector.OpenSource
		connector.OpenSource = func(ctx context.Context, task *sdk.Task) (sdk.SourceTask, error) {
			task.Now = func() time.Time { return now }
			return open(ctx, task)
		}
		s := sdktest.New(t, connector, db.polling(table, mode)).Open()
		s.Read(3)
		db.do(t, "DELETE FROM "+table+" WHERE id = 4")
		for id := 5; id < 9; id++ {
			now = now.Add(time.Hour)
			db.insertAt(t, table, id)
			s.Read(1)
		}
		db.do(t, "DELETE FROM "+table+" WHERE id = 1")
		db.insertAt(t, table, 2)
		now = now.Add(time.Hour)
		_, err := s.Task.Poll(t.Context())
		s.Close()
		if !strings.Contains(fmt.Sprint(err), "1 rows have appeared") {
			t.Errorf("%s: got %v", mode, err)
		}
	}
}
