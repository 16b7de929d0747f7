// Package pgsyntax parses PostgreSQL's SELECT statement.
package pgsyntax

// Query is a SELECT, VALUES or a set operation, with the clauses that apply to its result.
type Query struct {
	With []*CTE
	// One of Select, Values and Left is set. Left without an operator is a query in parentheses.
	Select      *Select
	Values      [][]*Expr
	Left, Right *Query
	Operator    string // union, intersect or except
	All         bool

	Order         []Ordering
	Limit, Offset *Expr
	WithTies      bool
}

// CTE is a query of a WITH clause.
type CTE struct {
	Name      string
	Columns   []string
	Query     *Query
	Recursive bool
}

// Select is the part of a query from SELECT to WINDOW.
type Select struct {
	Distinct      bool
	DistinctOn    []*Expr
	Items         []Item
	From          *Source
	Where, Having *Expr
	// Groups holds the grouping sets. A plain GROUP BY has one.
	Groups  [][]*Expr
	Windows map[string]*Window
}

// Item is an element of the SELECT list. Alias may be empty.
type Item struct {
	Expr  *Expr
	Alias string
}

// Ordering is an element of ORDER BY, with its defaults applied.
type Ordering struct {
	Expr             *Expr
	Desc, NullsFirst bool
}

// Source is a table, a subquery, a function or a join.
type Source struct {
	Offset int
	// Written is the name of the table in the spelling of streaming SQL.
	Schema, Table, Written string
	Query                  *Query
	Call                   *Expr
	Lateral, Ordinality    bool
	Alias                  string
	Columns                []string

	Left, Right *Source
	// KeepsLeft and KeepsRight report whether a join keeps the rows without a match.
	KeepsLeft, KeepsRight bool
	Natural               bool
	On                    *Expr
	Using                 []string
}

// Op is the kind of an expression.
type Op uint8

// The kinds of expressions, with the fields that they use.
const (
	Null     Op = iota
	String      // Name is the value
	Boolean     // Name is true or false
	Number      // Name is the text
	Param       // Name is the number
	Column      // Table may qualify Name
	Star        // Table may qualify it
	Call        // Name is a function or an operator
	Cast        // Name, Modifiers and IsArray are the type
	Case        // Args alternates conditions and results, and ends with the default
	Switch      // like Case, but the first of Args is compared with the conditions
	And         // Args
	Or          // Args
	In          // the first of Args is compared with the others
	Any         // Name is the operator; the right operand is Query or the second of Args
	All         // like Any
	Array       // Args or Query
	Row         // Args
	Field       // Name is a field of the first of Args
	Exists      // Query
	Subquery    // Query
)

// Expr is an expression.
type Expr struct {
	Op          Op
	Offset      int // in bytes, from the start of the text
	Name, Table string
	Args        []*Expr
	Query       *Query

	Modifiers []int
	IsArray   bool

	// The parts of a call of an aggregate or window function.
	Distinct, WithinGroup bool
	Order                 []Ordering
	Filter                *Expr
	Over                  *Window
}

// Window is an OVER clause.
type Window struct {
	Base      string // the name of a window that this one extends
	Partition []*Expr
	Order     []Ordering
	// Mode is rows, range or groups. It is empty for the default frame.
	Mode       string
	Start, End Bound
}

// Bound is one end of a frame.
type Bound struct {
	// Direction is -1 for PRECEDING, 0 for CURRENT ROW and 1 for FOLLOWING.
	Direction int
	// Distance is nil for UNBOUNDED and CURRENT ROW.
	Distance *Expr
}

// Operands returns the expressions within e, except for those of subqueries.
func (e *Expr) Operands() []*Expr {
	all := e.Args[:len(e.Args):len(e.Args)]
	for _, o := range e.Order {
		all = append(all, o.Expr)
	}
	if e.Filter != nil {
		all = append(all, e.Filter)
	}
	if e.Over != nil {
		all = append(all, e.Over.Operands()...)
	}
	return all
}

// Operands returns the expressions of PARTITION BY and ORDER BY.
func (w *Window) Operands() []*Expr {
	return (&Expr{Args: w.Partition, Order: w.Order}).Operands()
}
