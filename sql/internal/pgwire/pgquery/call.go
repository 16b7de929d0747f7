package pgquery

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

func (m *machine) call(e *pgsyntax.Expr, sc *scope) value {
	_, isComparison := outcomes(e.Name)
	switch {
	case e.Over != nil:
		return m.window(e, sc)
	case isAggregate(e):
		return m.aggregate(e, sc)
	case e.Distinct || e.Filter != nil || e.Order != nil:
		pg.Failf(pg.CodeNoFunction, "aggregate function %.70s does not exist", e.Name)
	case e.Name == "grouping":
		return m.absence(e, sc)
	case isComparison && len(e.Args) == 2:
		return m.compareRows(e.Name, m.fields(e.Args[0], sc), m.fields(e.Args[1], sc))
	}
	mark := sc.setCount()
	args := m.exprs(e.Args, sc)
	if v, ok := m.conditional(e.Name, args); ok {
		return v
	}
	if to := pg.Named(e.Name); to != pg.Unknown && len(args) == 1 {
		return m.convert(args[0], to)
	}
	c := m.resolve(e.Name, args)
	if c.Volatile {
		for s := sc; s != nil; s = s.outer {
			s.volatile++
		}
	}
	if c.Rows == nil {
		return scalar(c, args)
	}
	if sc.sets == nil || sc.setCount() > mark {
		pg.Failf(pg.CodeUnsupported, "%s returns a set, which is allowed only in FROM and in the SELECT list", e.Name)
	}
	i := len(*sc.sets)
	*sc.sets = append(*sc.sets, setCall{c, args})
	return value{Type: c.Result, eval: func(f *frame) any { return f.sets[i] }}
}

func (sc *scope) setCount() int {
	if sc.sets == nil {
		return 0
	}
	return len(*sc.sets)
}

// resolve selects an overload, and converts the arguments for it.
func (m *machine) resolve(name string, args []value) *pgfunc.Call {
	library := pgfunc.Builtin()
	if m.Functions[name] != nil {
		library = m.Functions
	}
	c := library.Resolve(m.Env, name, typesOf(args))
	for i, arg := range args {
		args[i] = m.convert(arg, c.Args[i])
	}
	return c
}

// apply compiles a call of a scalar function.
func (m *machine) apply(name string, args ...value) value {
	c := m.resolve(name, args)
	if c.Eval == nil {
		pg.Failf(pg.CodeSyntax, "%.70s is not an operator", name)
	}
	return scalar(c, args)
}

func scalar(c *pgfunc.Call, args []value) value {
	var values []any
	v := value{Type: c.Result, eval: func(f *frame) any {
		values = evalAll(args, f, values[:0])
		if !c.AcceptsNull && slices.Contains(values, nil) {
			return nil
		}
		return c.Eval(c, values)
	}}
	if c.Volatile {
		return v
	}
	return folded(v, args...)
}

// setCall is a call of a function that returns a set.
type setCall struct {
	*pgfunc.Call
	args []value
}

func (c setCall) each(f *frame, yield func(any) bool) {
	if values := evalAll(c.args, f, nil); !slices.Contains(values, nil) {
		c.Rows(c.Call, values, yield)
	}
}

// expand calls next for each element of the longest set. The other sets are padded with NULL.
func (m *machine) expand(sets []setCall, f *frame, next func() bool) bool {
	if len(sets) == 0 {
		return next()
	}
	held := m.account()
	defer held.release()
	others, longest := make([][]any, len(sets)), 0
	for i := 1; i < len(sets); i++ {
		sets[i].each(f, func(v any) bool {
			held.add(pg.Size(v))
			others[i] = append(others[i], v)
			return true
		})
		longest = max(longest, len(others[i]))
	}
	n, more := 0, true
	emit := func(first any) bool {
		m.step()
		f.sets = make([]any, len(sets))
		f.sets[0] = first
		for i, elements := range others {
			if n < len(elements) {
				f.sets[i] = elements[n]
			}
		}
		n, more = n+1, next()
		return more
	}
	sets[0].each(f, emit)
	for more && n < longest {
		emit(nil)
	}
	return more
}

// conditional compiles the calls that are syntax rather than functions, and reports whether it was one.
func (m *machine) conditional(name string, args []value) (value, bool) {
	switch {
	case name == "coalesce" && len(args) > 0:
		return value{Type: m.unify("COALESCE", args), eval: func(f *frame) any {
			for _, arg := range args {
				if v := arg.eval(f); v != nil {
					return v
				}
			}
			return nil
		}}, true
	case (name == "greatest" || name == "least") && len(args) > 0:
		return m.extreme(name == "greatest", args), true
	case name == "nullif" && len(args) == 2:
		return m.nullIf(args[0], args[1]), true
	case name == "is distinct from" && len(args) == 2:
		a, b := m.align("=", args[0], args[1])
		return value{Type: pg.Bool, eval: func(f *frame) any { return pg.Compare(a.eval(f), b.eval(f)) != 0 }}, true
	case (name == "between" || name == "between symmetric") && len(args) == 3:
		x, compute := shared(args[0])
		within := func(low, high value) value { return logic(false, m.compare(">=", x, low), m.compare("<=", x, high)) }
		test := within(args[1], args[2])
		if name != "between" {
			test = logic(true, test, within(args[2], args[1]))
		}
		return value{Type: pg.Bool, eval: func(f *frame) any {
			compute(f)
			return test.eval(f)
		}}, true
	}
	return value{}, false
}

func (m *machine) extreme(greatest bool, args []value) value {
	better := -1
	if greatest {
		better = 1
	}
	return ordered(value{Type: m.unify("GREATEST or LEAST", args), eval: func(f *frame) (best any) {
		for _, arg := range args {
			if v := arg.eval(f); v != nil && (best == nil || pg.Compare(v, best) == better) {
				best = v
			}
		}
		return best
	}})
}

// nullIf has the type of the first operand of the equality. PostgreSQL converts that operand only if it
// has no equality for the two types.
func (m *machine) nullIf(a, b value) value {
	t := comparedAs("=", a.Type, b.Type)
	if a.Type == pg.Unknown || a.IsNumber() && a.Type != pg.Float4 && !t.IsInteger() {
		a = m.convert(a, t)
	}
	a, compute := shared(a)
	equal := m.compare("=", a, b)
	return value{Type: a.Type, eval: func(f *frame) any {
		compute(f)
		if equal.eval(f) == true {
			return nil
		}
		return a.eval(f)
	}}
}
