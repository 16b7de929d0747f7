package upgrade

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/moldau/moldau/connect/sdk/sdktest"
)

// TestPostgresConnectorsContinue covers the WAL positions in a sink's receipt, in a polling source's horizon
// and in the offsets of change capture. All must continue, and the first two must reveal a restore.
func TestPostgresConnectorsContinue(t *testing.T) {
	eachUpgrade(t, func(t *testing.T, u upgrade) {
		server := sdktest.Postgres(t)
		url := fmt.Sprintf("postgresql://127.0.0.1:%d/postgres?user=postgres&sslmode=disable", server.Port)
		conn, err := pgx.Connect(t.Context(), url)
		must(t, err)
		_, err = conn.Exec(t.Context(), "CREATE TABLE stock (id bigint PRIMARY KEY, item text)")
		must(t, err)
		must(t, conn.Close(t.Context()))
		restoreServer := server.Backup(t)

		s := start(t, u.released, t.TempDir())
		s.createPostgresConnectors(url, server.Port)
		s.sendThroughPostgres(1)
		u.end(s)
		untouched := t.TempDir() // has only what the release has stored
		must(t, os.CopyFS(untouched, os.DirFS(s.dir)))

		s = start(t, u.current, s.dir)
		s.sendThroughPostgres(2)
		for _, connector := range []string{"to-db", "from-db", "capture"} {
			status := s.run("", "connector status "+connector)
			if strings.Contains(status, "older") || strings.Contains(status, "may lack") {
				t.Errorf("the upgrade looks like a restore: %s", status)
			}
		}
		s.stop()

		restoreServer()
		s = start(t, u.current, untouched)
		s.await("connector status to-db", "has returned to the WAL position")
		s.await("connector status from-db", "no longer has transactions that it had at the last read")
	})
}

func (s *system) createPostgresConnectors(url string, port int) {
	database := `"connection.url":"jdbc:` + url + `"`
	s.run(stockSchema, "schema register stock-value - --type avro")
	s.run("", "topic create stock db.stock cdc.public.stock")
	s.createConnector("to-db", `"connector.class":"sql-sink","topics":"stock","insert.mode":"upsert",
		"pk.mode":"record_value","pk.fields":"id",`+database)
	s.createConnector("from-db", `"connector.class":"sql-source","table.whitelist":"stock","topic.prefix":"db.","mode":"incrementing",
		"incrementing.column.name":"id","poll.interval.ms":"100",`+asJSON+","+database)
	s.createConnector("capture", `"connector.class":"postgres-source","topic.prefix":"cdc","database.hostname":"127.0.0.1",
		"database.user":"postgres","database.dbname":"postgres",`+asJSON+","+fmt.Sprintf(`"database.port":"%d"`, port))
}

// sendThroughPostgres sends a row through the sink and both sources, and waits until their offsets are stored.
func (s *system) sendThroughPostgres(id int) {
	row := fmt.Sprintf(`{"id":%d,"item":"tea"}`, id)
	s.run(row, "produce stock --schema")
	hasRow := func(record string) bool { return strings.Contains(record, row) }
	polled := s.readUntil("db.stock", hasRow)
	if len(polled) != id {
		s.t.Errorf("the polling source wrote %q, want %d rows", polled, id)
	}
	s.readUntil("cdc.public.stock", hasRow) // a kill may repeat a change
	s.await("group describe connect-to-db", fmt.Sprintf("stock 0 %d %[1]d 0", id))
	s.await("connector offsets from-db --format json", fmt.Sprint(`"incrementing": `, id))
	s.await("connector offsets capture --format json", `"lsn"`)
}
