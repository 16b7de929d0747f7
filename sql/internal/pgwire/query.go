package pgwire

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"unicode/utf8"

	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/pgwire/pgcatalog"
	"github.com/moldau/moldau/sql/internal/pgwire/pgquery"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	"github.com/moldau/moldau/sql/internal/pgwire/pgtoken"
	"github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// compile checks a query by PostgreSQL's rules.
func (c *conn) compile(ctx context.Context, text string, tokens pgtoken.List, params []pgquery.Param, warn func(string) error) (*pgquery.Query, error) {
	tokens, explains := pgsyntax.CutExplain(tokens)
	tree, err := pgsyntax.Parse(text, tokens)
	if err != nil {
		return nil, err
	}
	s := c.session.Batch(ctx, warn)
	s.Env.Zone, s.Params, s.Lenient = c.location, params, pgcatalog.Handles(tokens)
	q, err := pgquery.Compile(tree, pgcatalog.New(ctx, c).Extend(s))
	if explains && err == nil {
		q = q.Explained()
	}
	return q, err
}

// usesBatch reports whether package pgquery gets the first attempt at a statement.
func (c *conn) usesBatch(tokens pgtoken.List) bool {
	tokens, _ = pgsyntax.CutExplain(tokens)
	isBatch := c.session.PrefersPostgres() && !c.session.IsStreaming(tokens)
	return pgsyntax.IsQuery(tokens) && (isBatch || pgcatalog.Handles(tokens))
}

// runQuery runs a statement. It runs a query by PostgreSQL's rules. A query that is not valid by them may be valid in streaming
// SQL. If it is neither, PostgreSQL's rules give the error.
func (p *portal) runQuery(ctx context.Context) error {
	if !p.conn.usesBatch(p.tokens) {
		return p.runInEngine(ctx)
	}
	var params []pgquery.Param
	for _, a := range p.args {
		params = append(params, a.value)
	}
	q, err := p.conn.compile(ctx, p.text, p.tokens, params, p.Warn)
	if err != nil {
		if !engine.FallsBack(err) {
			return p.locate(err)
		}
		_, own := errors.AsType[*pgvalue.Error](err)
		if other := p.runInEngine(ctx); p.columns != nil || !own {
			return other
		}
		return p.locate(err)
	}
	if err := p.planned(q.Columns); err != nil {
		return err
	}
	var stopped error
	err = q.Run(ctx, func(row []any) bool {
		stopped = p.send(row)
		return stopped == nil
	})
	return cmp.Or(stopped, err)
}

// locate gives an error of package pgquery its position in characters.
func (p *portal) locate(err error) error {
	e, ok := errors.AsType[*pgvalue.Error](err)
	if !ok || e.Offset == 0 {
		return err
	}
	located := classify(err)
	located.position = utf8.RuneCountInString(p.text[:e.Offset-1]) + 1
	return located
}

// implyTypes gives the parameters without a type the types that PostgreSQL's rules imply.
func (c *conn) implyTypes(text string, tokens pgtoken.List, params []parameter) error {
	if !slices.ContainsFunc(params, func(p parameter) bool { return p.oid == 0 }) || !c.usesBatch(tokens) {
		return nil
	}
	values := make([]pgquery.Param, len(params))
	for i, p := range params {
		values[i].Type = pgvalue.Type(p.oid).Base()
	}
	return c.call(c.ctx, func(ctx context.Context) int {
		if _, err := c.compile(ctx, text, tokens, values, nil); err != nil {
			return http.StatusOK // the statement reports its error when it is described or executed
		}
		for i, v := range values {
			params[i].oid = cmp.Or(params[i].oid, uint32(v.Type), uint32(pgvalue.Text))
		}
		return http.StatusOK
	})
}
