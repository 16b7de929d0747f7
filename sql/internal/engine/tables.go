package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/display"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/pgwire/pgquery"
	"github.com/moldau/moldau/sql/internal/pgwire/pgrow"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	"github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// conditionBytesMax is the size above which a list of keys is not worth passing to a pull query.
const conditionBytesMax = parser.MaxStatementBytes / 8

// Batch returns what package pgquery needs to read streams and tables as the caller of ctx. Each table
// is read by a pull query, whose warnings go to warn.
func (s *Session) Batch(ctx context.Context, warn func(string) error) pgquery.Session {
	reader := &Session{e: s.e, overrides: maps.Clone(s.overrides)}
	reader.overrides[setting.Rules] = setting.KsqlDBRules
	copies := &tableCopies{byID: map[string]*tableCopy{}, free: copiedBytesMax}
	return pgquery.Session{
		Env: &pgvalue.Env{Now: s.e.host.Clock.Wall() * 1000, Random: rand.Float64},
		Table: func(from *pgsyntax.Source) (*pgquery.Table, error) {
			if from.Schema != "" && from.Schema != "public" {
				return nil, &pgvalue.Error{Code: pgvalue.CodeNoTable, Message: fmt.Sprintf("relation %.100s.%.100s does not exist", from.Schema, from.Table)}
			}
			t := &tableReader{session: reader, name: from.Written, warn: warn, copies: copies}
			return t.describe(ctx)
		},
	}
}

// PostgresValue converts a value for package pgquery. It fails as the operations of package pgvalue do.
func PostgresValue(v row.Value, t *types.Type) any {
	if t.IsContainer() && !v.IsNull() && pgrow.Type(t) == pgvalue.JSON {
		return string(display.AppendLowerValue(nil, v, t))
	}
	return pgrow.Value(v, t)
}

// tableReader reads a stream or table for package pgquery.
type tableReader struct {
	session *Session
	name    string // as a statement writes it
	columns types.Schema
	keys    int // the number of leading columns by which a pull query can look up rows
	warn    func(string) error
	id      string // see pgquery.Table.ID
	copies  *tableCopies
}

// plan plans a generated query. Positions in its text would mean nothing to the caller.
func (t *tableReader) plan(ctx context.Context, text string) (*Query, error) {
	node, err := parser.Parse(text, parser.Options{})
	var q *Query
	if err == nil {
		q, err = t.session.StreamingQuery(ctx, Statement{node, text})
	}
	if e, ok := errors.AsType[*sqlerr.Error](err); ok {
		e.Pos = ast.Pos{}
	}
	return q, err
}

func (t *tableReader) describe(ctx context.Context) (*pgquery.Table, error) {
	q, err := t.plan(ctx, "SELECT * FROM "+t.name)
	if err != nil {
		return nil, err
	}
	t.columns = slices.Clone(q.Columns)
	if source := q.plan.Sources[0]; source.Kind == catalog.Table {
		t.keys = q.plan.Root.Out().Prefix()
	}
	for _, c := range (types.Schema{{Name: plan.RowTime, Type: types.BigInt}, {Name: plan.RowPartition, Type: types.Int}, {Name: plan.RowOffset, Type: types.BigInt}}) {
		if t.columns.Index(c.Name) < 0 {
			t.columns = append(t.columns, c)
		}
	}
	t.id = fmt.Sprintf("%q %s", q.plan.Sources[0].Name, t.columns)
	table := &pgquery.Table{ID: t.id, Scan: t.scan, Rows: func() int64 { return t.session.e.countRecords(ctx, q.topics()[0]) }}
	for i, c := range t.columns {
		column := pgrow.Column(c)
		column.Key, column.Hidden = i < t.keys, i >= len(q.Columns)
		table.Columns = append(table.Columns, column)
	}
	return table, nil
}

// countRecords estimates the records of a topic by its offsets. It returns 0 after a failure, which the
// query reports when it reads the topic.
func (e *Engine) countRecords(ctx context.Context, topic string) (n int64) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	starts, _ := kadm.NewClient(e.client).ListStartOffsets(ctx, topic)
	ends, _ := kadm.NewClient(e.client).ListEndOffsets(ctx, topic)
	ends.Each(func(end kadm.ListedOffset) {
		start, _ := starts.Lookup(topic, end.Partition)
		n += max(0, end.Offset-start.Offset)
	})
	return n
}

