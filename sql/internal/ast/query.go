package ast

// Query is a SELECT with all of its clauses. It is also a Statement.
//
// In a UNION ALL, the Query is the first branch and UnionAll holds the other branches. With,
// OrderBy, Emit, Limit and Offset apply to the whole union and are set only on the first branch.
type Query struct {
	Pos
	With        []*CTE // extension
	Distinct    bool   // extension
	Items       []*SelectItem
	From        Relation // nil without FROM, which is an extension
	Window      *Window
	Where       Expr
	GroupBy     []Expr
	PartitionBy []Expr
	Having      Expr
	UnionAll    []*Query    // extension
	OrderBy     []OrderItem // extension
	Emit        Emit
	Limit       *int // never negative
	Offset      int  // extension
	// Unparsed is the error of the parser for a query that only PostgreSQL's grammar accepts. Such a
	// query has no other fields.
	Unparsed error
}

// Emit is the EMIT clause of a query.
type Emit uint8

// The forms of the EMIT clause.
const (
	EmitNone Emit = iota
	EmitChanges
	EmitFinal
)

// CTE is a common table expression: Name AS (Query) in a WITH clause.
type CTE struct {
	Pos
	Name  string
	Query *Query
}

// SelectItem is one item of a SELECT list. It has one of four forms:
//
//	Expr [AS Alias]   Star is false
//	*                 Star is true
//	Source.*          Star is true and Source is set
//	Expr->*           Star is true and Expr is set
type SelectItem struct {
	Pos
	Expr   Expr
	Alias  string
	Star   bool
	Source string
}

// OrderItem is one item of an ORDER BY clause.
type OrderItem struct {
	Expr  Expr
	Desc  bool
	Nulls Nulls
}

// Nulls is the NULLS clause of an OrderItem.
type Nulls uint8

// The forms of the NULLS clause.
const (
	NullsDefault Nulls = iota
	NullsFirst
	NullsLast
)

// Relation is what a query reads: a *Table, a *Subquery or a *Join.
type Relation interface {
	Node
	relation()
}

// Table is a reference to a stream, a table, a CTE or a topic. Alias is empty if none is written.
type Table struct {
	Pos
	Schema string // extension: the qualifier in schema.name
	Name   string
	// Written is the name in the case in which the user wrote it, for looking up a topic.
	Written string
	Alias   string
}

// Subquery is a query in FROM. It is an extension. Alias may be empty.
type Subquery struct {
	Pos
	Query *Query
	Alias string
}

// Join joins two relations. Joins chain from the left, so Right is never a *Join.
type Join struct {
	Pos
	Kind        JoinKind
	Left, Right Relation
	Within      *Within // nil without WITHIN
	On          Expr
}

func (*Table) relation()    {}
func (*Subquery) relation() {}
func (*Join) relation()     {}

// JoinKind is the kind of a Join.
type JoinKind uint8

// The kinds of joins.
const (
	InnerJoin JoinKind = iota
	LeftJoin
	RightJoin
	FullJoin
)

// String returns the keywords that precede JOIN.
func (k JoinKind) String() string {
	return [...]string{"INNER", "LEFT OUTER", "RIGHT OUTER", "FULL OUTER"}[k]
}

// Within is the WITHIN clause of a join. With a single duration, Before equals After.
type Within struct {
	Pos
	Before, After Duration
	Grace         *Duration
}

// WindowKind is the kind of a Window.
type WindowKind uint8

// The kinds of windows.
const (
	Tumbling WindowKind = iota + 1
	Hopping
	Session
)

// String returns the keyword of the window kind.
func (k WindowKind) String() string { return [...]string{"", "TUMBLING", "HOPPING", "SESSION"}[k] }

// Window is the WINDOW clause of a query.
type Window struct {
	Pos
	Kind      WindowKind
	Size      Duration // the gap of a session window
	Advance   Duration // only in a hopping window
	Retention *Duration
	Grace     *Duration
}

// Unit is a unit of time.
type Unit uint8

// The units of time.
const (
	Milliseconds Unit = iota
	Seconds
	Minutes
	Hours
	Days
)

// String returns the unit's keyword in the plural.
func (u Unit) String() string {
	return [...]string{"MILLISECONDS", "SECONDS", "MINUTES", "HOURS", "DAYS"}[u]
}

// Millis returns the length of the unit in milliseconds.
func (u Unit) Millis() int64 { return [...]int64{1, 1000, 60_000, 3_600_000, 86_400_000}[u] }

// Duration is a number of units. The parser rejects a negative duration and one whose length in
// nanoseconds overflows 64 bits.
type Duration struct {
	N    int64
	Unit Unit
}

// Millis returns the duration in milliseconds.
func (d Duration) Millis() int64 { return d.N * d.Unit.Millis() }
