package connect

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// sqlServer is the destination of a SQL sink whose user has only privileges on its tables.
type sqlServer struct {
	*system
	server      *sdktest.Server
	driver, url string // url has a verb for the port
	// replica returns a copy of the server, and a function that starts it as the primary.
	replica func() (*sdktest.Server, func())
}

func (d *sqlServer) with(server *sdktest.Server, f func(db *sql.DB)) {
	db, err := sql.Open(d.driver, fmt.Sprintf(d.url, server.Port))
	d.check(err)
	defer db.Close()
	wait.For(d.t, waitTimeout, db.Ping)
	f(db)
}

func (d *sqlServer) exec(server *sdktest.Server, statements ...string) {
	d.with(server, func(db *sql.DB) {
		for _, text := range statements {
			_, err := db.Exec(text)
			d.check(err)
		}
	})
}

func (d *sqlServer) read(table string) (all []fakes.Row) {
	d.with(d.server, func(db *sql.DB) {
		rows, err := db.Query("SELECT id, v, COALESCE(extra, '') FROM " + table)
		d.check(err)
		defer rows.Close()
		for rows.Next() {
			var id, v, extra string
			d.check(rows.Scan(&id, &v, &extra))
			all = append(all, fakes.Row{"id": id, "v": v, "extra": extra})
		}
		d.check(rows.Err())
	})
	return all
}

// open completes the subject. jdbc has a verb for the port.
func (d *sqlServer) open(jdbc, createUser string) {
	d.server.Start()
	d.exec(d.server, createUser)
	for _, table := range d.topics() {
		d.exec(d.server, "CREATE TABLE "+table+" (id VARCHAR(50) PRIMARY KEY, v TEXT, extra TEXT)", "GRANT SELECT, INSERT, UPDATE, DELETE ON "+table+" TO sink")
	}
	network := d.network(d.server.Port)
	d.set("connector.class=sql-sink connection.url="+jdbc+" connection.user=sink connection.password=secret", network.Port)
	d.set("insert.mode=upsert pk.mode=record_key delete.enabled=true query.timeout.ms=5000 max.retries=1 retry.backoff.ms=100")
	d.sink(latestByKey, d.read)
	replace := func(next *sdktest.Server, promote func()) {
		d.server.Stop()
		promote()
		d.server = next
		network.Switch(next.Port)
	}
	d.on(roundtrip.Failover, func() {
		d.server.Stop()
		replace(d.replica())
	})
	d.reloads(func() func() {
		if d.toss() {
			return d.server.Backup(d.t)
		}
		d.trip.Note("-- the copy is a replica that lags")
		next, promote := d.replica()
		return func() { replace(next, promote) }
	})
}

func postgresSink(t *testing.T) opener {
	template := sdktest.Postgres(t)
	template.Stop()
	return func(s *system) {
		d := &sqlServer{system: s, server: template.Copy(s.t), driver: "pgx", url: "postgres://postgres@127.0.0.1:%d/postgres"}
		d.replica = func() (*sdktest.Server, func()) {
			next := d.server.Copy(s.t)
			return next, func() {
				s.check(os.WriteFile(filepath.Join(next.Dir, "standby.signal"), nil, 0o644))
				next.Start()
				d.exec(next, "SELECT pg_promote()")
			}
		}
		d.open("jdbc:postgresql://127.0.0.1:%d/postgres", "CREATE USER sink PASSWORD 'secret'")
	}
}

func mysqlSink(t *testing.T) opener {
	start := sdktest.MariaDBWithBinlog
	if os.Getenv("MYSQLD") != "" {
		start = sdktest.MySQLWithBinlog
	}
	template := start(t)
	template.Stop()
	return func(s *system) {
		d := &sqlServer{system: s, server: template.Copy(s.t), driver: "mysql", url: "test:secret@tcp(127.0.0.1:%d)/test"}
		d.replica = func() (*sdktest.Server, func()) {
			next := d.server.Copy(s.t, fmt.Sprint("--server-id=", 2+s.serial))
			s.check(os.RemoveAll(filepath.Join(next.Dir, "data", "auto.cnf"))) // MySQL's server UUID
			return next, next.Start
		}
		d.open("jdbc:mysql://127.0.0.1:%d/test", "CREATE USER sink IDENTIFIED BY 'secret'")
		// A restored server uses its GTIDs again, so the writes of another task can hide the restore.
		s.set("tasks.max=1")
		delete(s.Events, roundtrip.Rescale)
	}
}

func mongoSink(s *system) {
	server := sdktest.MongoDB(s.t, "--replSet", "rs")
	const uri = "mongodb://127.0.0.1:%d/?directConnection=true&heartbeatFrequencyMS=1000&connectTimeoutMS=5000&socketTimeoutMS=5000&serverSelectionTimeoutMS=%d"
	client, err := mongo.Connect(options.Client().ApplyURI(fmt.Sprintf(uri, server.Port, waitTimeout.Milliseconds())))
	s.check(err)
	s.t.Cleanup(func() { _ = client.Disconnect(s.t.Context()) }) // the server stops next
	members := bson.A{bson.M{"_id": 0, "host": fmt.Sprint("127.0.0.1:", server.Port)}}
	s.check(client.Database("admin").RunCommand(s.t.Context(), bson.M{"replSetInitiate": bson.M{"_id": "rs", "members": members}}).Err())
	s.set("connection.uri="+uri+" database=d document.id.strategy=FullKeyStrategy delete.on.null.values=true", s.network(server.Port).Port, 5000)
	s.sink(latestByKey, func(topic string) (rows []fakes.Row) {
		wait.For(s.t, waitTimeout, func() error {
			found, err := client.Database("d").Collection(topic).Find(s.t.Context(), bson.M{}, options.Find().SetProjection(bson.M{"_id": 0}))
			if err != nil {
				return err
			}
			return found.All(s.t.Context(), &rows)
		})
		return rows
	})
	s.reloads(func() func() { return server.Backup(s.t) })
}
