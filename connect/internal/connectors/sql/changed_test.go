package sql_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

func startPolling(t *testing.T, db *database, table, mode string, more ...string) *polled {
	p := &polled{db: db, table: table, mode: mode, topic: map[string]string{}}
	p.Source = sdktest.New(t, sqlconnect.Source(), db.polling(table, mode, more...)).Open()
	t.Cleanup(func() { p.Close() })
	return p
}

// expectStop checks that the task fails, also after a restart. It then sets offset 1 or 2 of the error.
func (p *polled) expectStop(cause string, remedy int) {
	p.T.Helper()
	var offsets []string
	pattern := regexp.MustCompile(cause + `.* to (\S+) to read.* to (\S+) to skip`)
	for range 2 {
		p.restart()
		_, err := conntest.Poll(p.Source)
		offsets = pattern.FindStringSubmatch(fmt.Sprint(err))
		if offsets == nil {
			p.T.Fatalf("%s: got %v, want %s", p.mode, err, cause)
		}
	}
	offset, _ := sdk.ParseJSON([]byte(offsets[remedy]))
	for _, key := range sdk.SortedKeys(p.Offsets) {
		delete(p.Offsets, key)
		if offset != nil && strings.Contains(key, "protocol") {
			p.Offsets[key] = offset.(map[string]any)
		}
	}
	p.restart()
}

func testNewColumn(t *testing.T, db *database) {
	for i, mode := range []string{"incrementing", "timestamp"} {
		table := fmt.Sprint("widened", i)
		db.do(t, "CREATE TABLE "+table+" (id INTEGER, at TIMESTAMP NULL, v INTEGER)")
		p := startPolling(t, db, table, mode)
		p.insert(1, 3)
		p.expectRows("start", 3)
		db.do(t, "ALTER TABLE "+table+" ADD a INTEGER")
		db.do(t, "INSERT INTO "+table+" VALUES (4, '2024-01-02 00:00:00', 0, 1)")
		p.expectRows("a column without a default", 1)
		db.do(t, "ALTER TABLE "+table+" ADD b INTEGER DEFAULT 7")
		p.expectStop("the new column b has values", 1)
		p.expectRows("read again", 4)
		db.do(t, "ALTER TABLE "+table+" ADD c INTEGER DEFAULT 7")
		p.expectStop("the new column c has values", 2)
		p.expectRows("skip", 0)
	}
}

// testVanishingColumn checks that a task continues if a new column is dropped just before the task examines it.
func testVanishingColumn(t *testing.T, db *database) {
	if db.name != "postgresql" {
		return
	}
	db.do(t, `CREATE FUNCTION vanishes() RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN
		IF current_query() LIKE '%"a" IS NOT NULL%' THEN RAISE undefined_column; END IF; RETURN NULL; END $$`)
	db.do(t, "CREATE TABLE narrow (id INTEGER, at TIMESTAMP NULL, v INTEGER)")
	db.do(t, "CREATE VIEW vanishing AS TABLE narrow")
	p := startPolling(t, db, "narrow", "incrementing", "table.whitelist", "", "query", "TABLE vanishing",
		"topic.prefix", "narrow")
	p.insert(1, 3)
	p.expectRows("start", 3)
	db.do(t, "CREATE OR REPLACE VIEW vanishing AS SELECT *, vanishes() AS a FROM narrow")
	p.restart()
	if _, err := conntest.Poll(p.Source); !sdk.IsRetriable(err) {
		t.Fatalf("got %v, want a retry", err)
	}
	db.do(t, "DROP VIEW vanishing; CREATE VIEW vanishing AS TABLE narrow")
	p.insert(4, 4)
	p.expectRows("after the drop", 1)
}

func testRestartedSequence(t *testing.T, db *database) {
	if db.name == "sqlite" {
		return
	}
	kind, restart := "serial", " RESTART IDENTITY"
	if db.name == "mariadb" {
		kind, restart = "INTEGER AUTO_INCREMENT PRIMARY KEY", ""
	}
	db.do(t, "CREATE TABLE numbered (id "+kind+", v INTEGER)")
	db.do(t, "INSERT INTO numbered (v) VALUES (1), (2), (3)")
	p := startPolling(t, db, "numbered", "incrementing")
	p.expectRows("start", 3)
	db.do(t, "TRUNCATE numbered"+restart)
	p.expectRows("an empty table", 0)
	db.do(t, "INSERT INTO numbered (v) VALUES (4), (5), (6)")
	p.expectRows("the same IDs", 3)
	db.do(t, "TRUNCATE numbered"+restart)
	db.do(t, "INSERT INTO numbered (v) VALUES (7), (8)")
	p.expectStop("the sequence of id was restarted", 1)
	p.expectRows("read again", 2)
	if db.name == "mariadb" {
		return
	}
	db.do(t, "ALTER SEQUENCE numbered_id_seq RESTART WITH 100; INSERT INTO numbered (v) VALUES (9)")
	p.expectRows("a higher start", 1)
	db.do(t, "SELECT setval('numbered_id_seq', 50)")
	p.expectStop("the sequence of id was restarted", 2)
	p.expectRows("skip", 0)
}

