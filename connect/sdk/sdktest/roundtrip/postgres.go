package roundtrip

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver pgx

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// Postgres starts a PostgreSQL server.
func Postgres(t *testing.T) *Engine {
	t.Helper()
	server := sdktest.Postgres(t)
	e := postgresAt(t, server.Port)
	if _, err := e.admin.ExecContext(t.Context(), "CREATE ROLE restricted LOGIN REPLICATION"); err != nil {
		t.Fatal(err)
	}
	e.server = server
	return e
}

func postgresAt(t *testing.T, port int) *Engine {
	t.Helper()
	s := &postgresServer{port: port}
	admin, err := s.connect("postgres")
	if err == nil {
		t.Cleanup(func() { _ = admin.Close() }) // the server stops next
		err = admin.QueryRowContext(t.Context(), "SELECT current_setting('server_version_num')::int / 10000").Scan(&s.version)
	}
	if err != nil {
		t.Fatal(err)
	}
	s.admin = admin.DB
	return &Engine{
		name: "postgres", quote: `"`, types: postgresTypes(s.version), row: columnType{name: "bigint"}, time: columnType{name: "timestamp"},
		encodings: []encoding{{"UTF8", "žluť 😀"}, {"UTF8", "日本語"}, {"LATIN1", "Müller"}, {"WIN1251", "Привет"}, {"EUC_JP", "日本語"}},
		shown:     "CAST(<column> AS <type>)::text", open: s.open, close: s.close, create: postgresTable,
		admin: admin.DB, at: postgresAt, life: postgresOperations(),
	}
}

type postgresServer struct {
	port, version int
	admin         *sql.DB
}

func (s *postgresServer) connect(name string) (Database, error) {
	db, err := sql.Open("pgx", fmt.Sprintf("postgres://postgres@127.0.0.1:%d/%s?sslmode=disable&client_encoding=UTF8&timezone=UTC&default_query_exec_mode=simple_protocol", s.port, name))
	return Database{DB: db, Name: name, URL: fmt.Sprintf("jdbc:postgresql://127.0.0.1:%d/%s", s.port, name), User: "postgres", Port: s.port}, err
}

// postgresSetup creates the types of a database. Its tables are in the schema app.
const postgresSetup = `CREATE EXTENSION hstore; CREATE TYPE mood AS ENUM ('sad', 'ok', 'a,b'); CREATE DOMAIN price AS numeric(12,3);
	CREATE TYPE pair AS (a int, b text); ALTER DATABASE %[1]s SET search_path = app, public; GRANT CREATE ON DATABASE %[1]s TO restricted`

// open reuses the databases of the lane, because a new database costs more than a seed.
func (s *postgresServer) open(ctx context.Context, c *Case, side int) (Database, error) {
	name := strings.ToLower(fmt.Sprintf("d%d_%d_%s", c.lane, side, c.encoding.name))
	db, err := s.connect(name)
	if err != nil {
		return db, err
	}
	var exists bool
	err = s.admin.QueryRowContext(ctx, "SELECT EXISTS (SELECT FROM pg_database WHERE datname = $1)", name).Scan(&exists)
	if err == nil && !exists {
		_, err = s.admin.ExecContext(ctx, fmt.Sprintf("CREATE DATABASE %s ENCODING '%s' LOCALE 'C' TEMPLATE template0", name, c.encoding.name))
		if err == nil {
			_, err = db.ExecContext(ctx, fmt.Sprintf(postgresSetup, name))
		}
	}
	if err == nil {
		_, err = db.ExecContext(ctx, `SET search_path = app, public; DROP PUBLICATION IF EXISTS dbz_publication, dbz_publication_inserts;
			DROP SCHEMA IF EXISTS app CASCADE; CREATE SCHEMA app; GRANT ALL ON SCHEMA app TO restricted`)
	}
	if err == nil && side == 0 && c.Random.IntN(4) == 0 {
		c.bystander = true
		c.note("CREATE TABLE bystander")
		_, err = db.ExecContext(ctx, "CREATE TABLE app.bystander AS SELECT 1 AS n")
	}
	return db, err
}

