package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// stamp identifies the state that a survey reads. It is much cheaper to query than a survey.
type stamp struct {
	progress string // changes when any transaction ends
	oldest   uint32 // see server.Oldest
	content  stampContent
}

// stampContent is equal for two states that have the same layout.
type stampContent struct {
	settings   string // changes when the server reloads its configuration or is promoted
	overwrites string // the sum of table.Overwrites for the tables that publish only inserts
	catalog    string
}

// progressQuery reads no table. The snapshot of a standby does not list the running transactions, so the position
// in the WAL stands in for them.
const progressQuery = `SELECT
	concat(pg_current_snapshot(), CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() END),
	pg_snapshot_xmin(pg_current_snapshot())::text::int8 %% 4294967296,
	concat(pg_conf_load_time(), pg_is_in_recovery()),
	(SELECT sum(pg_stat_get_tuples_updated(t) + pg_stat_get_tuples_deleted(t)) FROM unnest('{%s}'::oid[]) t)`

// readStamp queries the present stamp. It reads the catalog only if a transaction has ended since the last stamp.
func readStamp(ctx context.Context, conn *pgconn.PgConn, l *layout, last stamp) (stamp, error) {
	var counted []string // the server publishes its statistics some time after a commit
	for _, t := range l.captured {
		if t.InsertsOnly {
			for _, leaf := range t.leaves() {
				counted = append(counted, fmt.Sprint(leaf.OID))
			}
		}
	}
	rows, err := query(ctx, conn, fmt.Sprintf(progressQuery, strings.Join(counted, ",")))
	if err != nil {
		return stamp{}, err
	}
	oldest, err := strconv.ParseUint(string(rows[0][1]), 10, 32)
	if err != nil {
		return stamp{}, err
	}
	now := stamp{progress: string(rows[0][0]), oldest: uint32(oldest)}
	now.content = stampContent{string(rows[0][2]), string(rows[0][3]), last.content.catalog}
	if now.progress == last.progress {
		return now, nil
	}
	rows, err = query(ctx, conn, "SET LOCAL lock_timeout = '100ms'; "+catalogHashQuery(l.Version))
	if err != nil {
		return stamp{}, err
	}
	now.content.catalog = string(rows[0][0])
	return now, nil
}

// catalogHashQuery returns the query for a hash of the catalogs on which a survey depends. Each change of a row
// gives it a new xmin. Temporary tables are left out, because applications create them all the time. pg_type is
// left out, because the parts of a type that a survey reads never change.
func catalogHashQuery(version int) string {
	const hash = "(SELECT sum(hashtextextended(%s::text, 0)) FROM %s)"
	lasting := func(catalog, column string) string {
		return fmt.Sprintf("%s WHERE %s >= %d AND %[2]s NOT IN (SELECT oid FROM temps)", catalog, column, firstUserOID)
	}
	sources := []string{
		lasting("pg_class", "oid"), lasting("pg_attribute", "attrelid") + " AND attnum > 0",
		lasting("pg_attrdef", "adrelid"), lasting("pg_index", "indrelid"), lasting("pg_constraint", "conrelid"),
		"pg_namespace WHERE nspname !~ '^pg_'", "pg_inherits", "pg_enum", "pg_publication", "pg_publication_rel",
		"pg_auth_members", "pg_database WHERE datname = current_database()",
	}
	if version >= 150000 {
		sources = append(sources, "pg_publication_namespace")
	}
	parts := []string{fmt.Sprintf(hash, "r", "pg_roles r")} // a view has no xmin
	for _, source := range sources {
		parts = append(parts, fmt.Sprintf(hash, "xmin", source))
	}
	return "WITH temps AS (SELECT oid FROM pg_class WHERE relpersistence = 't') " +
		"SELECT ARRAY[" + strings.Join(parts, ", ") + "]"
}
