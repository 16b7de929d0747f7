package sql_test

import (
	"database/sql"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

const unavailable = "__debezium_unavailable_value"

// changeLog builds the records of a topic. A nil value is a tombstone.
type changeLog []sdk.Record

func (l *changeLog) add(topic string, id any, value map[string]any) {
	r := sdktest.Records(topic, sdk.Data{})[0]
	r.Offset, r.Key = int64(len(*l)), sdk.Data{Value: map[string]any{"id": id}}
	if value != nil {
		r.Value.Value = value
	}
	*l = append(*l, r)
}

// putWithin writes records in one Put, and fails if that takes more than tripsMax round trips.
func (d *database) putWithin(t *testing.T, records []sdk.Record, tripsMax int, more ...string) *sdktest.Bench {
	t.Helper()
	keys := d.with(append([]string{"insert.mode", "upsert", "pk.mode", "record_key", "delete.enabled", "true"},
		more...)...)
	trips := func() int { return 0 }
	if d.server != nil {
		proxy := sdktest.NewProxy(t, d.server.Port)
		keys["connection.url"] = strings.Replace(keys["connection.url"], fmt.Sprint(":", d.server.Port),
			fmt.Sprint(":", proxy.Port), 1)
		trips = proxy.RoundTrips
	}
	b := sdktest.New(t, sqlconnect.Sink(), keys)
	before := trips()
	if err := b.TryPut(records); err != nil {
		t.Fatal(err)
	}
	if n := trips() - before; n > tripsMax {
		t.Errorf("%d records took %d round trips, want at most %d", len(records), n, tripsMax)
	}
	return b
}

// TestChangesShareRoundTrips compares random changes of two tables with a model.
func TestChangesShareRoundTrips(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		for _, mode := range []string{"upsert", "update"} {
			random, tables := rand.New(rand.NewPCG(1, 2)), []string{mode + "_a", mode + "_b"}
			model, skipped := map[string]map[int64]string{}, 0
			for _, table := range tables {
				db.do(t, "CREATE TABLE "+table+" (id BIGINT PRIMARY KEY, n BIGINT NOT NULL, body TEXT)")
				model[table] = map[int64]string{}
				for id := range int64(150) {
					db.do(t, fmt.Sprintf("INSERT INTO %s VALUES (%d, -1, 'old')", table, id))
					model[table][id] = "-1|old"
				}
			}
			var log changeLog
			for n := range int64(2000) {
				table, id := tables[n/500%2], random.Int64N(200)
				if n >= 1800 {
					table = tables[n%2]
				}
				old, exists := model[table][id]
				sent := fmt.Sprint(`it's \?;`, n)
				stored := sent
				switch random.IntN(5) {
				case 0:
					log.add(table, id, nil)
					delete(model[table], id)
					continue
				case 1:
					sent, stored = unavailable, unavailable
					if exists {
						_, stored, _ = strings.Cut(old, "|")
					}
				}
				log.add(table, id, map[string]any{"n": n, "body": sent})
				if exists || mode == "upsert" {
					model[table][id] = fmt.Sprint(n, "|", stored)
				} else {
					skipped++
				}
			}
			b := db.putWithin(t, log, 150, "insert.mode", mode)
			if len(b.Rejected) > 0 || len(b.Skipped()) != skipped {
				t.Errorf("%s: rejected %v, and skipped %d instead of %d", mode, b.Rejected, len(b.Skipped()), skipped)
			}
			for _, table := range tables {
				var want []string
				for _, id := range slices.Sorted(maps.Keys(model[table])) {
					want = append(want, fmt.Sprint(id, "|", model[table][id], "|"))
				}
				if got := db.rows(t, "SELECT id, n, body FROM "+table+" ORDER BY id"); got != strings.Join(want, "\n") {
					t.Errorf("%s has\n%s\nwant\n%s", table, got, strings.Join(want, "\n"))
				}
			}
		}
	})
}

// TestDependentRows writes changes that are valid only in their order, and only if none is omitted.
func TestDependentRows(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE seats (id BIGINT PRIMARY KEY, seat BIGINT UNIQUE)")
		db.do(t, "CREATE TABLE staff (id BIGINT PRIMARY KEY, boss BIGINT, FOREIGN KEY (boss) REFERENCES staff (id))")
		var log changeLog
		for id := int64(0); id < 300; id += 3 {
			for _, c := range [][2]int64{{0, 0}, {1, 1}, {0, 2}, {1, 0}, {0, 1}} { // two rows swap their seats
				log.add("seats", id+c[0], map[string]any{"seat": id + c[1]})
			}
		}
		for id := int64(0); id < 300; id += 3 {
			log.add("staff", id, map[string]any{"boss": id})
			log.add("staff", id+1, map[string]any{"boss": id})
			log.add("staff", id+2, map[string]any{"boss": id + 1})
			log.add("staff", id+2, map[string]any{"boss": id})
			log.add("staff", id+1, nil)
		}
		b := db.putWithin(t, log, 150)
		got := db.rows(t, "SELECT COUNT(*) FROM seats WHERE seat = id + 1 - 2 * (id % 3) UNION ALL SELECT COUNT(*) "+
			"FROM staff WHERE boss = id - id % 3")
		if got != "200|\n200|" || len(b.Rejected) > 0 {
			t.Errorf("got %s, rejected %v", got, b.Rejected)
		}
	})
}

