// Package expr checks the types of expressions and compiles them to closures.
//
// # NULL and failures
//
// The rules are ksqlDB's. A comparison with NULL is false. A NULL operand of arithmetic, AND, OR,
// NOT, LIKE or WHEN is a failure, like a division by zero. A failure is reported, and makes the
// whole expression NULL, unless one of these contains it and becomes NULL instead: a CAST, an
// element of a constructor, or a call or field access that is the argument of a call.
//
// With Scope.Standard, NULL means unknown, and functions and casts are those of package pgfunc.
package expr

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/types"
)

// Expr is an immutable expression whose types have been checked.
type Expr struct {
	Type *types.Type // types.Null for the NULL literal

	form  form
	args  []*Expr
	build func(c *compiler, args []*Expr) eval // nil for a column or a constant
	index int                                  // of a column

	interval bool // the STRING is the text of an interval, for which there is no type

	varies   bool               // the operation itself depends on the clock or on chance
	function *function.Function // set if the operation is a call of a user's function

	constant bool // value is the result for every row
	value    row.Value
}

// form is what the rules of type checking need to know about the syntax of an expression.
type form uint8

const (
	formOther form = iota
	formColumn
	formLiteral
	formArray  // args: the elements
	formMap    // args: alternating keys and values
	formStruct // args: the fields
)

// eval computes an expression for a row. After an error, the value is meaningless.
type eval func(row.Row) (row.Value, error)

// Column returns the expression for the column of a row with the given index.
func Column(index int, t *types.Type) *Expr { return &Expr{Type: t, form: formColumn, index: index} }

// Const returns a constant expression.
func Const(v row.Value, t *types.Type) *Expr { return &Expr{Type: t, constant: true, value: v} }

// Constant returns the value of e, and reports whether it is the same for every row.
func (e *Expr) Constant() (row.Value, bool) { return e.value, e.constant }

// ColumnIndex returns the index of a column, and reports whether e is only that column.
func (e *Expr) ColumnIndex() (int, bool) { return e.index, e.form == formColumn }

// Columns returns the sorted indexes of the columns that e reads.
func (e *Expr) Columns() []int {
	columns := e.appendColumns(nil)
	slices.Sort(columns)
	return slices.Compact(columns)
}

func (e *Expr) appendColumns(columns []int) []int {
	if e.form == formColumn {
		return append(columns, e.index)
	}
	for _, arg := range e.args {
		columns = arg.appendColumns(columns)
	}
	return columns
}

// Varies reports whether e depends on the clock or on chance.
func (e *Expr) Varies() bool { return e.varies || slices.ContainsFunc(e.args, (*Expr).Varies) }

// UserFunctions returns the functions of CREATE FUNCTION that e calls.
func (e *Expr) UserFunctions() (list []*function.Function) {
	if e.function != nil {
		list = append(list, e.function)
	}
	for _, arg := range e.args {
		list = append(list, arg.UserFunctions()...)
	}
	return list
}

// Substitute returns e with each column replaced by an expression of the same type. A replacement
// that fails becomes NULL, as it would in a projection.
func (e *Expr) Substitute(replace func(index int, t *types.Type) *Expr) *Expr {
	switch {
	case e.form == formColumn:
		return contain(replace(e.index, e.Type))
	case e.constant:
		return e
	}
	next := *e
	next.args = make([]*Expr, len(e.args))
	for i, arg := range e.args {
		next.args[i] = arg.Substitute(replace)
	}
	return &next
}

// compiler holds the state that the closures of one compiled expression share.
type compiler struct {
	onError   func(error)
	variables map[*lambda]*[3]row.Value
	memos     Memos // may be nil
	work      int   // what the lambdas have cost for the current row
}

func newCompiler(onError func(error)) *compiler {
	if onError == nil {
		onError = func(error) {}
	}
	return &compiler{onError: onError}
}

func (c *compiler) compile(e *Expr) eval {
	switch v, i := e.value, e.index; {
	case e.constant:
		return func(row.Row) (row.Value, error) { return v, nil }
	case e.form == formColumn:
		return func(r row.Row) (row.Value, error) { return r[i], nil }
	}
	return e.build(c, e.args)
}

func (c *compiler) compileAll(list []*Expr) []eval {
	evals := make([]eval, len(list))
	for i, e := range list {
		evals[i] = c.compile(e)
	}
	return evals
}