func (t *tableReader) scan(ctx context.Context, r pgquery.Request, yield func([]any) bool) error {
	columns, where := r.Used, t.where(r.Conditions)
	shared := r.Shared != nil && where == ""
	if shared {
		columns = r.Shared
	}
	sink := &tableSink{tableReader: t, used: r.Used, values: make([]any, len(t.columns)), yield: yield}
	for i := range t.columns {
		if columns[i] {
			sink.positions = append(sink.positions, i)
		}
	}
	read := func(to Sink) error { return t.read(ctx, sink.positions, where, to) }
	if shared {
		return t.copies.scan(t.id, sink, read)
	}
	return read(sink)
}

// read runs a pull query for the columns at the given positions.
func (t *tableReader) read(ctx context.Context, positions []int, where string, sink Sink) error {
	var names []string
	for _, i := range positions {
		names = append(names, types.Quote(t.columns[i].Name))
	}
	if names == nil {
		names = []string{"1"}
	}
	q, err := t.plan(ctx, "SELECT "+strings.Join(names, ", ")+" FROM "+t.name+where)
	if err != nil {
		return err
	}
	for n, i := range positions {
		if !q.Columns[n].Type.Equal(t.columns[i].Type) {
			return errorf(Unavailable, "the type of the column %s changed during the query", t.columns[i].Name)
		}
	}
	if _, err := q.Run(ctx, sink); err != nil {
		return err
	}
	if q.closed {
		return errorf(Unavailable, "the query was terminated")
	}
	return nil
}

// where returns the conditions that let a pull query look up keys and windows.
func (t *tableReader) where(conditions []pgquery.Condition) string {
	var clause string
	for _, c := range conditions {
		column := t.columns[c.Column]
		if c.Column >= t.keys || c.Operator != "=" && column.Name != plan.WindowStart {
			continue
		}
		var literals []string
		for _, v := range c.Values {
			literals = append(literals, keyLiteral(v, column.Type))
		}
		test := c.Operator + " " + literals[0]
		if len(literals) > 1 {
			test = "IN (" + strings.Join(literals, ", ") + ")"
		}
		if !slices.Contains(literals, "") && len(clause)+len(test) < conditionBytesMax {
			clause += " AND " + types.Quote(column.Name) + " " + test
		}
	}
	return strings.Replace(clause, "AND", "WHERE", 1)
}

// keyLiteral returns a value in streaming SQL, or "" for a type whose equality differs from PostgreSQL's.
func keyLiteral(v any, t *types.Type) string {
	text := new(pgvalue.Env).Cast(pgrow.Type(t), pgvalue.Text)(v).(string)
	switch t.Kind {
	case types.KindBoolean, types.KindInt, types.KindBigInt:
		return text
	case types.KindDecimal:
		return "DECIMAL " + ast.QuoteString(text)
	case types.KindString:
		return ast.QuoteString(text)
	case types.KindBytes:
		return "TO_BYTES(" + ast.QuoteString(text[2:]) + ", 'hex')"
	case types.KindDate, types.KindTime, types.KindTimestamp:
		return "CAST(" + ast.QuoteString(text) + " AS " + t.String() + ")"
	}
	return ""
}

// tableSink converts the results of a pull query.
type tableSink struct {
	*tableReader
	positions []int  // of the results in values
	used      []bool // by position in values
	values    []any
	yield     func([]any) bool
}

func (*tableSink) Start() error {
	return nil
}

func (s *tableSink) Warn(message string) error {
	return s.warn(message)
}

func (s *tableSink) Row(r row.Row, tombstone bool) (err error) {
	defer pgvalue.Catch(&err)
	for n, i := range s.positions {
		if s.used[i] {
			s.values[i] = PostgresValue(r[n], s.columns[i].Type)
		}
	}
	if !tombstone && !s.yield(s.values) {
		return errLimit
	}
	return nil
}
