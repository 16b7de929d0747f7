package pgquery

import (
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

const (
	// heldBytesMax is the maximum memory for the rows that a query keeps.
	heldBytesMax = 256 << 20
	// columnsMax is the maximum number of columns of a result, and of the sources of one SELECT.
	columnsMax = 4000
	// tablesMax is the maximum number of times that a query names a table.
	tablesMax = 200
)

// Session provides what a query needs from its connection.
type Session struct {
	Env *pg.Env
	// Table returns the table that a FROM clause names.
	Table func(*pgsyntax.Source) (*Table, error)
	// Functions adds to the built-in functions.
	Functions pgfunc.Library
	Params    []Param
	// Lenient makes an unknown function, column or type an error only when it is evaluated. Clients apply
	// many of them to system tables that are empty here.
	Lenient bool
}

// Param is the value of a parameter in its text form. Compile sets a type that is Unknown to the type
// that the statement implies, if there is one.
type Param struct {
	Type pg.Type
	Text *string // nil for NULL
}

// Column describes a column of a table or a result.
type Column = pg.Column

// Table is a table that a query reads.
type Table struct {
	// ID is equal for tables with the same columns and rows. It may be empty.
	ID      string
	Columns []Column
	// Open reports that the table is empty and has every column.
	Open bool
	// Rows estimates the number of rows, for the order of joins. It may be nil.
	Rows func() int64
	// Scan yields the rows until yield returns false. It may reuse a row, but not its values.
	Scan func(ctx context.Context, r Request, yield func([]any) bool) error
}

// Request describes the part of a table that a query needs. A table may return more.
type Request struct {
	Used       []bool // by column
	Conditions []Condition
	// Shared marks the columns that any scan of the table uses. It is nil unless the query names the table
	// several times.
	Shared []bool
}

// Condition requires that a comparison of a column is true for one of the values, which are not NULL.
type Condition struct {
	Column   int
	Operator string
	Values   []any
}

// Query is a compiled query. It can run once.
type Query struct {
	Columns []Column

	machine *machine
	rows    rowSource
}

// Compile checks a query.
func Compile(tree *pgsyntax.Query, s Session) (q *Query, err error) {
	defer pg.Catch(&err)
	m := &machine{Session: s, outline: &outline{}, identities: map[string]int{}, scans: map[string][]*source{}}
	r := m.query(tree, &scope{})
	for i, c := range r.columns {
		if c.Type == pg.Unknown || c.Type.IsObject() || c.Type.Elem() == pg.Record || c.Type == pg.Record {
			r = m.converted(r, i, pg.Text)
		}
	}
	return &Query{Columns: r.columns, machine: m, rows: r.rows}, nil
}

// Run yields the rows until yield returns false.
func (q *Query) Run(ctx context.Context, yield func([]any) bool) (err error) {
	defer pg.Catch(&err)
	q.machine.ctx = ctx
	q.rows(&frame{}, yield)
	return nil
}

// machine holds the state of one query.
type machine struct {
	Session
	ctx        context.Context
	steps      int
	held       int
	tables     int
	identities map[string]int       // see scope.identity
	scans      map[string][]*source // by Table.ID
	outline    *outline             // of the query that is being compiled
}

// step notices the cancellation of the query. Each loop over rows calls it.
func (m *machine) step() {
	const checkEvery = 256
	m.steps++
	if m.steps%checkEvery == 0 {
		pg.Check(context.Cause(m.ctx))
	}
}

// account is the memory that one operator holds.
type account struct {
	machine *machine
	bytes   int
}

func (m *machine) account() *account {
	return &account{machine: m}
}

func (a *account) add(bytes int) {
	a.bytes += bytes
	a.machine.held += bytes
	if a.machine.held > heldBytesMax {
		pg.Failf(pg.CodeLimit, "the query needs more than %d MiB to sort, group or join its rows: add conditions, or select fewer columns", heldBytesMax>>20)
	}
}

// keep returns a copy of a row.
func (a *account) keep(row []any) []any {
	a.add(pg.Size(row...) + pg.Size(nil))
	return append([]any{}, row...)
}

// note adds a key to a set, and reports whether the key is new.
func (a *account) note(set map[string]int, values ...any) bool {
	key := string(pg.AppendKey(nil, values...))
	set[key]++
	if set[key] == 1 {
		a.add(pg.Size(key, nil))
	}
	return set[key] == 1
}

func (a *account) release() {
	a.add(-a.bytes)
}

// failAt stops the compilation with an error at a byte offset of the statement.
func failAt(offset int, code, format string, args ...any) {
	pg.Check(&pg.Error{Code: code, Message: fmt.Sprintf(format, args...), Offset: offset + 1})
}

// located calls f, and gives an error without a position the given one.
func located(offset int, f func()) error {
	err := pg.Try(f)
	if e, ok := errors.AsType[*pg.Error](err); ok && e.Offset == 0 {
		e.Offset = offset + 1
	}
	return err
}