// Compile returns a function that computes e. The function passes failures to onError, which may
// be nil. It is not safe for concurrent use. Its result may point into the row's data, but not
// into memory that the function reuses.
func (e *Expr) Compile(onError func(error)) func(row.Row) row.Value {
	return Memos(nil).Compile(e, onError)
}

// Compile is like Expr.Compile, but the function shares the results of calls with the other functions of all.
func (all Memos) Compile(e *Expr, onError func(error)) func(row.Row) row.Value {
	if i, ok := e.ColumnIndex(); ok {
		return func(r row.Row) row.Value { return r[i] }
	}
	c := newCompiler(onError)
	c.memos = all
	f := c.compile(e)
	return func(r row.Row) row.Value {
		c.work = 0
		v, err := f(r)
		if err != nil {
			c.onError(err)
			return row.Null
		}
		return v
	}
}

// Predicate is like Compile for a BOOLEAN expression. The function returns false for NULL.
func (e *Expr) Predicate(onError func(error)) func(row.Row) bool {
	f := e.Compile(onError)
	return func(r row.Row) bool { return f(r).Bool() }
}

// evaluate computes an expression without columns, and returns its first failure.
func (e *Expr) evaluate() (v row.Value, failure error) {
	v = e.Compile(func(err error) {
		if failure == nil {
			failure = err
		}
	})(nil)
	return v, failure
}

// operation returns a deterministic operation, and computes it if its arguments are constant. An
// operation that fails is not folded, so that it reports the failure for each row.
func operation(t *types.Type, build func(*compiler, []*Expr) eval, args ...*Expr) *Expr {
	e := &Expr{Type: t, args: args, build: build}
	if !slices.ContainsFunc(args, func(arg *Expr) bool { return !arg.constant }) {
		if v, err := e.evaluate(); err == nil {
			e.constant, e.value = true, v
		}
	}
	return e
}

// unary returns the operation that applies f to the value of x.
func unary(t *types.Type, x *Expr, f func(row.Value) (row.Value, error)) *Expr {
	return operation(t, func(c *compiler, args []*Expr) eval {
		operand := c.compile(args[0])
		return func(r row.Row) (row.Value, error) {
			v, err := operand(r)
			if err != nil {
				return v, err
			}
			return f(v)
		}
	}, x)
}

// binary returns the operation that applies f to the values of x and y.
func binary(t *types.Type, x, y *Expr, f func(a, b row.Value) (row.Value, error)) *Expr {
	return operation(t, func(c *compiler, args []*Expr) eval { return c.compileBinary(args[0], args[1], f) }, x, y)
}

func (c *compiler) compileBinary(x, y *Expr, f func(a, b row.Value) (row.Value, error)) eval {
	switch i, k, a, b := x.index, y.index, x.value, y.value; {
	case x.form == formColumn && y.constant:
		return func(r row.Row) (row.Value, error) { return f(r[i], b) }
	case x.constant && y.form == formColumn:
		return func(r row.Row) (row.Value, error) { return f(a, r[k]) }
	case x.form == formColumn && y.form == formColumn:
		return func(r row.Row) (row.Value, error) { return f(r[i], r[k]) }
	}
	left, right := c.compile(x), c.compile(y)
	return func(r row.Row) (row.Value, error) {
		a, err := left(r)
		if err != nil {
			return a, err
		}
		b, err := right(r)
		if err != nil {
			return b, err
		}
		return f(a, b)
	}
}

// contain returns an expression that reports a failure of e and then is NULL.
func contain(e *Expr) *Expr {
	if e.constant || e.form != formOther {
		return e
	}
	return &Expr{Type: e.Type, args: []*Expr{e}, build: func(c *compiler, args []*Expr) eval {
		inner := c.compile(args[0])
		return func(r row.Row) (row.Value, error) {
			v, err := inner(r)
			if err == nil || err == errTooMuchWork {
				return v, err
			}
			c.onError(err)
			return row.Null, nil
		}
	}}
}

// evalAll stores the values of evals in values.
func evalAll(evals []eval, r row.Row, values []row.Value) (err error) {
	for i, f := range evals {
		if values[i], err = f(r); err != nil {
			break
		}
	}
	return err
}

// evalWeighed is like evalAll, but stops when the values together exceed the limit on their size.
func evalWeighed(evals []eval, r row.Row, values []row.Value) (err error) {
	var load function.Load
	for i := 0; i < len(evals) && err == nil; i++ {
		if values[i], err = evals[i](r); err == nil {
			err = load.Add(values[i])
		}
	}
	return err
}
