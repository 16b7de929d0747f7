package pgwire

import (
	"context"
	"fmt"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/display"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/pgwire/pgcatalog"
	"github.com/moldau/moldau/sql/internal/pgwire/pgquery"
	"github.com/moldau/moldau/sql/internal/pgwire/pgrow"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	"github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/types"
)

// runInEngine executes a statement of the streaming language.
func (p *portal) runInEngine(ctx context.Context) error {
	t, err := translate(p.text, p.tokens, p.args)
	if err != nil {
		return err
	}
	stmt, err := p.conn.session.Parse(parser.Piece{Text: t.text})
	if err != nil {
		return t.locate(err)
	}
	switch node := stmt.AST.(type) {
	case *ast.Query:
		err = p.query(ctx, stmt, node)
	case *ast.Print:
		err = errorf(codeUnsupported, "PRINT is not supported with PostgreSQL's protocol: use SELECT * FROM the topic")
	case *ast.Show, *ast.Describe, *ast.Explain:
		err = p.list(ctx, stmt)
	default:
		err = p.change(ctx, stmt)
	}
	return t.locate(err)
}

func (p *portal) query(ctx context.Context, stmt engine.Statement, node *ast.Query) error {
	q, err := p.conn.session.StreamingQuery(ctx, stmt)
	if err != nil {
		return err
	}
	if q.Mode == plan.Push && node.Limit == nil {
		return errorf(codeUnsupported, "this query does not end: remove EMIT CHANGES, add a LIMIT, or use moldau sql")
	}
	columns := make([]pgquery.Column, len(q.Columns))
	for i, c := range q.Columns {
		columns[i] = pgrow.Column(c)
		if strings.HasPrefix(c.Name, "KSQL_COL_") && len(node.Items) == len(columns) {
			columns[i].Name = generatedName(node.Items[i], columns[i].Name)
		}
	}
	p.engineTypes = types.Schema(q.Columns).Types()
	if err := p.planned(columns); err != nil {
		return err
	}
	_, err = q.Run(ctx, p)
	return err
}

// generatedName returns PostgreSQL's name for a result column that is an expression without an alias.
func generatedName(item *ast.SelectItem, name string) string {
	switch e := item.Expr.(type) {
	case *ast.Column, nil:
		return name
	case *ast.Call:
		name = strings.ToLower(e.Name)
	default:
		name = "?column?"
	}
	if item.Alias != "" {
		return pgtoken.SwapCase(item.Alias)
	}
	return name
}

// list executes a statement that describes something. A result with several parts is returned as its
// first table, and the rest as notices.
func (p *portal) list(ctx context.Context, stmt engine.Statement) error {
	result, err := p.conn.session.Execute(ctx, stmt)
	if err != nil {
		return err
	}
	var first *display.Part
	var notices []string
	for _, part := range display.Entity(result) {
		if first == nil && part.Columns != nil {
			first = &part
		} else {
			notices = append(notices, part.String())
		}
	}
	if first == nil {
		first = &display.Part{Columns: []string{"RESULT"}}
	}
	if err := p.sendTexts(first.Columns, first.Rows); err != nil {
		return err
	}
	for _, text := range notices {
		p.conn.notice(text)
	}
	return nil
}

func (p *portal) sendTexts(names []string, rows [][]string) error {
	var columns []pgquery.Column
	for _, name := range names {
		columns = append(columns, pgquery.Column{Name: strings.ToLower(name), Type: pgvalue.Text})
	}
	err := p.planned(columns)
	for i := 0; i < len(rows) && err == nil; i++ {
		values := make([]any, len(names))
		for j, text := range rows[i] {
			values[j] = text
		}
		err = p.send(values)
	}
	return err
}

// change executes a statement without rows.
func (p *portal) change(ctx context.Context, stmt engine.Statement) error {
	if err := p.planned(nil); err != nil {
		return err
	}
	p.tag = display.Verb(stmt.AST)
	switch {
	case engine.IsReadOnly(stmt.AST):
	case p.conn.inTransaction:
		return errorf(codeInTransaction, "%s cannot run inside a transaction block, because it cannot be rolled back: enable autocommit", p.tag)
	case p.conn.settings.isOn("default_transaction_read_only"):
		return errorf(codeReadOnly, "%s cannot run in a read-only session", p.tag)
	}
	p.conn.session.NewRequest()
	result, err := p.conn.session.Execute(ctx, stmt)
	if _, ok := stmt.AST.(*ast.InsertValues); ok {
		p.tag = "INSERT 0 1"
	} else if p.tag == "INSERT" { // clients expect a number of rows after this word
		p.tag = "CREATE QUERY"
	}
	if err == nil && result != nil {
		for _, part := range display.Entity(result) {
			p.conn.notice(part.String())
		}
	}
	return err
}

// Tables implements pgcatalog.Session. It returns the sources that the caller may describe.
func (c *conn) Tables(ctx context.Context) (tables []pgcatalog.Table, err error) {
	sources, err := c.server.engine.Sources(ctx)
	for _, s := range sources {
		t := pgcatalog.Table{Name: pgtoken.SwapCase(s.Name), Comment: fmt.Sprintf("%s on the topic %s", strings.ToLower(s.Kind.String()), s.Topic)}
		for _, column := range columnsOf(s) {
			c := pgrow.Column(column)
			c.Key = s.Kind == catalog.Table && column.Role == types.RoleKey
			t.Columns = append(t.Columns, c)
		}
		tables = append(tables, t)
	}
	return tables, err
}

// columnsOf returns the columns that SELECT * returns for a source.
func columnsOf(s *catalog.Source) types.Schema {
	columns := s.Schema.With(types.RoleKey)
	if s.Window.Type != catalog.NoWindow {
		for _, name := range [...]string{plan.WindowStart, plan.WindowEnd} {
			columns = append(columns, types.Column{Name: name, Type: types.BigInt, Role: types.RoleKey})
		}
	}
	return append(columns, s.Schema.With(types.RoleValue, types.RoleHeader, types.RoleHeaders)...)
}
