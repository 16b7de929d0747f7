package sql_test

import (
	"fmt"
	"strings"
	"testing"

	sqlconnect "github.com/moldau/moldau/connect/internal/connectors/sql"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// fault is a state of a database. <t> is the table, and ; separates statements.
type fault struct {
	in, name, inject, heal string
	bad                    any  // a value of column v that the table never accepts
	held                   bool // the fault blocks the sink until its timeout
}

func faults() []fault {
	const all, servers = "postgresql mariadb sqlite", "postgresql mariadb"
	const trigger = "CREATE FUNCTION <t>() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN %s;END$$; CREATE %s FOR EACH ROW EXECUTE FUNCTION <t>()"
	raise := func(name, code, when string) fault {
		return fault{in: "postgresql", name: name, inject: fmt.Sprintf(trigger, "RAISE EXCEPTION USING ERRCODE = '"+code+"'", when), heal: "DROP TRIGGER f ON <t>"}
	}
	signal := func(name string, number int) fault {
		return fault{in: "mariadb", name: name, heal: "DROP TRIGGER <t>",
			inject: fmt.Sprint("CREATE TRIGGER <t> BEFORE INSERT ON <t> FOR EACH ROW SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = ", number)}
	}
	const before, atCommit = "TRIGGER f BEFORE INSERT ON <t>", "CONSTRAINT TRIGGER f AFTER INSERT ON <t> INITIALLY DEFERRED"
	return []fault{
		{in: all, name: "check constraint", bad: "bad"},
		{in: all, name: "missing table", inject: "ALTER TABLE <t> RENAME TO <t>_away", heal: "ALTER TABLE <t>_away RENAME TO <t>"},
		{in: servers, name: "revoked privilege", inject: "REVOKE INSERT ON <t> FROM writer", heal: "GRANT INSERT ON <t> TO writer"},
		{in: "postgresql", name: "NUL character", bad: "a\x00"},
		{in: "postgresql", name: "read-only", inject: "ALTER ROLE writer SET default_transaction_read_only = on", heal: "ALTER ROLE writer RESET ALL"},
		{in: "postgresql", name: "no login", inject: "ALTER ROLE writer NOLOGIN", heal: "ALTER ROLE writer LOGIN"},
		{in: "postgresql", name: "too many connections", inject: "ALTER ROLE writer CONNECTION LIMIT 0", heal: "ALTER ROLE writer CONNECTION LIMIT -1"},
		{in: "postgresql", name: "lock", inject: "BEGIN; LOCK <t> IN SHARE MODE", heal: "COMMIT", held: true},
		{in: "postgresql", name: "lost connection", inject: fmt.Sprintf(trigger, "PERFORM pg_terminate_backend(pg_backend_pid());RETURN NEW", atCommit), heal: "DROP TRIGGER f ON <t>"},
		{in: "postgresql", name: "failing trigger", inject: fmt.Sprintf(trigger, "RAISE EXCEPTION 'closed'", before), heal: "DROP TRIGGER f ON <t>"},
		raise("disk full", "53100", before), raise("deadlock", "40P01", before), raise("I/O error", "58030", before), raise("serialization failure", "40001", atCommit),
		{in: "mariadb", name: "max_allowed_packet", inject: "SET GLOBAL max_allowed_packet = 16384", bad: strings.Repeat("x", 20000)},
		{in: "mariadb", name: "read-only", inject: "SET GLOBAL read_only = ON", heal: "SET GLOBAL read_only = OFF"},
		{in: "mariadb", name: "no login", inject: "ALTER USER writer ACCOUNT LOCK", heal: "ALTER USER writer ACCOUNT UNLOCK"},
		{in: "mariadb", name: "lock", inject: "LOCK TABLES <t> READ", heal: "UNLOCK TABLES", held: true},
		signal("table full", 1114), signal("deadlock", 1213), signal("shutdown", 1053), signal("storage error", 1030),
		{in: "sqlite", name: "failing trigger", inject: "CREATE TRIGGER <t>_f BEFORE INSERT ON <t> BEGIN INSERT INTO nowhere VALUES (1);END", heal: "DROP TRIGGER <t>_f"},
	}
}

// testHostile checks that no fault of the database makes the sink commit a record that is not stored.
func testHostile(t *testing.T, db *database) {
	if db.name != "sqlite" {
		db.do(t, map[string]string{"postgresql": "CREATE ROLE writer LOGIN", "mariadb": "CREATE USER writer IDENTIFIED BY 'secret'"}[db.name])
	}
	if db.name == "mariadb" {
		db.do(t, "DELETE FROM mysql.global_priv WHERE user = ''") // anonymous users take precedence on localhost
		db.do(t, "FLUSH PRIVILEGES")
	}
	for i, f := range faults() {
		if !strings.Contains(f.in, db.name) {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			table := fmt.Sprint("hostile", i)
			conn, err := db.Conn(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			away := false
			run := func(statements string) func() {
				return func() {
					for text := range strings.SplitSeq(strings.ReplaceAll(statements, "<t>", table), "; ") {
						if _, err := conn.ExecContext(t.Context(), text); text != "" && err != nil {
							t.Fatal(text, err)
						}
					}
					away = strings.HasSuffix(statements, "_away")
				}
			}
			run("CREATE TABLE <t> (id INTEGER PRIMARY KEY, v TEXT CHECK (v <> 'bad'))")()
			if db.name != "sqlite" {
				run("GRANT ALL ON <t> TO writer")()
			}
			trial := sdktest.Trial{Connector: sqlconnect.Sink(), Inject: run(f.inject), Heal: run(f.heal)}
			trial.Config = db.with("connection.user", "writer", "insert.mode", "upsert", "pk.mode", "record_value", "pk.fields", "id", "max.retries", "0")
			if f.held {
				trial.Inject = func() { run(f.inject)(); trial.Config["query.timeout.ms"] = "50" }
				trial.Heal = func() { run(f.heal)(); delete(trial.Config, "query.timeout.ms") }
			}
			var values []sdk.Data
			for id := range 9 { // together, the rows exceed the smallest max_allowed_packet
				values = append(values, object("id", id, "v", strings.Repeat("v", 5000)))
			}
			if f.bad != nil {
				values[5], trial.Unwritable = object("id", 5, "v", f.bad), []int64{5}
			}
			trial.Records = sdktest.Records(table, values...)
			trial.Stored = func(r sdk.Record) bool {
				return db.rows(t, fmt.Sprintf("SELECT length(v) FROM %s%s WHERE id = %d", table, map[bool]string{true: "_away"}[away], r.Offset)) == "5000|"
			}
			trial.Run(t)
		})
	}
}

// testSlow checks that the sink splits a batch that can never complete within its timeout.
func testSlow(t *testing.T, db *database) {
	if db.name != "postgresql" {
		return
	}
	db.do(t, "CREATE TABLE slow (id INTEGER PRIMARY KEY)")
	db.do(t, `CREATE FUNCTION block_large() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		PERFORM pg_sleep(3600) FROM slow WHERE xmin = pg_current_xact_id()::xid HAVING count(*) > 4; RETURN NULL; END $$`)
	db.do(t, "CREATE TRIGGER block_large AFTER INSERT ON slow EXECUTE FUNCTION block_large()")
	var values []sdk.Data
	for id := range 8 {
		values = append(values, object("id", id))
	}
	b := sdktest.New(t, sqlconnect.Sink(), db.with("insert.mode", "upsert", "pk.mode", "record_value", "pk.fields", "id", "query.timeout.ms", "1000", "retry.backoff.ms", "0"))
	err := b.TryPut(sdktest.Records("slow", values...))
	if got := db.rows(t, "SELECT count(*) FROM slow"); err != nil || got != "8|" {
		t.Errorf("the table has %s rows, and the error is %v; want 8 rows", got, err)
	}
}