// TestRepeatedChanges delivers changes again whose older values conflict with the rows of the table.
func TestRepeatedChanges(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE desks (id BIGINT PRIMARY KEY, desk BIGINT UNIQUE)")
		var log changeLog
		log.add("desks", int64(1), map[string]any{"desk": int64(7)})
		log.add("desks", int64(1), nil)
		log.add("desks", int64(2), map[string]any{"desk": int64(7)})
		for range 2 {
			b := db.putWithin(t, log, 150)
			if got := db.rows(t, "SELECT id, desk FROM desks"); got != "2|7|" || len(b.Rejected) > 0 {
				t.Errorf("got %s, rejected %v", got, b.Rejected)
			}
		}
	})
}

// TestRepeatedHandover delivers a batch again in which a value passes from one row to another. Skipping only the
// conflicting change would leave that value in the first row.
func TestRepeatedHandover(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE desks (id BIGINT PRIMARY KEY, desk BIGINT UNIQUE)")
		var log changeLog
		for _, change := range [][2]int64{{2, 9}, {1, 5}, {1, 6}, {2, 5}, {1, 7}, {3, 6}} {
			log.add("desks", change[0], map[string]any{"desk": change[1]})
		}
		for range 2 {
			b := db.putWithin(t, log, 150)
			got := strings.ReplaceAll(db.rows(t, "SELECT desk FROM desks ORDER BY id"), "\n", "")
			if got != "7|5|6|" || len(b.Rejected) > 0 {
				t.Errorf("got %s, rejected %v", got, b.Rejected)
			}
		}
	})
}

// TestConflictOmitsOnlyItsChange checks that a trigger sees the changes around one that a later change replaces.
func TestConflictOmitsOnlyItsChange(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE watched (id BIGINT PRIMARY KEY, n BIGINT UNIQUE)")
		db.audit(t)
		var log changeLog
		for _, change := range [][2]int64{{1, 10}, {1, 11}, {2, 20}, {2, 11}, {2, 21}, {1, 12}} {
			log.add("watched", change[0], map[string]any{"n": change[1]})
		}
		b := db.putWithin(t, log, 150)
		got := db.rows(t, "SELECT n FROM audit ORDER BY at")
		if strings.ReplaceAll(got, "\n", "") != "10|11|20|21|12|" || len(b.Skipped()) != 1 || len(b.Rejected) > 0 {
			t.Errorf("the trigger saw %s; skipped %v, rejected %v", got, b.Skipped(), b.Rejected)
		}
	})
}

// TestSupersededEvents checks that an event with lost values releases its foreign key, but inserts no row and is
// never rejected.
func TestSupersededEvents(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE parts (id BIGINT PRIMARY KEY, whole BIGINT, body TEXT NOT NULL, "+
			"FOREIGN KEY (whole) REFERENCES parts (id))")
		db.do(t, "INSERT INTO parts VALUES (1, NULL, 'a'), (2, 1, 'b')")
		var log changeLog
		log.add("parts", int64(2), map[string]any{"whole": int64(2), "body": unavailable})
		log.add("parts", int64(3), map[string]any{"whole": int64(2), "body": unavailable})
		log.add("parts", int64(2), map[string]any{"whole": int64(9), "body": unavailable})
		for i := range log {
			log[i].Headers = []sdk.Header{{Name: "__moldau.superseded"}}
		}
		log.add("parts", int64(1), nil)
		b := db.putWithin(t, log, 150)
		if got := db.rows(t, "SELECT id, body FROM parts"); got != "2|b|" || len(b.Rejected) > 0 {
			t.Errorf("got %s, rejected %v", got, b.Rejected)
		}
	})
}

