package sql

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
)

// statement is the text and the arguments of a statement that is being built.
type statement struct {
	*dialect
	strings.Builder
	args []any
}

// bind adds an argument and returns its placeholder.
func (b *statement) bind(arg any) string {
	if text, ok := arg.(amount); ok {
		return b.bind(string(text)) + "::numeric::money"
	}
	b.args = append(b.args, arg)
	return b.parameter(len(b.args))
}

// match appends the condition that columns hold the given arguments. If exact is set, strings that
// are equal only in the column's collation do not match.
func (b *statement) match(cells []cell, exact bool) {
	for i, c := range cells {
		if i > 0 {
			b.WriteString(" AND ")
		}
		name := b.identifier(c.name)
		switch {
		case c.arg == nil:
			b.WriteString(name + " IS NULL")
			continue
		case b.numbered && slices.Contains([]string{"json", "point", "xml", "polygon"}, c.typeName): // these types have no equality
			cast := b.identifier(c.typeName)
			if c.list {
				cast += "[]"
			}
			b.WriteString(name + "::text=" + b.bind(c.arg) + "::" + cast + "::text")
		case b.name == "mysql" && c.kind == jsonKind:
			b.WriteString(name + "=CAST(" + b.bind(c.arg) + " AS JSON)")
		case b.name == "mysql" && c.kind == bitsKind:
			b.WriteString("CONV(HEX(" + name + "),16,16)=CONV(HEX(" + b.bind(c.arg) + "),16,16)")
		case b.name == "mysql" && (c.kind == decimalKind || c.kind == integerKind && isText(c.arg)): // a string would be compared as a double
			fmt.Fprintf(b, "%s=CAST(%s AS DECIMAL(%d,%d))", name, b.bind(c.arg), mysqlPrecisionMax, c.scale)
		default:
			b.WriteString(name + "=" + b.bind(c.arg))
		}
		switch {
		case !exact || !c.loose || c.kind != textKind || c.list:
		case b.numbered:
			b.WriteString(" AND " + name + `::text COLLATE "C"=` + b.bind(c.arg) + "::text")
		case b.name == "mysql":
			b.WriteString(" AND CAST(CONVERT(" + name + " USING utf8mb4) AS BINARY)=CAST(" + b.bind(c.arg) + " AS BINARY)")
		default:
			b.WriteString(" AND " + name + "=" + b.bind(c.arg) + " COLLATE BINARY")
		}
	}
}

func isText(arg any) bool { _, ok := arg.(string); return ok }

