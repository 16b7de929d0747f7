package postgres

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// beginRead starts the transaction in which tables are read.
const beginRead = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"

// reader reads the rows of one table within a transaction. It reads in key order if the table has a
// key, so that another reader can resume after any row. Otherwise it uses a cursor.
type reader struct {
	conn       *pgconn.PgConn
	relation   *relation
	from       string
	conditions []string
	after      []string // key of the last row read
	declared   bool     // the cursor is open
	size       int      // number of rows per query
}

// source returns the table for a FROM clause. The rows of tables that inherit from it are reported
// as rows of those tables.
func (t *table) source() string {
	if t.Kind == "p" {
		return t.quoted()
	}
	return "ONLY " + t.quoted()
}

// snapshotRelation builds the relation for the existing rows of a table, which have the columns that
// the publication lists. It returns nil if the table has been dropped.
func (s *source) snapshotRelation(ctx context.Context, t *table) (*relation, error) {
	described, err := describe(ctx, s.queries, t.OID)
	if err != nil || described == nil {
		return nil, err
	}
	columns := slices.DeleteFunc(described.Columns, func(a attribute) bool { return t.Listed != nil && !slices.Contains(t.Listed, a.Name) })
	return s.newRelation(ctx, t.OID, t.Space, t.Name, columns, described.rowKey())
}

// isQuery matches a filter that is a whole statement, which is Debezium's form for blocking
// snapshots.
var isQuery = regexp.MustCompile(`(?i)^\s*select\s`)

// newReader returns a reader for the rows that the publication publishes and that satisfy filter,
// which may be empty. It returns nil if the table has been dropped.
func (s *source) newReader(ctx context.Context, t *table, filter string, size int64) (*reader, error) {
	relation, err := s.snapshotRelation(ctx, t)
	if err != nil || relation == nil {
		return nil, err
	}
	r := &reader{conn: s.queries, relation: relation, from: t.source(), size: int(min(size, s.Config.Number("max.batch.size")))}
	if t.RowFilter != "" {
		r.conditions = append(r.conditions, "("+t.RowFilter+")")
	}
	if isQuery.MatchString(filter) {
		r.from = "(" + strings.TrimRight(filter, "; \t\r\n") + "\n) selected"
	} else if strings.TrimSpace(filter) != "" {
		r.conditions = append(r.conditions, "("+filter+"\n)")
	}
	return r, nil
}

// resume continues after a stored key. The table is read from its start if its key has other
// columns than when the key was stored. columns is nil if an offset does not have them.
func (r *reader) resume(key, columns []string) {
	damaged := slices.ContainsFunc(key, func(text string) bool { return strings.ContainsRune(text, '\ufffd') }) // the key was not valid UTF-8
	if len(key) == len(r.relation.key) && !damaged && (columns == nil || slices.Equal(columns, r.relation.names(r.relation.key))) {
		r.after = key
	}
}

// compareKey returns a condition that compares the key with the statement's parameters. The casts
// remove domains, some of which have no comparison operators.
func (r *relation) compareKey(operator string) string {
	var columns, parameters []string
	for at, i := range r.key {
		c := &r.columns[i]
		column := name(c.Name)
		if c.dataType.domain {
			column += "::" + c.dataType.SQL
		}
		columns, parameters = append(columns, column), append(parameters, fmt.Sprintf("$%d::%s", at+1, c.dataType.SQL))
	}
	return "(" + strings.Join(columns, ",") + ") " + operator + " (" + strings.Join(parameters, ",") + ")"
}

// keyOf returns the key of a row.
func (r *reader) keyOf(row [][]byte) (key []string) {
	for _, i := range r.relation.key {
		key = append(key, string(row[i]))
	}
	return key
}

// next returns the next rows. Fewer than size rows mean that the table is complete.
func (r *reader) next(ctx context.Context) (rows [][][]byte, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("read table %s: %w", r.relation.full(), err)
		}
	}()
	if r.relation.key == nil {
		return r.fetch(ctx)
	}
	conditions, key := slices.Clip(r.conditions), [][]byte(nil)
	if len(r.after) > 0 {
		conditions = append(conditions, r.relation.compareKey(">"))
	}
	for _, text := range r.after {
		key = append(key, []byte(text))
	}
	rows, err = queryWith(ctx, r.conn, fmt.Sprintf("%s ORDER BY %s LIMIT %d", r.statement(conditions), quotedNames(r.relation.names(r.relation.key)), r.size), key)
	if len(rows) > 0 {
		r.after = r.keyOf(rows[len(rows)-1])
	}
	return rows, err
}

func (r *reader) statement(conditions []string) string {
	var columns []string
	for i := range r.relation.columns {
		if c := &r.relation.columns[i]; c.shown || c.inKey > 0 || slices.Contains(r.relation.key, i) {
			columns = append(columns, name(c.Name))
		} else {
			columns = append(columns, "NULL")
		}
	}
	text := "SELECT " + strings.Join(columns, ",") + " FROM " + r.from
	if len(conditions) > 0 {
		text += " WHERE " + strings.Join(conditions, " AND ")
	}
	return text
}

func (r *reader) fetch(ctx context.Context) ([][][]byte, error) {
	if !r.declared {
		if _, err := queryWith(ctx, r.conn, "DECLARE moldau_snapshot NO SCROLL CURSOR FOR "+r.statement(r.conditions), nil); err != nil {
			return nil, err
		}
		r.declared = true
	}
	rows, err := query(ctx, r.conn, fmt.Sprintf("FETCH %d FROM moldau_snapshot", r.size))
	if err == nil && len(rows) < r.size {
		_, err = query(ctx, r.conn, "CLOSE moldau_snapshot")
	}
	return rows, err
}

// parseRow converts a row from a reader.
func (s *source) parseRow(r *relation, row [][]byte) (tuple, error) {
	cells := s.log.decodeState.after[:0]
	for _, text := range row {
		cells = append(cells, cellOf(text))
	}
	if s.log.decodeState.after = cells; cells == nil { // a table without columns
		cells = []cell{}
	}
	return s.parse(r, cells, false)
}
