package pgquery

import (
	"fmt"
	"slices"

	"github.com/moldau/moldau/sql/internal/pgwire/pgsyntax"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// frame is the current row of a scope.
type frame struct {
	outer *frame
	row   []any // the columns of all sources
	// group holds the grouping values, and then the results of the aggregates.
	group []any
	// absent marks the grouping values that the grouping set does not have.
	absent  []bool
	windows []any // the results of the window functions
	sets    []any // the current elements of the functions that return sets
}

func (f *frame) up(levels int) *frame {
	for range levels {
		f = f.outer
	}
	return f
}

// scope resolves the names of one SELECT or WITH clause. At run time, each scope has one frame.
type scope struct {
	outer  *scope
	names  []*name
	width  int
	ctes   []*cte
	syntax *pgsyntax.Select

	// reads logs the positions that expressions have read, and outerReads counts their references to
	// enclosing scopes. volatile counts their calls of volatile functions.
	reads                []int
	outerReads, volatile int

	grouping *grouping // set while the expressions see groups instead of rows
	// windows and sets collect calls. They are nil where such calls are not allowed.
	windows    *[]*windowCall
	sets       *[]setCall
	identities map[*pgsyntax.Expr]int
}

// name is a column that a query can name.
type name struct {
	Column
	table     string
	positions []int // of the values from which eval computes the column
	eval      func(*frame) any
	// merged reports that USING has replaced the column, so that it needs its table's name.
	merged bool
	// open stands for all columns of an open table.
	open bool
}

// find returns the column of this scope that a reference names, or nil.
func (sc *scope) find(table, column string) (found *name) {
	for _, n := range sc.names {
		if n.Name != column || table != n.table && (table != "" || n.merged) {
			continue
		}
		if found != nil {
			pg.Failf(pg.CodeAmbiguous, "column reference %q is ambiguous", column)
		}
		found = n
	}
	return found
}

// resolve returns a column, and the number of scopes between this one and that of the column.
func (sc *scope) resolve(e *pgsyntax.Expr) (*name, int) {
	isOpen := func(n *name) bool { return n.open && (e.Table == "" || e.Table == n.table) }
	var open *name
	var openLevels int
	for s, levels := sc, 0; s != nil; s, levels = s.outer, levels+1 {
		if n := s.find(e.Table, e.Name); n != nil {
			return n, levels
		}
		if i := slices.IndexFunc(s.names, isOpen); i >= 0 && open == nil {
			open, openLevels = s.names[i], levels
		}
		if e.Table != "" && s.hasTable(e.Table) {
			break
		}
	}
	return open, openLevels
}

func (sc *scope) hasTable(table string) bool {
	return slices.ContainsFunc(sc.names, func(n *name) bool { return n.table == table })
}

// reach returns an enclosing scope, and notes that the scopes below it depend on it.
func (sc *scope) reach(levels int) *scope {
	for range levels {
		sc.outerReads++
		sc = sc.outer
	}
	return sc
}

func (sc *scope) column(e *pgsyntax.Expr) value {
	n, levels := sc.resolve(e)
	if n == nil {
		pg.Check(sc.unknownColumn(e))
	}
	v := sc.reach(levels).read(n)
	if levels > 0 {
		eval := v.eval
		v.eval, v.column = func(f *frame) any { return eval(f.up(levels)) }, nil
	}
	return v
}

// read returns a column of this scope.
func (sc *scope) read(n *name) value {
	sc.reads = append(sc.reads, n.positions...)
	if sc.grouping != nil && !n.open {
		if v, ok := sc.grouping.column(sc, n); ok {
			return v
		}
	}
	return value{Type: n.Type, modifier: n.Modifier, eval: n.eval, column: n}
}

func (sc *scope) unknownColumn(e *pgsyntax.Expr) error {
	var names []string
	for _, n := range sc.names {
		names = append(names, n.Name)
	}
	err := &pg.Error{Code: pg.CodeNoColumn, Message: fmt.Sprintf("column %.100q does not exist", e.Name)}
	if e.Table != "" {
		err.Message = fmt.Sprintf("column %.100s.%.100s does not exist", e.Table, e.Name)
	}
	if near := sqlerr.Closest(e.Name, names); near != "" && near != e.Name {
		err.Hint = "did you mean " + near + "?"
	}
	return err
}

// identity returns a number that is the same for two expressions with the same meaning.
func (m *machine) identity(e *pgsyntax.Expr, sc *scope) int {
	if id, ok := sc.identities[e]; ok {
		return id
	}
	text := fmt.Appendf(nil, "%d %q %q %v %v %v %v %p %p", e.Op, e.Table, e.Name, e.Modifiers, e.IsArray, e.Distinct, e.Filter != nil, e.Query, e.Over)
	for _, o := range e.Order {
		text = fmt.Append(text, o.Desc, o.NullsFirst)
	}
	for _, operand := range e.Operands() {
		text = fmt.Appendf(text, " %d", m.identity(operand, sc))
	}
	if e.Op == pgsyntax.Column {
		if n, _ := sc.resolve(e); n != nil && !n.open {
			text = []byte(n.identity())
		}
	}
	if sc.identities == nil {
		sc.identities = map[*pgsyntax.Expr]int{}
	}
	sc.identities[e] = m.intern(string(text))
	return sc.identities[e]
}

func (m *machine) intern(text string) int {
	if m.identities[text] == 0 {
		m.identities[text] = len(m.identities) + 1
	}
	return m.identities[text]
}

// usage is what an expression reads: positions in the rows of its scope, and perhaps an enclosing scope.
type usage struct {
	reads           []int
	outer, volatile bool
}

// measure returns the usage of the expressions that compile compiles.
func (sc *scope) measure(compile func()) usage {
	mark, outerReads, volatile := len(sc.reads), sc.outerReads, sc.volatile
	compile()
	return usage{slices.Clip(sc.reads[mark:]), sc.outerReads > outerReads, sc.volatile > volatile}
}

func (u usage) local() bool {
	return len(u.reads) > 0
}

func (u usage) within(s *source) bool {
	return u.local() && u.readsOnly(s.has)
}

func (u usage) readsOnly(has func(position int) bool) bool {
	return !slices.ContainsFunc(u.reads, func(position int) bool { return !has(position) })
}

// with returns the usage of two expressions together.
func (u usage) with(other usage) usage {
	return usage{slices.Concat(u.reads, other.reads), u.outer || other.outer, u.volatile || other.volatile}
}

// identity returns the text from which the identity of a reference to the column is made.
func (n *name) identity() string {
	return fmt.Sprintf("%p", n)
}
