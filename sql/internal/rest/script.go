package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/display"
	"github.com/moldau/moldau/sql/internal/engine"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// script executes statements of all kinds in order, until one fails, and streams their results in a form
// that is ready for display. It executes nothing if a statement has a syntax error or is not allowed in a
// read-only script.
func (a *api) script(w http.ResponseWriter, r *http.Request) error {
	var req entity.Script
	if err := readBody(w, r, &req); err != nil {
		return err
	}
	s := a.engine.NewSession()
	errs := []error{chargeScript(r.Context(), req.Text)}
	for _, name := range slices.Sorted(maps.Keys(req.Properties)) {
		errs = append(errs, s.Set(name, req.Properties[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(req.Variables)) {
		errs = append(errs, s.Define(name, req.Variables[name]))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	run := &scriptRun{session: s, out: &stream{w: w}, inline: req.Warnings, at: ast.Pos{Line: 1, Column: 1}}
	last := entity.Event{Done: true}
	if err := run.all(engine.WithMasked(r.Context(), req.Masked), &req); err != nil {
		if last = run.failure(err); engine.ClassOf(err) == engine.Denied {
			service.AuditDenial(r.Context())
		}
	}
	run.out.close(append(marshal(last), '\n'))
	return nil
}

// scriptRun is the state of a script. It receives the rows of a query and the lines of PRINT.
type scriptRun struct {
	session *engine.Session
	out     *stream
	at      ast.Pos // the current statement
	query   *engine.Query
	scratch []byte
	inline  bool // see entity.Script.Warnings
	unsent  warnings
}

func (r *scriptRun) send(e entity.Event) error { return r.out.write(append(marshal(e), '\n')) }

func (r *scriptRun) failure(err error) entity.Event {
	message := err.Error()
	if e, ok := errors.AsType[*sqlerr.Error](err); ok && e.Pos.Known() {
		r.at, message = e.Pos, (&sqlerr.Error{Message: e.Message, Suggestion: e.Suggestion}).Error()
	}
	return entity.Event{Failure: &entity.Failure{Message: message, Line: int(r.at.Line), Column: int(r.at.Column)}}
}

func (r *scriptRun) all(ctx context.Context, req *entity.Script) error {
	stmts, err := r.session.ParseScript(req.Text)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(stmts, func(s engine.Statement) bool { return !engine.IsReadOnly(s.AST) }); i >= 0 && req.ReadOnly {
		r.at = stmts[i].AST.Position()
		return engine.Deniedf("%s is not allowed, because this console is read-only (moldau.console.read-only)", display.Verb(stmts[i].AST))
	}
	for i, stmt := range stmts {
		begin := &entity.Begin{Index: i}
		if r.at = stmt.AST.Position(); !engine.IsReadOnly(stmt.AST) {
			begin.Change = display.Verb(stmt.AST) + " " + display.Object(stmt.AST)
		}
		if err := errors.Join(ctx.Err(), r.send(entity.Event{Begin: begin})); err != nil {
			return err
		}
		if err := r.one(ctx, stmt); err != nil {
			return err
		}
	}
	return nil
}

func (r *scriptRun) one(ctx context.Context, stmt engine.Statement) (err error) {
	switch node := stmt.AST.(type) {
	case *ast.Print:
		return r.session.Print(ctx, node, printed{r})
	case *ast.Query:
		if r.query, err = r.session.Query(ctx, stmt); err == nil {
			_, err = r.query.Run(ctx, r)
		}
		for _, message := range r.unsent {
			err = cmp.Or(err, r.send(entity.Event{Text: new("Warning: " + message)}))
		}
		r.unsent = nil
		return err
	}
	result, err := r.session.Execute(ctx, stmt)
	switch {
	case err != nil:
		return err
	case result != nil:
		return r.parts(display.Entity(result))
	case !engine.IsReadOnly(stmt.AST):
		return r.send(entity.Event{Text: new("Row inserted")})
	}
	properties, variables := r.session.State()
	return r.send(entity.Event{Session: &entity.Session{Properties: properties, Variables: variables}})
}

func (r *scriptRun) parts(parts []display.Part) (err error) {
	for _, part := range parts {
		if part.Columns == nil {
			err = r.send(entity.Event{Text: &part.Text})
			continue
		}
		err = r.send(entity.Event{Table: &entity.Table{Columns: part.Columns}})
		for _, cells := range part.Rows {
			var values []json.RawMessage
			for _, cell := range cells {
				values = append(values, display.AppendString(nil, cell))
			}
			err = r.send(entity.Event{Row: values})
		}
	}
	return err // a stream repeats its first error
}

// Start implements engine.Sink.
func (r *scriptRun) Start() error {
	t := &entity.Table{Live: r.query.Mode == plan.Push}
	t.Key, t.Keyed = r.query.Key()
	for _, c := range r.query.Columns {
		t.Columns, t.Types = append(t.Columns, c.Name), append(t.Types, c.Type.String())
	}
	return r.send(entity.Event{Table: t})
}

// Row implements engine.Sink.
func (r *scriptRun) Row(values row.Row, tombstone bool) error {
	name := `{"row":`
	if tombstone {
		name = `{"deleted":`
	}
	r.scratch = append(display.AppendRow(append(r.scratch[:0], name...), values, r.query.Columns), "}\n"...)
	return r.out.write(r.scratch)
}

// Warn implements engine.Sink.
func (r *scriptRun) Warn(message string) error {
	if r.inline {
		return r.send(entity.Event{Warning: message})
	}
	r.unsent.add(message)
	return nil
}

// printed sends the output of PRINT as a table with one column.
type printed struct{ *scriptRun }

func (p printed) Start(string) error {
	return p.send(entity.Event{Table: &entity.Table{Columns: []string{"RECORD"}, Live: true}})
}

func (p printed) Line(text string) error {
	return p.send(entity.Event{Row: []json.RawMessage{display.AppendString(nil, text)}})
}