// TestLiteralsStayText checks that no setting of the session lets a value end its literal in MariaDB.
func TestLiteralsStayText(t *testing.T) {
	server := sdktest.MariaDB(t)
	pool, err := sql.Open("mysql", fmt.Sprintf("test:secret@tcp(127.0.0.1:%d)/test", server.Port))
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	db := &database{DB: pool, name: "mariadb"}
	db.do(t, "CREATE TABLE `a?``b` (id BIGINT PRIMARY KEY, `c?``'d` TEXT) CHARACTER SET utf8mb4")
	const text = `丐' ぁ'); SELECT 1; -- \'? \`
	settings := []string{"character_set_client=gbk", "character_set_client=sjis", "sql_mode='NO_BACKSLASH_ESCAPES'"}
	for _, setting := range settings {
		url := fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/test?sessionVariables=%s", server.Port, setting)
		db.keys = map[string]string{"connection.url": url, "connection.user": "test", "connection.password": "secret"}
		var log changeLog
		log.add("t", int64(1), nil)
		log.add("t", int64(1), map[string]any{"c?`'d": text})
		b := db.putWithin(t, log, 0, "table.name.format", "a?`b")
		if got := db.rows(t, "SELECT * FROM `a?``b`"); got != "1|"+text+"|" || len(b.Rejected) > 0 {
			t.Errorf("%s: got %s, rejected %v", setting, got, b.Rejected)
		}
	}
}

// audit makes triggers copy the column n of each change in the table watched to the table audit.
func (d *database) audit(t *testing.T) {
	t.Helper()
	d.do(t, "CREATE TABLE audit (at "+map[string]string{"postgresql": "SERIAL", "mariadb": "SERIAL",
		"sqlite": "INTEGER"}[d.name]+" PRIMARY KEY, n BIGINT)")
	for event, value := range map[string]string{"INSERT": "NEW.n", "UPDATE": "NEW.n", "DELETE": "-OLD.n"} {
		body := "BEGIN INSERT INTO audit (n) VALUES (" + value + "); END"
		if d.name == "postgresql" {
			d.do(t, "CREATE FUNCTION on_"+event+"() RETURNS trigger LANGUAGE plpgsql AS $$"+strings.Replace(body,
				"END", "RETURN NULL; END", 1)+"$$")
			body = "EXECUTE FUNCTION on_" + event + "()"
		}
		d.do(t, "CREATE TRIGGER on_"+event+" AFTER "+event+" ON watched FOR EACH ROW "+body)
	}
}

// TestTriggerOrder checks that a trigger sees every change, in the order of the records.
func TestTriggerOrder(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE watched (id BIGINT PRIMARY KEY, n BIGINT)")
		db.audit(t)
		var log changeLog
		for n, id := range []int64{1, 2, 3, 1, 1} {
			log.add("watched", id, map[string]any{"n": int64(n + 1)})
		}
		for _, id := range []int64{1, 3, 2} {
			log.add("watched", id, nil)
		}
		db.putWithin(t, log, 150)
		if got := strings.ReplaceAll(db.rows(t, "SELECT n FROM audit ORDER BY at"), "\n",
			""); got != "1|2|3|4|5|-5|-3|-2|" {
			t.Errorf("the trigger saw %s", got)
		}
	})
}

// TestKeyAliases checks that a delete does not pass an upsert whose key is the same in another notation.
func TestKeyAliases(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE prices (id DECIMAL(6,2) PRIMARY KEY, n BIGINT)")
		var log changeLog
		log.add("prices", "1.5", map[string]any{"n": int64(1)})
		log.add("prices", "1.50", nil)
		db.putWithin(t, log, 150)
		if got := db.rows(t, "SELECT id FROM prices"); got != "" {
			t.Errorf("the table has %s", got)
		}
	})
}

// TestRejectionInPipeline checks that only the failing records are rejected, and that they are found quickly.
func TestRejectionInPipeline(t *testing.T) {
	each(t, func(t *testing.T, db *database) {
		db.do(t, "CREATE TABLE checked (id BIGINT PRIMARY KEY, n BIGINT CHECK (n <> 701 AND n <> 1999), body TEXT)")
		var log changeLog
		for n := range int64(2000) {
			switch n % 5 {
			case 0:
				log.add("checked", n-1, nil)
			case 2:
				log.add("checked", n, map[string]any{"n": n, "body": unavailable})
			default:
				log.add("checked", n, map[string]any{"n": n, "body": ""})
			}
		}
		b := db.putWithin(t, log, 400)
		if len(b.Rejected) != 2 || !strings.HasPrefix(b.Rejected[0].Error(), "record 701:") ||
			!strings.HasPrefix(b.Rejected[1].Error(), "record 1999:") {
			t.Errorf("rejected %v", b.Rejected)
		}
		if got := db.rows(t, "SELECT COUNT(*), COUNT(body) FROM checked"); got != "1199|1199|" {
			t.Errorf("got %s", got)
		}
	})
}
