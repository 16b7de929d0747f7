package sql

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// sequence is the state of a PostgreSQL sequence or of an AUTO_INCREMENT counter. A zero field is unknown.
type sequence struct {
	// File changes at each ALTER SEQUENCE, and at TRUNCATE … RESTART IDENTITY. Reading it needs no privilege.
	File int64 `json:"file,omitempty"`
	// Next is the next ID.
	Next int64 `json:"next,omitempty"`
	// Options lists the settings, such as CACHE, whose change explains a new File without a restart.
	Options string `json:"options,omitempty"`
}

func (s sequence) restartedSince(old sequence) bool {
	return (old.File != 0 && s.File != 0 && s.File != old.File) || s.decreasedSince(old)
}

func (s sequence) decreasedSince(old sequence) bool { return s.Next != 0 && s.Next < old.Next }

const (
	postgresSequence = `SELECT pg_relation_filenode(c.oid)::int8, coalesce(CASE
			WHEN has_sequence_privilege(c.oid, 'SELECT, USAGE') THEN pg_sequence_last_value(c.oid) + 1 END, 0),
			concat_ws(',', seqtypid, seqincrement, seqmin, seqmax, seqcache, seqcycle, c.relpersistence)
		FROM pg_attribute a JOIN pg_depend d ON d.refobjid = a.attrelid AND d.refobjsubid = a.attnum
		JOIN pg_class c ON c.oid = d.objid AND d.classid = 'pg_class'::regclass AND c.relkind = 'S'
		JOIN pg_sequence ON seqrelid = c.oid
		WHERE a.attrelid = to_regclass($1::text) AND lower(a.attname) = lower($2::text)
			AND d.refclassid = 'pg_class'::regclass`
	mysqlSequence = `SELECT 0, LEAST(COALESCE(auto_increment, 0), 9223372036854775807) FROM information_schema.tables
		WHERE table_schema = DATABASE() AND table_name = ? AND EXISTS (SELECT 1 FROM information_schema.columns
			WHERE table_schema = DATABASE() AND table_name = ? AND column_name = ? AND extra LIKE '%auto_increment%')`
)

// readSequence returns the zero sequence unless only IDs order the rows, and the server assigns them.
func (t *table) readSequence(ctx context.Context) (s sequence, err error) {
	column := t.Config.Text("incrementing.column.name")
	switch {
	case t.mode != "incrementing", t.noSequence, t.Config.Text("query") != "":
	case t.dialect.name == "postgresql":
		row := t.conn.QueryRowContext(ctx, postgresSequence, pgx.QueryExecModeExec, t.from, column)
		err = row.Scan(&s.File, &s.Next, &s.Options)
	case t.dialect.name == "mysql":
		err = t.conn.QueryRowContext(ctx, mysqlSequence, t.label, t.label, column).Scan(&s.File, &s.Next)
	default:
		s.Next, err = t.sqliteSequence(ctx, column)
	}
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return sequence{}, nil
	case isUnsupported(err):
		t.noSequence = true
		t.Logger.Warn("cannot read the sequence, so its restart may go unnoticed", "error", classify(err))
		return sequence{}, nil
	}
	return s, err
}

// sqliteSequence returns the next ID of a column with AUTOINCREMENT, or 0. Other tables have no counter.
func (t *table) sqliteSequence(ctx context.Context, column string) (next int64, err error) {
	const isCounted = `SELECT 1 FROM sqlite_schema, pragma_table_info(?) c
		WHERE tbl_name = 'sqlite_sequence' AND c.pk = 1 AND lower(c.name) = lower(?)`
	counted, err := exists(ctx, t.conn, isCounted, t.label, column)
	if counted {
		const query = "SELECT min(seq, 9223372036854775806) + 1 FROM sqlite_sequence WHERE name = ?"
		err = t.conn.QueryRowContext(ctx, query, t.label).Scan(&next)
	}
	return next, err
}

// noteSequence updates the evidence. PostgreSQL and SQLite have no value for a sequence that is unused since its
// restart, so the earlier value remains to be compared with the first one.
func (t *table) noteSequence(now sequence) {
	old := &t.evidence.Sequence
	if (now.File != 0 || t.dialect.name == "sqlite") && now.Next == 0 {
		now.Next = old.Next
	}
	t.unstored = t.unstored || (t.at != nil && *old != now)
	*old = now
}

// checkRestart is like compareEvidence for a sequence that was restarted. It fails if new rows get IDs that are not
// after the position, unless the source can move back without repeating rows.
func (t *table) checkRestart(ctx context.Context, now sequence) (bool, error) {
	altered, err := t.isOnlyAltered(ctx, now)
	if err != nil {
		return false, err
	}
	if altered {
		return false, t.refreshWitnesses(ctx)
	}
	found, err := t.compareEvidence(ctx, true)
	if err == nil && !found && now.decreasedSince(t.evidence.Sequence) && now.Next <= t.at.id {
		return false, t.reusedIDs(nil)
	}
	return found, err
}

// isOnlyAltered reports whether the sequence has a new file, but nothing shows that the counter went back. New options
// explain the file, and changed rows that are older than the file are updates. One statement can also restart the
// sequence, so the newest witness must exist, and one must be unchanged.
func (t *table) isOnlyAltered(ctx context.Context, now sequence) (bool, error) {
	old, all := t.evidence.Sequence, t.evidence.Witnesses
	if old.Options == "" || now.decreasedSince(old) || len(all) == 0 {
		return false, nil
	}
	newest := all[len(all)-1].ID
	found, err := t.lookUp(ctx, all)
	_, hasNewest := found[newest]
	if !hasNewest || !slices.ContainsFunc(all, func(w witness) bool { return found[w.ID] == w }) {
		return false, err
	}
	if now.Options != old.Options || err != nil {
		return true, err
	}
	query := fmt.Sprintf(`SELECT 1 FROM %s WHERE %s = %d
		AND age(xmin) > (SELECT age(xmin) FROM pg_class WHERE relfilenode = %d AND relkind = 'S' LIMIT 1)`,
		t.from, t.identifier(t.Config.Text("incrementing.column.name")), newest, now.File)
	isOlder, err := exists(ctx, t.conn, query)
	if isUnsupported(err) { // a grant on columns does not include xmin
		return false, nil
	}
	return isOlder, err
}

func (t *table) reusedIDs(after *position) error {
	return fmt.Errorf("the sequence of %s was restarted, so new rows may have IDs that were read earlier: %s",
		t.Config.Text("incrementing.column.name"), t.choice(after))
}