// testAlteredSequence changes options of a sequence, which gives it a new file as a restart does.
func testAlteredSequence(t *testing.T, db *database) {
	if db.name != "postgresql" {
		return
	}
	db.do(t, "CREATE TABLE cached (id serial, v INTEGER); INSERT INTO cached (v) VALUES (1), (2), (3)")
	db.do(t, "CREATE ROLE uncounting LOGIN; GRANT SELECT ON cached TO uncounting")
	owner := startPolling(t, db, "cached", "incrementing")
	reader := startPolling(t, db, "cached", "incrementing", "connection.user", "uncounting")
	expectRows := func(step string, want int) {
		t.Helper()
		owner.expectRows(step, want)
		reader.expectRows(step+", without a privilege on the sequence", want)
	}
	expectRows("start", 3)
	db.do(t, "UPDATE cached SET v = 0 WHERE id = 3; ALTER SEQUENCE cached_id_seq CACHE 5")
	expectRows("update and cache", 0)
	db.do(t, "UPDATE cached SET v = 9 WHERE id > 1; ALTER SEQUENCE cached_id_seq AS bigint CACHE 1")
	db.do(t, "INSERT INTO cached (v) VALUES (4)")
	expectRows("update and type", 1)
	db.do(t, "UPDATE cached SET v = 8 WHERE id = 4")
	db.do(t, "ALTER SEQUENCE cached_id_seq RESTART WITH 100")
	expectRows("update and a higher start", 0)
	db.do(t, "DELETE FROM cached; ALTER SEQUENCE cached_id_seq RESTART CACHE 2")
	db.do(t, "INSERT INTO cached (v) SELECT generate_series(11, 20)")
	owner.expectStop("the sequence of id was restarted", 1)
	reader.expectStop("the sequence of id was restarted", 1)
	expectRows("read again", 10)
}

// testRepeatedHour polls in a time zone whose daylight saving time ends in half an hour.
func testRepeatedHour(t *testing.T, db *database) {
	end := time.Now().UTC().Add(30 * time.Minute)
	local, config := end.Add(time.Hour), db.polling("autumn", "timestamp")
	switch db.name {
	case "sqlite":
		return
	case "postgresql":
		day := local.YearDay() - 1
		zone := fmt.Sprintf("STD0DST,%d,%d/%s", (day+180)%365, day, local.Format(time.TimeOnly))
		config["connection.url"] += "?options=-c%20timezone=" + zone
		db.do(t, "CREATE TABLE autumn (id INTEGER, at TIMESTAMP)")
	default:
		db.do(t, "INSERT INTO mysql.time_zone VALUES (9000, 'N')")
		db.do(t, "INSERT INTO mysql.time_zone_name VALUES ('Autumn', 9000)")
		db.do(t, "INSERT INTO mysql.time_zone_transition_type VALUES (9000, 0, 0, 0, 'S'), (9000, 1, 3600, 1, 'D')")
		db.do(t, "INSERT INTO mysql.time_zone_transition VALUES (9000, 86400, 1), (9000, ?, 0)", end.Unix())
		db.do(t, "SET GLOBAL time_zone = 'Autumn'")
		defer db.do(t, "SET GLOBAL time_zone = DEFAULT")
		db.do(t, "CREATE TABLE autumn (id INTEGER, at DATETIME)")
	}
	for id, age := range []time.Duration{100 * time.Minute, 40 * time.Minute} {
		db.do(t, fmt.Sprintf("INSERT INTO autumn VALUES (%d, '%s')", id, local.Add(-age).Format(time.DateTime)))
	}
	s := sdktest.New(t, sqlconnect.Source(), config).Open()
	defer s.Close()
	if got := ids(s.Read(1)); got != "0 " {
		t.Errorf("got the rows %s, want only the one before the repeated hour", got)
	}
}

func testSQLiteSequence(t *testing.T, db *database) {
	if db.name != "sqlite" {
		return
	}
	db.do(t, "CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT, v INTEGER)")
	db.do(t, "INSERT INTO counted (v) VALUES (1), (2), (3)")
	p := startPolling(t, db, "counted", "incrementing")
	p.expectRows("start", 3)
	db.do(t, "DELETE FROM counted; DELETE FROM sqlite_sequence WHERE name = 'counted'")
	db.do(t, "INSERT INTO counted (v) VALUES (4), (5)")
	_, err := conntest.Poll(p.Source)
	if !strings.Contains(fmt.Sprint(err), "the sequence of id was restarted") {
		t.Errorf("got %v", err)
	}
}
