package postgres_test

import (
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/internal/connectors/postgres"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

func connect(t *testing.T, server *sdktest.Server) func(text string) {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d user=postgres dbname=postgres sslmode=disable", server.Port))
	if err != nil {
		t.Fatal(err)
	}
	return func(text string) {
		t.Helper()
		if _, err := conn.Exec(t.Context(), text).ReadAll(); err != nil {
			t.Fatal(text, err)
		}
	}
}

func config(server *sdktest.Server, more ...string) map[string]string {
	c := map[string]string{
		"database.hostname": "127.0.0.1", "database.port": strconv.Itoa(server.Port), "database.user": "postgres", "database.dbname": "postgres", "topic.prefix": "shop", "poll.interval.ms": "50",
	}
	for i := 0; i < len(more); i += 2 {
		c[more[i]] = more[i+1]
	}
	return c
}

// text formats an event on one line: topic, key, op, before, after, snapshot.
func text(t *testing.T, r *sdk.Record) string {
	t.Helper()
	part := func(d sdk.Data) string {
		b, err := sdk.JSON{}.Append(nil, d)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	out := r.Topic + " " + part(r.Key)
	v, ok := r.Value.Value.(*sdk.Struct)
	if !ok {
		return out + " tombstone"
	}
	return fmt.Sprintf("%s %s %s %s %s", out, v.Get("op"), part(sdk.Data{Value: v.Get("before")}), part(sdk.Data{Value: v.Get("after")}), v.Get("source").(*sdk.Struct).Get("snapshot"))
}

func texts(t *testing.T, records []sdk.Record) string {
	t.Helper()
	var out []string
	for i := range records {
		out = append(out, text(t, &records[i]))
	}
	return strings.Join(out, "\n")
}

// TestEvents checks the snapshot and every kind of change against Debezium's event format.
func TestEvents(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE a (id int PRIMARY KEY, name text, at timestamp, price numeric(8,2) NOT NULL DEFAULT 0, tags text[])`)
	exec(`INSERT INTO a VALUES (1, 'Ana', '2024-02-29 12:00:00.5', 1.50, '{a,"b, c",NULL}'), (2, NULL, NULL, -2, NULL)`)
	b := sdktest.New(t, postgres.Source(), config(server))
	s := b.Open()
	got := texts(t, s.Read(2))
	want := `shop.public.a {"id":1} r null {"id":1,"name":"Ana","at":1709208000500000,"price":1.50,"tags":["a","b, c",null]} first
shop.public.a {"id":2} r null {"id":2,"name":null,"at":null,"price":-2.00,"tags":null} last`
	if got != want {
		t.Errorf("snapshot:\n%s\nwant\n%s", got, want)
	}
	exec(`BEGIN; INSERT INTO a VALUES (3, 'ž', NULL, 3, NULL); UPDATE a SET name = 'Eva' WHERE id = 2; UPDATE a SET id = 4 WHERE id = 3; DELETE FROM a WHERE id = 1; COMMIT`)
	exec(`ALTER TABLE a ADD COLUMN more bool; UPDATE a SET more = true WHERE id = 2`)
	got = texts(t, s.Read(8))
	want = `shop.public.a {"id":3} c null {"id":3,"name":"ž","at":null,"price":3.00,"tags":null} false
shop.public.a {"id":2} u null {"id":2,"name":"Eva","at":null,"price":-2.00,"tags":null} false
shop.public.a {"id":3} d {"id":3,"name":null,"at":null,"price":0.00,"tags":null} null false
shop.public.a {"id":3} tombstone
shop.public.a {"id":4} c null {"id":4,"name":"ž","at":null,"price":3.00,"tags":null} false
shop.public.a {"id":1} d {"id":1,"name":null,"at":null,"price":0.00,"tags":null} null false
shop.public.a {"id":1} tombstone
shop.public.a {"id":2} u null {"id":2,"name":"Eva","at":null,"price":-2.00,"tags":null,"more":true} false`
	if got != want {
		t.Errorf("changes:\n%s\nwant\n%s", got, want)
	}
	s.Close()
	exec(`INSERT INTO a VALUES (9, 'while the task was down', NULL, 0, NULL)`)
	server.Stop()
	server.Start()
	s = b.Open()
	if got := texts(t, s.Read(1)); !strings.HasPrefix(got, `shop.public.a {"id":9} c`) {
		t.Errorf("after a restart: %s", got)
	}
	s.Close()

	// A key change produces three records. If only the first was stored, all three are delivered
	// again.
	stored := maps.Clone(b.Offsets)
	exec = connect(t, server)
	exec(`UPDATE a SET id = 10 WHERE id = 9`)
	first := b.KillSource(0, 1, func(all []sdk.Record) bool { return len(all) == 3 })
	if b.Offsets = stored; first[0].SourcePartition != nil {
		b.Offsets[sdk.PartitionKey(first[0].SourcePartition)] = first[0].SourceOffset
	}
	exec(`INSERT INTO a VALUES (11, 'after', NULL, 0, NULL)`)
	s = b.Open()
	if got, want := texts(t, s.Read(4)), texts(t, first); !strings.HasPrefix(got, want) {
		t.Errorf("after the first record of a change:\n%s\nwant\n%s", got, want)
	}
	s.Close()
}

// TestOnlySnapshot checks that the server retains no WAL when no streaming follows the snapshot.
func TestOnlySnapshot(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a SELECT generate_series(1, 5)`)
	b := sdktest.New(t, postgres.Source(), config(server, "snapshot.mode", "initial_only", "snapshot.fetch.size", "2"))
	rows := b.KillSource(3, 1, func(all []sdk.Record) bool { return strings.Contains(texts(t, all), `{"id":5}`) })
	if got := texts(t, rows); !strings.Contains(got, `{"id":1} r`) {
		t.Errorf("the snapshot has\n%s", got)
	}
	exec(`DO $$ BEGIN IF EXISTS (SELECT 1 FROM pg_replication_slots) THEN RAISE 'there is a slot'; END IF; END $$`)
	s := b.Open()
	if again, err := s.Task.Poll(t.Context()); err != nil || len(again) > 0 {
		t.Errorf("after the snapshot come %d records: %v", len(again), err)
	}
	s.Close()
}

// TestKilled checks that a hundred crashes during snapshots, transactions and bulk loads lose
// nothing. The last value of each key must match the table.
func TestKilled(t *testing.T) {
	const rows = 3000
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE a (id int PRIMARY KEY, v int); CREATE TABLE b (v int)`)
	exec(fmt.Sprintf(`INSERT INTO a SELECT n, 0 FROM generate_series(1, %d) n; INSERT INTO b SELECT generate_series(1, 500)`, rows))
	b := sdktest.New(t, postgres.Source(), config(server, "snapshot.fetch.size", "100", "max.batch.size", "100"))
	keyed := func(all []sdk.Record) map[int32]int32 {
		out := map[int32]int32{}
		for _, r := range all {
			if v, ok := r.Value.Value.(*sdk.Struct); ok && r.Topic == "shop.public.a" {
				after, _ := v.Get("after").(*sdk.Struct)
				if after != nil {
					out[after.Get("id").(int32)] = after.Get("v").(int32)
				} else {
					delete(out, r.Key.Value.(*sdk.Struct).Get("id").(int32))
				}
			}
		}
		return out
	}
	seen := b.KillSource(50, 1, func(all []sdk.Record) bool { return len(keyed(all)) == rows && len(all) >= rows+500 })
	for i := 1; i <= 3; i++ {
		exec(fmt.Sprintf(`UPDATE a SET v = %d WHERE id %% 3 = 0`, i))
	}
	exec(fmt.Sprintf(`COPY (SELECT n, 7 FROM generate_series(%d, %d) n) TO '%s/rows'; COPY a FROM '%s/rows'; DELETE FROM a WHERE id <= 10`, rows+1, 2*rows, server.Dir, server.Dir))
	seen = append(seen, b.KillSource(50, 2, func(all []sdk.Record) bool {
		now := keyed(append(seen[:len(seen):len(seen)], all...))
		_, first := now[10]
		return !first && len(now) == 2*rows-10
	})...)
	for id, v := range keyed(seen) {
		want := int32(0)
		switch {
		case id > rows:
			want = 7
		case id%3 == 0:
			want = 3
		}
		if v != want {
			t.Fatalf("row %d has %d, want %d", id, v, want)
		}
	}
}

// TestValidation checks that each problem is reported with its property and its remedy.
func TestValidation(t *testing.T) {
	server := sdktest.Postgres(t)
	exec := connect(t, server)
	exec(`CREATE TABLE a (id int PRIMARY KEY); CREATE ROLE plain LOGIN; CREATE ROLE repl LOGIN REPLICATION; CREATE PUBLICATION dbz_publication FOR TABLE a;
		CREATE SCHEMA away; CREATE TABLE away.b (id int PRIMARY KEY); CREATE ROLE reads LOGIN REPLICATION; GRANT SELECT ON a, away.b TO reads; CREATE ROLE makes LOGIN REPLICATION; GRANT SELECT ON a TO makes; GRANT CREATE ON DATABASE postgres TO makes`)
	own := config(server, "publication.name", "own", "publication.autocreate.mode", "filtered", "table.include.list", "public.a")
	for _, c := range []struct {
		config                    map[string]string
		key, value, wantKey, want string
	}{
		{own, "database.user", "reads", "database.user", `GRANT CREATE ON DATABASE "postgres" TO "reads"`},
		{own, "database.user", "makes", "publication.autocreate.mode", `CREATE PUBLICATION "own" FOR TABLE "public"."a"`},
		{config(server, "table.include.list", "away.b"), "database.user", "reads", "database.user", `GRANT USAGE ON SCHEMA "away" TO "reads"`},
		{config(server), "database.user", "plain", "database.user", `ALTER ROLE "plain" REPLICATION`},
		{config(server, "table.include.list", "public.a"), "database.user", "repl", "database.user", `GRANT SELECT ON "public"."a" TO "repl"`},
		{config(server), "database.user", "nobody", "database.password", "rejected"},
		{config(server), "database.hostname", "db..shop", "database.hostname", "cannot resolve the host db..shop"}, // an invalid name, so no DNS query is sent
		{config(server), "database.dbname", "nix", "database.dbname", "database nix does not exist"},
		{config(server), "table.include.list", "a", "table.include.list", "no table is included"},
		{config(server), "table.include.list", "public.(a", "table.include.list", "not a valid regular expression"},
	} {
		c.config[c.key] = c.value
		values, _ := sdk.NewConfig(postgres.Source().Config, c.config)
		wrong := postgres.Source().Check(t.Context(), values)
		if len(wrong) != 1 || wrong[0].Key != c.wantKey || !strings.Contains(wrong[0].Text, c.want) {
			t.Errorf("%s=%s: got %v, want %s at %s", c.key, c.value, wrong, c.want, c.wantKey)
		}
	}
	// A task that is started without validation reports the same problem.
	values, _ := sdk.NewConfig(postgres.Source().Config, config(server, "database.user", "plain"))
	task := &sdk.Task{Config: values, Logger: slog.New(slog.DiscardHandler), Now: time.Now, Offset: func(map[string]any) map[string]any { return nil }}
	if _, err := postgres.Source().OpenSource(t.Context(), task); err == nil || !strings.Contains(err.Error(), `ALTER ROLE "plain" REPLICATION`) {
		t.Errorf("the task returned %v", err)
	}
}