// run executes the statement and returns the number of rows that it matched.
func (b *statement) run(ctx context.Context, tx *sql.Tx) (int64, error) {
	result, err := tx.ExecContext(ctx, b.String(), b.args...)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// collisionsKey is the property that allows the sink to merge rows whose keys the table treats as
// equal.
const collisionsKey = "key.collisions"

func (s *sink) exactKeys() bool { return s.Config.Lower(collisionsKey) == "reject" }

// batchSize returns the number of leading rows that one statement can write.
func (s *sink) batchSize(rows []*row) int {
	first, most := rows[0], int(s.Config.Number("batch.size"))
	n, size := 1, first.size
	for ; n < len(rows) && n < most && first.fits(rows[n]) && (n+1)*len(first.cells) <= s.parameters; n++ {
		if size += rows[n].size; size > min(statementBytes, s.packet/2) {
			break
		}
	}
	return n
}

// execute writes rows for which fits is true.
func (s *sink) execute(ctx context.Context, tx *sql.Tx, rows []*row) error {
	first, mode := rows[0], s.Config.Lower("insert.mode")
	if first.target == nil {
		return nil
	}
	if len(first.keys) > 0 && (mode == "upsert" || first.deletes) {
		rows = lastOfEachKey(rows)
	}
	if !first.deletes && mode != "update" && (mode == "insert" || first.unavailable == 0) {
		return s.insert(ctx, tx, rows, mode == "upsert")
	}
	for _, r := range rows {
		matched, err := s.change(ctx, tx, r)
		switch {
		case err != nil:
			return err
		case matched > 0 || r.deletes:
		case mode == "update":
			r.skipped = "insert.mode=update, and the table has no row with the record's key"
		default:
			if err := s.insert(ctx, tx, []*row{r}, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// lastOfEachKey removes the rows that a later row replaces. A statement may affect a row only once.
func lastOfEachKey(rows []*row) []*row {
	last := make(map[string]*row, len(rows))
	keys := make([]string, len(rows))
	for i, r := range rows {
		for _, c := range r.cells[:len(r.keys)] {
			keys[i] += fmt.Sprintf("%#v,", c.arg)
		}
		last[keys[i]] = r
	}
	kept := make([]*row, 0, len(last))
	for i, r := range rows {
		if last[keys[i]] == r {
			kept = append(kept, r)
		}
	}
	return kept
}

func (s *sink) insert(ctx context.Context, tx *sql.Tx, rows []*row, upsert bool) error {
	first, b := rows[0], statement{dialect: s.dialect}
	var columns []string
	for _, c := range first.cells {
		columns = append(columns, c.name)
		if c.unavailable && !s.warned[first.table+"."+c.name] {
			s.warned[first.table+"."+c.name] = true
			s.Logger.Warn("a new row has the placeholder for a value that the source did not send: set REPLICA IDENTITY FULL on the source table", "table", first.table, "column", c.name)
		}
	}
	fmt.Fprintf(&b, "INSERT INTO %s (%s) ", s.table(first.table), s.names(columns))
	if first.target.identity {
		b.WriteString("OVERRIDING SYSTEM VALUE ")
	}
	b.WriteString("VALUES ")
	for i, r := range rows {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteByte('(')
		for j, c := range r.cells {
			if j > 0 {
				b.WriteByte(',')
			}
			b.WriteString(b.bind(c.arg))
		}
		b.WriteByte(')')
	}
	if upsert {
		b.WriteString(s.upsert(s.dialect, columns[:len(first.keys)], columns[len(first.keys):]))
	}
	if _, err := b.run(ctx, tx); err != nil || !upsert {
		return err
	}
	return s.verifyKeys(ctx, tx, rows)
}

// verifiedRows is the number of rows per query of verifyKeys. SQLite limits the depth of conditions.
const verifiedRows = 200

// verifyKeys returns an error if an upsert has replaced a row that has a different key. That happens
// if a collation treats the keys as equal, or in MariaDB and MySQL if another unique index matches.
func (s *sink) verifyKeys(ctx context.Context, tx *sql.Tx, rows []*row) error {
	first := rows[0]
	loose := s.exactKeys() && slices.ContainsFunc(first.cells[:len(first.keys)], func(c cell) bool { return c.loose })
	if !loose && len(first.target.unique) < 2 {
		return nil
	}
	for chunk := range slices.Chunk(rows, verifiedRows) {
		b := statement{dialect: s.dialect}
		b.WriteString("SELECT COUNT(*) FROM " + s.table(first.table) + " WHERE 1=0")
		for _, r := range chunk {
			b.WriteString(" OR ")
			b.match(r.cells[:len(r.keys)], loose)
		}
		var found int
		switch err := tx.QueryRowContext(ctx, b.String(), b.args...).Scan(&found); {
		case err != nil:
			return err
		case found >= len(chunk):
		case loose:
			return rowError{fmt.Errorf("the row would replace a row of table %s that has a different key: give the key columns a binary collation, or set %s=merge", first.table, collisionsKey)}
		default:
			return rowError{fmt.Errorf("the row conflicts with another row in a unique index of table %s", first.table)}
		}
	}
	return nil
}

// change updates or deletes the rows with a key, and returns their number. An update retains the
// columns whose values are unavailable.
func (s *sink) change(ctx context.Context, tx *sql.Tx, r *row) (int64, error) {
	b, keys := statement{dialect: s.dialect}, r.cells[:len(r.keys)]
	var set []string
	for _, c := range r.cells[len(keys):] {
		if !c.unavailable {
			set = append(set, s.identifier(c.name)+"="+b.bind(c.arg))
		}
	}
	switch {
	case r.deletes:
		b.WriteString("DELETE FROM " + s.table(r.table))
	case set == nil: // the statement only counts the row
		name := s.identifier(r.cells[len(r.cells)-1].name)
		b.WriteString("UPDATE " + s.table(r.table) + " SET " + name + "=" + name)
	default:
		b.WriteString("UPDATE " + s.table(r.table) + " SET " + strings.Join(set, ","))
	}
	if len(keys) > 0 { // a truncate event has no key
		b.WriteString(" WHERE ")
		b.match(keys, s.exactKeys())
	}
	return b.run(ctx, tx)
}

// repeated reports whether a row with a duplicate key already exists with the same values. This
// happens if the worker crashed after writing the row but before storing its offset. A different
// row with the same key is not a repetition. repeated may fail if a column's type cannot be
// compared.
func (s *sink) repeated(ctx context.Context, r *row) (bool, error) {
	if len(r.cells) == 0 {
		return false, nil
	}
	b := statement{dialect: s.dialect}
	b.WriteString("SELECT COUNT(*) FROM " + s.table(r.table) + " WHERE ")
	b.match(r.cells, true)
	var there int
	err := s.db.QueryRowContext(ctx, b.String(), b.args...).Scan(&there)
	return err == nil && there > 0, classify(err)
}