// close drops the replication slots as soon as the server has noticed that the worker is dead.
func (s *postgresServer) close(ctx context.Context, c *Case) error {
	// A slot stays active until the server notices that its client is gone, which it does not announce.
	return wait.Every(time.Minute, 100*time.Millisecond, func() error {
		_, err := s.admin.ExecContext(ctx, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE database = $1", c.From.Name)
		return err
	})
}

// postgresTable draws the options of a table, and returns the statements that create the table.
func postgresTable(c *Case, t *Table) []string {
	columns, keys := c.definitions(t, true)
	kind, include, suffix, more := "TABLE", "", "", ""
	option := c.Random.IntN(32)
	if c.ordinary && (option == 4 || option >= 10 && option <= 13) {
		option = -1
	}
	switch option {
	case 0, 1, 2:
		more = "ALTER TABLE <t> REPLICA IDENTITY FULL"
	case 3, 15:
		more = "CREATE UNIQUE INDEX <t>_row ON <t> (n, " + keys + "); ALTER TABLE <t> REPLICA IDENTITY USING INDEX <t>_row"
	case 4:
		more = "CREATE UNIQUE INDEX <t>_row ON <t> (n); ALTER TABLE <t> REPLICA IDENTITY USING INDEX <t>_row"
		t.alternateKey, c.mayReject = true, append(c.mayReject, "REPLICA IDENTITY")
	case 5, 6:
		include = " INCLUDE (" + TimeColumn + ")"
	case 7, 8:
		suffix = " PARTITION BY HASH (" + keys + ")"
		more = "CREATE TABLE <t>_0 PARTITION OF <t> FOR VALUES WITH (MODULUS 2, REMAINDER 0); CREATE TABLE <t>_1 PARTITION OF <t> FOR VALUES WITH (MODULUS 2, REMAINDER 1)"
	case 9:
		columns += ", derived bigint GENERATED ALWAYS AS (n * 2) STORED"
	case 10:
		columns, keys = columns+", derived bigint GENERATED ALWAYS AS (n / 20) STORED", "derived, "+keys
		t.alternateKey, c.mayReject = true, append(c.mayReject, "generated")
	case 11:
		more = "ALTER TABLE <t> ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY half ON <t> USING (n % 2 = 0)"
		c.From.User, c.mayReject = "restricted", append(c.mayReject, "row-level security")
	case 12: // the log has no changes of the table, so a warning is the best result
		kind, c.mayReject, c.mayWarn = "UNLOGGED TABLE", append(c.mayReject, "unlogged"), t.Name+" is unlogged"
	case 13: // the publication exists, but the table is not in it
		more, c.mayReject = "DROP PUBLICATION IF EXISTS dbz_publication; CREATE PUBLICATION dbz_publication", append(c.mayReject, "publication")
	case 14:
		suffix = " WITH (toast_tuple_target = 128, fillfactor = 10)"
	}
	statements := []string{fmt.Sprintf("CREATE %s %s (%s, PRIMARY KEY (%s)%s)%s", kind, t.Name, columns, keys, include, suffix), "ALTER TABLE " + t.Name + " OWNER TO restricted"}
	if more != "" {
		statements = append(statements, strings.ReplaceAll(more, "<t>", t.Name))
	}
	return statements
}

func postgresTypes(version int) []columnType {
	// google.protobuf.Timestamp ends with the year 9999.
	anyYear := func(c *Case) bool { return c.Micros || c.Format != "protobuf" }
	nan := func(c *Case) bool { return c.NaN }
	return []columnType{
		{name: "boolean", values: literals("true | false")},
		{name: "smallint", values: literals("0 | -32768 | 32767"), key: keyFormat("%d")},
		{name: "integer", values: literals("0 | -2147483648 | 2147483647"), key: keyFormat("-%d")},
		{name: "bigint", values: literals("0 | '-9223372036854775808' | 9223372036854775807 | 9007199254740993"), key: keyFormat("92233720368%08d")},
		{name: "real", values: literals("0.1 | '-0' | 3.4028235e38 | '1e-45' | 'NaN' | '-Infinity' | 16777216")},
		{name: "double precision", values: literals("0.1 | 0.30000000000000004 | 1.7976931348623157e308 | '5e-324' | 'NaN' | 'Infinity'")},
		{name: "numeric", values: literals("0 | 1.25 | -0.000000000000000000000000000000000001 | 123456789012345678901234567890.10"), key: keyFormat("%d.5")},
		{name: "numeric(30,10)", values: literals("0 | -1.5 | 99999999999999999999.9999999999"), key: keyFormat("10000000000000000000.%010d")},
		{name: "numeric(5,-2)", values: literals("0 | 1234500 | -100"), when: func(*Case) bool { return version >= 15 }},
		{name: "numeric", values: literals("'NaN' | 1.5"), when: nan},
		{name: "numeric(8,2)", values: literals("'NaN' | 1.5"), when: nan},
		{name: "price", values: literals("0.001 | -5")},
		{name: "money", values: literals("'0' | '-1234567.89' | '92233720368547758.07'")},
		{name: "text", values: literals(`'' | '<text>' | ' a ' | 'NULL' | 'it''s "\n" \' | E'tab\t\r\n'`), key: keyLetters},
		{name: "text", values: literals("'<large>' | '<text><large>' | 'short'"), large: true},
		{name: "varchar(20)", values: literals("'' | '<text>' | 'ends  '"), key: keyFormat("'k ''%d'")},
		{name: "char(12)", values: literals("'' | '<text>' | ' a'"), key: keyFormat("'%d'")},
		{name: "bytea", values: literals(`'' | '\x00' | '\x5c7800ff'`), key: keyFormat(`'\xff%08x'`)},
		{name: "bytea", values: literals(`'\x<large>' | '\x01'`), large: true},
		{name: "date", values: literals("'2024-02-29' | '1969-12-31' | '1582-10-10' | '0044-03-15 BC' | '12345-01-01' | 'infinity' | '-infinity'"), key: keyTime("'2006-01-02'", 24*time.Hour)},
		{name: "time(3)", values: literals("'00:00' | '23:59:59.999'")},
		{name: "time", values: literals("'00:00:00.000001' | '23:59:59.999999' | '24:00'"), when: micros},
		{name: "timetz", values: literals("'12:34:56.789+00' | '00:00+00'")},
		{name: "timestamp(3)", values: literals("'2024-02-29 12:00:00.123' | '1969-12-31 23:59:59.999' | '0001-01-01'"), key: keyTime("'2006-01-02 15:04:05.000'", time.Millisecond)},
		{name: "timestamp(3)", values: literals("'infinity' | '-infinity' | '0044-03-15 12:00 BC' | '10000-01-01'"), when: anyYear},
		{name: "timestamp", values: literals("'2024-02-29 12:00:00.123456' | '1899-12-31 23:59:59.999999' | 'infinity' | '-infinity'"), key: keyTime("'2006-01-02 15:04:05.000000'", time.Microsecond), when: micros},
		{name: "timestamptz", values: literals("'2024-10-27 02:30:00.000001+02' | '1800-01-01 00:00+05:30' | '0044-03-15 12:00+00 BC' | 'infinity' | '-infinity'"), key: keyTime("'2006-01-02 15:04:05Z'", time.Hour), when: micros},
		{name: "interval", values: literals("'0' | '02:00:00' | '-00:00:00.000001' | '3 days 04:05:06.789' | '-100000 hours'"), shown: "extract(epoch FROM %s::interval)::text"},
		{name: "uuid", values: literals("'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'"), key: keyFormat("'00000000-0000-0000-0000-%012d'")},
		{name: "jsonb", values: literals(`'null' | '"<text>"' | '{"a": [1.10, 12345678901234567890123, null]}'`)},
		{name: "jsonb", values: literals(`'{"a": "<large>"}' | '[]'`), large: true},
		{name: "json", values: literals(`'{"a": 1}' | '"\\"'`)},
		{name: "xml", values: literals("'<a b=\"c\"><text></a>'")},
		{name: "inet", values: literals("'192.0.2.1' | '2001:db8::/32'")},
		{name: "macaddr", values: literals("'08:00:2b:01:02:03'")},
		{name: "tsvector", values: literals("'a:1 b:2' | ''")},
		{name: "int4range", values: literals("'[1,5)' | 'empty' | '(,)'")},
		{name: "point", values: literals("'(0.1,-2)' | '(1e300,0)'")},
		{name: "circle", values: literals("'<(0,0),1.5>'")},
		{name: "mood", values: literals("'sad' | 'a,b'")},
		{name: "pair", values: literals(`'(1,"<text> x")' | '(,)'`)},
		{name: "hstore", values: literals(`'' | '"a"=>"<text>", "b\""=>NULL'`), shown: "hstore_to_jsonb(%s::text::hstore)::text", when: func(c *Case) bool { return !c.Changes }},
		{name: "bit(1)", values: literals("'0' | '1'"), shown: "%s::int::text", when: changes},
		{name: "bit(10)", values: literals("'0000000000' | '0000000101' | '1100000001'"), when: changes},
		{name: "integer[]", values: literals("'{}' | '{1,NULL,-2}' | '{NULL}'")},
		{name: "text[]", values: literals(`'{}' | '{""}' | '{"NULL",NULL,"a,b","{\"\\}","<text>"}'`)},
		{name: "text[]", values: literals(`'{<large>,a}' | '{a}'`), large: true},
		{name: "numeric[]", values: literals("'{1.10,NULL,-0.001}'")},
		{name: "float8[]", values: literals("'{0.1,NaN,-Infinity}'")},
		{name: "boolean[]", values: literals("'{t,f,NULL}'")},
		{name: "bytea[]", values: literals(`'{"\\x00ff",""}'`)},
		{name: "date[]", values: literals("'{2024-02-29,infinity}'")},
		{name: "timestamptz[]", values: literals(`'{"2024-02-29 12:00:00.123+00",-infinity}'`)},
		{name: "uuid[]", values: literals("'{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}'")},
		{name: "mood[]", values: literals(`'{sad,"a,b"}'`)},
	}
}
