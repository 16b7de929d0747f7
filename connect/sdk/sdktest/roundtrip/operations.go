package roundtrip

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// operations holds what an administrator does to a kind of database. In statements, <db> is the
// database, <t> a table, <copy> its replacement and <id> a transaction.
type operations struct {
	options        []string          // of the source's server
	user, password string            // of the source connector
	capture        map[string]string // further properties of a connector that reads changes
	setup          []string
	// read and replicate revoke and grant a privilege.
	read, replicate [2][]string
	copyTable, swap []string
	// begin, prepare, commit and rollback control a two-phase transaction.
	begin, prepare, commit, rollback []string
	// standby starts a copy of a server, and returns a function that promotes it. If follows is set, the
	// copy replicates until then. keeps reports whether the copy retains the connector's position.
	standby func(ctx context.Context, d *deployment, follows bool) (copied *sdktest.Server, keeps bool, promote func() error, err error)
}

func postgresOperations() operations {
	return operations{
		options: []string{"-c", "wal_sender_timeout=8s"}, user: "restricted",
		capture:   map[string]string{"publication.autocreate.mode": "filtered", "status.update.interval.ms": "500", "table.include.list": `app\.t\d`},
		read:      [2][]string{{"REVOKE SELECT ON <t> FROM restricted"}, {"GRANT SELECT ON <t> TO restricted"}},
		replicate: [2][]string{{"ALTER ROLE restricted NOREPLICATION"}, {"ALTER ROLE restricted REPLICATION"}},
		copyTable: []string{"CREATE TABLE <copy> (LIKE <t> INCLUDING ALL)", "ALTER TABLE <copy> OWNER TO restricted"},
		swap:      []string{"ALTER TABLE <t> RENAME TO replaced", "ALTER TABLE <copy> RENAME TO <t>", "DROP TABLE replaced"},
		begin:     []string{"BEGIN"}, prepare: []string{"PREPARE TRANSACTION '<id>'"}, commit: []string{"COMMIT PREPARED '<id>'"}, rollback: []string{"ROLLBACK PREPARED '<id>'"},
		standby: postgresStandby,
	}
}

func postgresStandby(ctx context.Context, d *deployment, follows bool) (*sdktest.Server, bool, func() error, error) {
	upstream, keeps := "primary_conninfo=", d.Random.IntN(3) > 0
	if follows {
		upstream += fmt.Sprintf("host=127.0.0.1 port=%d user=postgres", d.server.Port)
	}
	standby := d.server.Copy(d.trip.T, "-c", upstream)
	err := os.WriteFile(filepath.Join(standby.Dir, "standby.signal"), nil, 0o644)
	if err == nil && !keeps {
		d.note("-- the standby has no slot")
		err = os.RemoveAll(filepath.Join(standby.Dir, "pg_replslot", d.Name))
	}
	if err != nil {
		return nil, false, nil, err
	}
	standby.Start()
	admin := d.Engine.at(d.trip.T, standby.Port).admin
	return standby, keeps, func() error {
		if follows { // a clean shutdown sends all WAL to the connected standbys
			err := wait.Every(requestTime, 50*time.Millisecond, func() error {
				return admin.QueryRowContext(ctx, "SELECT pid FROM pg_stat_wal_receiver WHERE status = 'streaming'").Scan(new(int))
			})
			if err != nil {
				return err
			}
		}
		d.server.Stop()
		return execAll(ctx, admin, "SELECT pg_promote()")
	}, nil
}

func mysqlOperations() operations {
	const user = "cdc@'%'"
	return operations{
		user: "cdc", password: "secret", capture: map[string]string{"connect.keep.alive.interval.ms": "8000", "connect.timeout.ms": "8000", "table.include.list": `.*\.t\d`},
		setup: []string{
			"CREATE USER " + user + " IDENTIFIED BY 'secret'", "GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO " + user, "GRANT SELECT ON <db>.* TO " + user,
		},
		read:      [2][]string{{"REVOKE SELECT ON <db>.* FROM " + user}, {"GRANT SELECT ON <db>.* TO " + user}},
		replicate: [2][]string{{"REVOKE REPLICATION SLAVE ON *.* FROM " + user}, {"GRANT REPLICATION SLAVE ON *.* TO " + user}},
		copyTable: []string{"CREATE TABLE <copy> LIKE <t>"},
		swap:      []string{"RENAME TABLE <t> TO replaced, <copy> TO <t>", "DROP TABLE replaced"},
		begin:     []string{"XA START '<id>'"}, prepare: []string{"XA END '<id>'", "XA PREPARE '<id>'"}, commit: []string{"XA COMMIT '<id>'"}, rollback: []string{"XA ROLLBACK '<id>'"},
		standby: mysqlStandby,
	}
}

func mysqlStandby(ctx context.Context, d *deployment, follows bool) (*sdktest.Server, bool, func() error, error) {
	standby := d.server.Copy(d.trip.T, fmt.Sprint("--server-id=", d.server.Port))
	if err := os.RemoveAll(filepath.Join(standby.Dir, "data", "auto.cnf")); err != nil { // the UUID of a MySQL server
		return nil, false, nil, err
	}
	standby.Start()
	admin := d.Engine.at(d.trip.T, standby.Port).admin
	follow := "SET GLOBAL gtid_slave_pos = @@gtid_binlog_pos; CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = %d, MASTER_USER = 'test', MASTER_PASSWORD = 'secret', MASTER_USE_GTID = slave_pos; START REPLICA"
	position, await := "SELECT @@gtid_binlog_pos", "DO MASTER_GTID_WAIT('%s', 120)"
	if os.Getenv("MYSQLD") != "" {
		follow = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = %d, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1; START REPLICA USER = 'test' PASSWORD = 'secret'"
		position, await = "SELECT @@gtid_executed", "DO WAIT_FOR_EXECUTED_GTID_SET('%s', 120)"
	}
	var err error
	if follows {
		err = execAll(ctx, admin, strings.Split(fmt.Sprintf(follow, d.server.Port), "; ")...)
	}
	return standby, true, func() error {
		defer d.server.Stop()
		if !follows {
			return nil
		}
		var executed string
		if err := d.From.QueryRowContext(ctx, position).Scan(&executed); err != nil {
			return err
		}
		return execAll(ctx, admin, fmt.Sprintf(await, executed), "STOP REPLICA", "RESET REPLICA ALL")
	}, err
}

// execAll runs statements without a transaction.
func execAll(ctx context.Context, db interface {
	ExecContext(context.Context, string, ...any) (sql.Result, error)
}, statements ...string,
) error {
	for _, text := range statements {
		if _, err := db.ExecContext(ctx, text); err != nil {
			return fmt.Errorf("%.200s: %w", text, err)
		}
	}
	return nil
}
