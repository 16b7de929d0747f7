package postgres

import (
	"context"
	"fmt"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
)

// refresh handles DDL that has changed the values of existing rows, for which the WAL has no events.
func (s *source) refresh(t *table, e *entry, cause string) {
	if !takesSnapshots(s.Config) || e.Key == nil { // without a key, a snapshot would only duplicate the rows
		s.coverage.Repair(t.full(), cause, false)
		return
	}
	s.Logger.Warn("taking a snapshot of a table that "+cause, "table", t.full())
	s.incremental.Add(debezium.Job{Table: t.full()})
}

// alteredQuery tells the rewrite of ALTER TABLE from the other causes of a new file. ALTER TABLE writes
// the rows, and then updates pg_class in the same transaction. TRUNCATE updates pg_class before any new
// rows, and VACUUM FULL and CLUSTER retain the transaction of each row. The rows of the indexes in
// pg_class still have that transaction after a later statement has changed the table's row. An index
// counts only if its file is newer than the table's, because SET TABLESPACE leaves the indexes unchanged.
//
// pg_repack and pg_squeeze also write rows before they update pg_class, but run further commands in between,
// and change no column. A later statement can make ALTER TABLE look the same, so the query
// applies that rule only where one of them is installed.
const alteredQuery = `SET LOCAL lock_timeout = '1s'; SELECT FROM (SELECT xmin AS created, xmax AS deleted, cmin AS command FROM ONLY %s LIMIT 100) r,
	LATERAL (SELECT min(cmin::text::int8) - command::text::int8 AS distance FROM pg_class
		WHERE xmin = created AND relfilenode >= %[3]d::oid AND oid = ANY (%[2]d::oid || ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = %[2]d))) c
	WHERE deleted = 0 AND distance >= 0 AND (distance <= 1 OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = %[2]d AND xmin = created)
		OR NOT EXISTS (SELECT FROM pg_extension WHERE extname IN ('pg_repack', 'pg_squeeze'))) LIMIT 1`

// altered reports whether ALTER TABLE may have written the present file of a table or a partition.
func (s *source) altered(ctx context.Context, leaf *table) bool {
	if !leaf.Readable || !leaf.Reachable || leaf.RowSecurity {
		return false
	}
	rows, err := query(ctx, s.queries, fmt.Sprintf(alteredQuery, leaf.quoted(), leaf.OID, leaf.Storage))
	if err != nil {
		s.Logger.Warn("cannot find out why a table was rewritten", "table", leaf.full(), "error", classify(err))
	}
	return err != nil || len(rows) > 0
}
