package sql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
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

// appendArgs adds the arguments of cells, and appends their placeholders.
func (b *statement) appendArgs(cells []cell) {
	var digits [20]byte
	for i, c := range cells {
		if i > 0 {
			b.WriteByte(',')
		}
		if _, isAmount := c.arg.(amount); isAmount || !b.numbered {
			b.WriteString(b.bind(c.arg))
			continue
		}
		b.args = append(b.args, c.arg) // the result of bind would be an allocation for each cell
		b.WriteByte('$')
		b.Write(strconv.AppendInt(digits[:0], int64(len(b.args)), 10))
	}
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

func (b *statement) step(check func(rows int64) error) step {
	return step{text: b.String(), args: b.args, check: check}
}

func (b *statement) count(check func(rows int64) error) step {
	return step{text: b.String(), args: b.args, counts: true, check: check}
}

// collisionsKey is the property that allows the sink to merge rows whose keys the table treats as
// equal.
const collisionsKey = "key.collisions"

// batchSize returns the number of leading rows that one statement can write.
func (s *sink) batchSize(rows []*row) int {
	first := rows[0]
	switch {
	// DELETE does not define the order of its rows.
	case first.deletes && (!first.target.independent || len(first.keys) != 1):
		return 1
	case !first.deletes && (s.mode == "update" || !first.isWhole()):
		return 1
	}
	size := 0
	for n, r := range rows {
		size += r.size
		// PostgreSQL lets a statement affect a row only once, and a repeated key could deceive verifyKeys.
		repeats := r.previous != nil && r.previous.opener == first
		full := n == s.statementRowsMax || (n+1)*len(first.cells) > s.parameters ||
			size > min(statementBytes, s.packet/2)
		ends := n > 0 && (full || repeats || !first.fits(r))
		if ends || (r.deletes && mayHaveAlias(r)) {
			return max(n, 1)
		}
		r.opener = first
	}
	return len(rows)
}

// plan returns the statements that write rows.
func (s *sink) plan(rows []*row, extent extent) (steps []step) {
	for rows = s.arrange(rows, extent); len(rows) > 0; {
		r, n := rows[0], s.batchSize(rows)
		switch {
		case r.deletes:
			steps = append(steps, s.delete(rows[:n]))
		case s.mode == "update" || r.superseded:
			steps = append(steps, s.update(r))
		case s.mode == "insert":
			steps = append(steps, s.insert(rows[:n]))
		case r.unavailable > 0:
			steps = s.verifyKeys(append(steps, s.update(r), s.insert(rows[:n])), rows[:n])
		default:
			steps = s.verifyKeys(append(steps, s.insert(rows[:n])), rows[:n])
		}
		rows = rows[n:]
	}
	return steps
}

// insert inserts or upserts rows. An upsert with unavailable values has no effect if its row exists.
func (s *sink) insert(rows []*row) step {
	first := rows[0]
	b := statement{dialect: s.dialect, args: make([]any, 0, len(rows)*len(first.cells))}
	head, tail := s.insertClauses(first)
	b.Grow(len(head) + cap(b.args)*len("$10000,") + len(rows)*len("()") + len(tail))
	b.WriteString(head)
	if s.mode == "upsert" && first.unavailable > 0 {
		b.WriteString("SELECT ")
		b.appendArgs(first.cells)
		if s.name == "mysql" {
			b.WriteString(" FROM DUAL")
		}
		b.WriteString(" WHERE NOT EXISTS (SELECT 1 FROM " + first.quoted + " WHERE ")
		b.match(first.cells[:len(first.keys)], s.exactKeys)
		b.WriteString(")")
	} else {
		b.WriteString("VALUES ")
		for i, r := range rows {
			if i > 0 {
				b.WriteByte(',')
			}
			b.WriteByte('(')
			b.appendArgs(r.cells)
			b.WriteByte(')')
		}
	}
	b.WriteString(tail)
	if first.unavailable == 0 {
		return b.step(nil)
	}
	return b.step(func(inserted int64) error {
		for _, c := range first.cells {
			if inserted > 0 && c.unavailable && !s.warned[first.table+"."+c.name] {
				s.warned[first.table+"."+c.name] = true
				s.Logger.Warn("a new row has the placeholder for a value that the source did not send: set REPLICA IDENTITY FULL on the source table", "table", first.table, "column", c.name)
			}
		}
		return nil
	})
}

// insertClauses returns the text before and after the values of an INSERT statement.
func (s *sink) insertClauses(r *row) (head, tail string) {
	if r.head != "" {
		return r.head, r.tail
	}
	var columns []string
	for _, c := range r.cells {
		columns = append(columns, c.name)
	}
	r.head, r.tail = fmt.Sprintf("INSERT INTO %s (%s) ", r.quoted, s.names(columns)), ""
	if r.target.identity {
		r.head += "OVERRIDING SYSTEM VALUE "
	}
	if s.mode == "upsert" {
		r.tail = s.upsert(s.dialect, columns[:len(r.keys)], columns[len(r.keys):])
	}
	return r.head, r.tail
}

// verifiedRows is the number of rows per query of verifyKeys. SQLite limits the depth of conditions.
const verifiedRows = 200

// hasLooseKey reports whether the table could merge different keys, although the configuration forbids it.
func (s *sink) hasLooseKey(r *row) bool {
	return s.exactKeys && slices.ContainsFunc(r.cells[:len(r.keys)], func(c cell) bool { return c.loose })
}

func (s *sink) verifiesKeys(r *row) bool { return s.hasLooseKey(r) || len(r.target.unique) > 1 }

// verifyKeys appends steps that fail if an upsert has replaced a row that has a different key. That happens
// if a collation treats the keys as equal, or in MariaDB and MySQL if another unique index matches.
func (s *sink) verifyKeys(steps []step, rows []*row) []step {
	first := rows[0]
	if !s.verifiesKeys(first) {
		return steps
	}
	loose := s.hasLooseKey(first)
	for chunk := range slices.Chunk(rows, verifiedRows) {
		b := statement{dialect: s.dialect}
		b.WriteString("SELECT COUNT(*) FROM " + first.quoted + " WHERE 1=0")
		for _, r := range chunk {
			b.WriteString(" OR ")
			b.match(r.cells[:len(r.keys)], loose)
		}
		steps = append(steps, b.count(func(found int64) error {
			switch {
			case found >= int64(len(chunk)):
				return nil
			case loose:
				return rowError{fmt.Errorf("the row would replace a row of table %s that has a different key: give the key columns a binary collation, or set %s=merge", first.table, collisionsKey)}
			}
			return rowError{fmt.Errorf("%w of table %s", errConflict, first.table)}
		}))
	}
	return steps
}

func (s *sink) delete(rows []*row) step {
	first, b := rows[0], statement{dialect: s.dialect}
	b.WriteString("DELETE FROM " + first.quoted)
	switch {
	case len(first.keys) == 0: // a truncate event
	case len(rows) == 1:
		b.WriteString(" WHERE ")
		b.match(first.cells, s.exactKeys)
	default:
		b.WriteString(" WHERE " + s.identifier(first.cells[0].name) + " IN (")
		for i, r := range rows {
			if i > 0 {
				b.WriteByte(',')
			}
			b.appendArgs(r.cells)
		}
		b.WriteByte(')')
	}
	return b.step(nil)
}

// update updates the rows with a key. It retains the columns whose values are unavailable.
func (s *sink) update(r *row) step {
	b, keys := statement{dialect: s.dialect}, r.cells[:len(r.keys)]
	b.WriteString("UPDATE " + r.quoted + " SET ")
	for i, c := range r.cells {
		if i < len(keys) || c.unavailable {
			continue
		}
		if len(b.args) > 0 {
			b.WriteByte(',')
		}
		b.WriteString(s.identifier(c.name) + "=")
		b.appendArgs(r.cells[i : i+1])
	}
	if len(b.args) == 0 { // the statement only counts the row
		name := s.identifier(r.cells[len(r.cells)-1].name)
		b.WriteString(name + "=" + name)
	}
	if len(keys) > 0 {
		b.WriteString(" WHERE ")
		b.match(keys, s.exactKeys)
	}
	if s.mode != "update" || r.superseded {
		return b.step(nil)
	}
	return b.step(func(matched int64) error {
		if matched == 0 {
			r.skipped = "insert.mode=update, and the table has no row with the record's key"
		}
		return nil
	})
}

// repeated reports whether a row with a duplicate key already exists with the same values. This
// happens if the worker crashed after writing the row but before storing its offset. A different
// row with the same key is not a repetition. repeated may fail if a column's type cannot be
// compared.
func (s *sink) repeated(ctx context.Context, r *row) (there bool, err error) {
	if len(r.cells) == 0 {
		return false, nil
	}
	b := statement{dialect: s.dialect}
	b.WriteString("SELECT COUNT(*) FROM " + r.quoted + " WHERE ")
	b.match(r.cells, true)
	err = s.runSteps(ctx, []step{b.count(func(rows int64) error {
		there = rows > 0
		return nil
	})})
	return err == nil && there, classify(err)
}
