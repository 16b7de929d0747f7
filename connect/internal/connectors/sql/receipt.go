package sql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/internal/connectors/mysql/binlog"
	"github.com/moldau/moldau/connect/sdk"
)

// history is the position of a server in its log. Reading it needs no privilege.
type history interface {
	// receipt returns the position as text.
	receipt() string
	// lacks returns the evidence that the server does not have the position of a receipt, or "".
	lacks(receipt string) string
}

// Verify implements sdk.Verifier.
func (s *sink) Verify(ctx context.Context, receipts []sdk.Receipt) error {
	ctx, cancel := context.WithTimeout(ctx, s.Config.Millis(timeoutKey))
	defer cancel()
	now, err := s.readHistory(ctx, s.db)
	if err != nil && ctx.Err() != nil {
		return sdk.Retriable(fmt.Errorf("the database did not respond within %s", timeoutKey))
	}
	if err != nil || now == nil {
		return err
	}
	for i := range receipts {
		r := &receipts[i]
		r.Loss = now.lacks(r.Text)
		if r.Written {
			r.Text = now.receipt()
		}
	}
	return nil
}

// rowQuerier is a pool or one connection.
type rowQuerier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// readHistory returns nil for SQLite and for a replica.
func (d *dialect) readHistory(ctx context.Context, db rowQuerier) (history, error) {
	switch d.name {
	case "postgresql":
		return readWAL(ctx, db)
	case "mysql":
		return readGTIDs(ctx, db)
	}
	return nil, nil
}

// walPosition is the history of a PostgreSQL server.
type walPosition struct {
	database        string
	system, version string
	// run identifies the time since the last start, crash or promotion. Its WAL begins at or before began.
	run        string
	began, end int64
}

// walQuery relies on two facts. The replay position stays at the end of the last recovery. After a
// start without recovery, the last checkpoint is that of the shutdown until the next one completes.
const walQuery = `SELECT current_database(), system_identifier::text, (current_setting('server_version_num')::int / 10000)::text,
	concat(extract(epoch FROM pg_postmaster_start_time()), '/', pg_last_wal_replay_lsn()),
	(coalesce(pg_last_wal_replay_lsn(), checkpoint_lsn) - '0/0')::bigint,
	CASE WHEN pg_is_in_recovery() THEN 0 ELSE (pg_current_wal_flush_lsn() - '0/0')::bigint END
	FROM pg_control_system(), pg_control_checkpoint()`

func readWAL(ctx context.Context, db rowQuerier) (history, error) {
	var p walPosition
	err := db.QueryRowContext(ctx, walQuery, pgx.QueryExecModeExec).Scan(&p.database, &p.system, &p.version, &p.run, &p.began, &p.end)
	pg, ok := errors.AsType[*pgconn.PgError](err)
	if ok && pg.Code == "55000" { // not transient here: the server does not support a function
		return nil, err
	}
	if err != nil || p.end == 0 { // a standby may still catch up
		return nil, classify(err)
	}
	return p, nil
}

const walFormat = "wal %s %s %s %d"

func (p walPosition) receipt() string {
	return fmt.Sprintf(walFormat, p.system, p.version, p.run, p.end)
}

func (p walPosition) lacks(receipt string) string {
	var old walPosition
	_, err := fmt.Sscanf(receipt, walFormat, &old.system, &old.version, &old.run, &old.end)
	end := p.end
	if p.run != old.run && p.began > 0 { // later writes use the same positions again
		end = p.began
	}
	switch {
	case err != nil:
	case p.system != old.system && p.version == old.version: // pg_upgrade changes the identifier, but continues the WAL
		return fmt.Sprintf("the PostgreSQL database %s is in another cluster than at the sink's last write", p.database)
	case end < old.end:
		return fmt.Sprintf("the PostgreSQL database %s has returned to the WAL position %X/%X, but the sink has written up to %X/%X", p.database, end>>32, uint32(end), old.end>>32, uint32(old.end))
	}
	return ""
}

// gtidPosition is the history of a MySQL or MariaDB server.
type gtidPosition struct {
	database, flavor string
	// last goes into a receipt. known lists all transactions that the server is known to have.
	last, known string
}

// gtidQuery has one list of columns for MariaDB, and one for MySQL. Each server ignores the other list.
const gtidQuery = `SELECT COALESCE(DATABASE(), ''), CONCAT(@@read_only) NOT IN ('0', 'OFF')
	/*M! , 'MariaDB', @@log_bin, @@gtid_binlog_pos, CONCAT(@@gtid_binlog_state, ',', @@gtid_slave_pos) */
	/*!50700 , 'MySQL', @@gtid_mode = 'ON', @@server_uuid, @@GLOBAL.gtid_executed */`

// gtidBytesMax is the size of a MySQL GTID set above which a receipt has only the server's own transactions.
const gtidBytesMax = 1000

func readGTIDs(ctx context.Context, db rowQuerier) (history, error) {
	var p gtidPosition
	var readOnly, enabled bool
	err := db.QueryRowContext(ctx, gtidQuery).Scan(&p.database, &readOnly, &p.flavor, &enabled, &p.last, &p.known)
	if err != nil || readOnly { // a replica may still catch up
		return nil, classify(err)
	}
	if !enabled {
		return nil, errors.New("the server has no binlog with GTIDs")
	}
	if p.flavor == "MySQL" {
		uuid := p.last
		set, err := binlog.ParseSet(p.known)
		if err != nil {
			return nil, err
		}
		p.last = set.Only(func(source string) bool { return len(p.known) <= gtidBytesMax || source == uuid }).String()
	}
	return p, nil
}

func (p gtidPosition) receipt() string { return p.flavor + " " + p.last }

func (p gtidPosition) lacks(receipt string) string {
	old, ok := strings.CutPrefix(receipt, p.flavor+" ")
	if !ok {
		return ""
	}
	for part := range strings.SplitSeq(old, ",") {
		if part != "" && !p.has(part) {
			return fmt.Sprintf("the %s database %s no longer has the GTID %s, which it had after the sink's last write", p.flavor, p.database, part)
		}
	}
	return ""
}

// has reports whether the server has the transactions of one MySQL source, or one MariaDB GTID.
func (p gtidPosition) has(part string) bool {
	known := p.known
	if p.flavor == "MariaDB" { // a promoted replica uses the same numbers again, with its own server ID
		var same []string
		for one := range strings.SplitSeq(known, ",") {
			if strings.HasPrefix(one, part[:strings.LastIndexByte(part, '-')+1]) {
				same = append(same, one)
			}
		}
		if same == nil {
			same = strings.Split(known, ",")
		}
		return slices.ContainsFunc(same, func(one string) bool { return includes(one, part) })
	}
	return includes(known, part)
}

// includes reports whether a GTID set includes another. A set that cannot be parsed proves no loss.
func includes(set, subset string) bool {
	all, err := binlog.ParseSet(set)
	some, err2 := binlog.ParseSet(subset)
	return err != nil || err2 != nil || all.Contains(some)
}
