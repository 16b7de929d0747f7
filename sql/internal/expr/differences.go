package expr

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	"github.com/moldau/moldau/sql/internal/types"
)

// Difference describes a result of ksqlDB's rules that the standard rules do not have. The checker finds the
// differences by the operations and their types, so it also reports those that the data never causes.
type Difference string

// NullLogic is the difference of each operation that can tell an unknown condition from a false or a failed one.
const NullLogic Difference = "a comparison with NULL is false, and a NULL operand makes the whole expression NULL"

const (
	doubleOrder Difference = "NaN is neither equal to, less than nor greater than any number"
	textOrder   Difference = "text is ordered by UTF-16 code units, and bytes are signed"
)

// aggregateDifferences holds the differences of the aggregates that standardAggregate replaces.
var aggregateDifferences = map[string]Difference{
	"SUM":         "SUM of no values is 0, and a sum must fit the type of its values",
	"AVG":         "AVG of no values is 0, and AVG is a DOUBLE",
	"STDDEV_SAMP": "STDDEV_SAMP is the variance",
}

// dateParsers lists the functions that function.Registry.ExactDates changes.
var dateParsers = []string{"PARSE_DATE", "PARSE_TIMESTAMP", "STRINGTODATE", "STRINGTOTIMESTAMP"}

// IsPredicate reports whether e is a condition that can be unknown by the standard rules.
func IsPredicate(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Between, *ast.In:
		return true
	case *ast.Binary:
		nullSafe := e.Op == ast.DistinctFrom || e.Op == ast.NotDistinctFrom
		return e.Op == ast.And || e.Op == ast.Or || (e.Op.IsComparison() && !nullSafe)
	}
	return false
}

// failsOnNull reports whether e contains an operation for which ksqlDB's rules make a NULL operand a failure.
func failsOnNull(e ast.Expr) (fails bool) {
	ast.Inspect(e, func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Unary, *ast.Like:
			fails = true
		case *ast.Binary:
			logical := e.Op == ast.And || e.Op == ast.Or
			nullOperand := mayBeNull(e.Left) || mayBeNull(e.Right)
			fails = fails || e.Op.IsArithmetic() || (logical && nullOperand)
		}
		return !fails
	})
	return fails
}

// mayBeNull reports whether a condition can be NULL without a failure under ksqlDB's rules.
func mayBeNull(condition ast.Expr) bool {
	switch condition.(type) {
	case *ast.Binary, *ast.Between, *ast.In, *ast.IsNull:
		return false
	}
	return true
}

// showsNullLogic reports whether an operation that accepts NULL can get another value from an operand.
func showsNullLogic(operand ast.Expr) bool { return IsPredicate(operand) || failsOnNull(operand) }

func (c *checker) noteType(e ast.Expr, checked *Expr) {
	if c.OnDifference == nil || checked == nil {
		return
	}
	if c.typeOf == nil {
		c.typeOf = map[ast.Expr]*types.Type{}
	}
	c.typeOf[e] = checked.Type
}

// has reports whether one of the operands has a kind of type.
func (c *checker) has(kind types.Kind, operands ...ast.Expr) bool {
	hasKind := func(e ast.Expr) bool { return c.typeOf[e] != nil && c.typeOf[e].Kind == kind }
	return slices.ContainsFunc(operands, hasKind)
}

func (c *checker) noteIf(differs bool, d Difference) {
	if differs {
		c.OnDifference(d)
	}
}

// noteDifferences reports the differences of one operation, whose operands have been checked.
func (c *checker) noteDifferences(e ast.Expr) {
	if c.OnDifference == nil {
		return
	}
	if call, ok := e.(*ast.Call); ok && slices.Contains(dateParsers, call.Name) {
		c.OnDifference(Difference(call.Name + " turns a date that does not exist into another date"))
	}
	if call, ok := e.(*ast.Call); ok && call.Name == "TO_TIMESTAMP" && len(call.Args) == 2 {
		c.noteIf(c.Standard && c.HyphenIsSign, "TO_TIMESTAMP takes each hyphen before TZH as a minus sign")
	}
	if sum, ok := e.(*ast.Binary); ok && sum.Op == ast.Add {
		c.noteIf(c.has(types.KindString, e), "+ on strings treats NULL as the text null")
	}
	if c.Standard {
		return
	}
	switch e := e.(type) {
	case *ast.Unary:
		c.noteIf(e.Op == ast.Not, NullLogic)
	case *ast.Binary:
		c.noteBinary(e)
	case *ast.Between:
		c.noteIf(e.Not, NullLogic)
		c.noteOrder(e.X, e.Low, e.High)
	case *ast.In:
		c.noteIf(e.Not, NullLogic)
		c.noteIf(c.has(types.KindDouble, e.X), "IN treats -0 and 0 as different values")
	case *ast.IsNull:
		c.noteIf(showsNullLogic(e.X), NullLogic)
	case *ast.Case:
		c.noteCase(e)
	case *ast.Like:
		pattern, constant := e.Pattern.(*ast.Literal)
		c.noteIf(e.Escape == 0 && (!constant || strings.Contains(pattern.Text, `\`)), "LIKE has no escape character")
	case *ast.Index:
		index, constant := e.Index.(*ast.Literal)
		negative := !constant || strings.HasPrefix(index.Text, "-")
		c.noteIf(negative && c.has(types.KindArray, e.X), "a negative index counts from the end of an array")
	case *ast.Cast:
		from, to := c.typeOf[e.X], c.typeOf[e]
		widens := from.Kind == types.KindInt && to.Kind == types.KindBigInt
		c.noteIf(!from.Equal(to) && from.Kind != types.KindNull && !widens, "CAST rounds, parses and prints as in Java")
		c.noteIf(IsPredicate(e.X), NullLogic)
	case *ast.Array, *ast.Map, *ast.Struct:
		ast.Inspect(e, func(part ast.Expr) bool {
			c.noteIf(IsPredicate(part), NullLogic)
			return part == e
		})
	case *ast.Call:
		c.noteCall(e)
	}
}

func (c *checker) noteBinary(e *ast.Binary) {
	switch {
	case e.Op == ast.Or:
		c.noteIf(failsOnNull(e), NullLogic)
	case e.Op == ast.Concat:
		c.OnDifference("|| ignores NULL")
	case e.Op == ast.Div:
		c.noteIf(c.has(types.KindDecimal, e), "a quotient of decimals that needs rounding is NULL")
		c.noteIf(c.has(types.KindDouble, e), "a DOUBLE that is divided by zero is infinite")
	case e.Op >= ast.Lt && e.Op <= ast.Ge:
		c.noteOrder(e.Left, e.Right)
	case e.Op.IsComparison():
		c.noteIf(c.has(types.KindDouble, e.Left, e.Right), doubleOrder)
		c.noteIf(IsPredicate(e.Left) || IsPredicate(e.Right), NullLogic)
		c.noteIf(!IsPredicate(e) && failsOnNull(e), NullLogic)
	}
}

func (c *checker) noteCase(e *ast.Case) {
	c.noteIf(IsPredicate(e.Else) || showsNullLogic(e.Operand), NullLogic)
	for _, when := range e.Whens {
		unknown := e.Operand == nil && mayBeNull(when.Cond)
		c.noteIf(unknown || failsOnNull(when.Cond) || IsPredicate(when.Result), NullLogic)
	}
}

func (c *checker) noteCall(e *ast.Call) {
	c.noteIf(slices.ContainsFunc(e.Args, showsNullLogic), NullLogic)
	for _, arg := range e.Args {
		if lambda, ok := arg.(*ast.Lambda); ok {
			c.noteIf(IsPredicate(lambda.Body), NullLogic)
		}
	}
	if standardExtremes[e.Name] != 0 {
		c.noteOrder(e)
	}
	overloads := pgfunc.Builtin()[postgresName(e.Name)]
	replaced := overloads != nil && overloads[0].Eval != nil && !c.Functions.Lookup(e.Name).User
	c.noteIf(replaced, Difference(e.Name+" is ksqlDB's function instead of PostgreSQL's"))
}

// noteOrder reports the differences of an operation that orders its operands.
func (c *checker) noteOrder(operands ...ast.Expr) {
	c.noteIf(c.has(types.KindDouble, operands...), doubleOrder)
	text := !slices.ContainsFunc(operands, func(e ast.Expr) bool { return !c.has(types.KindString, e) })
	c.noteIf(text || c.has(types.KindBytes, operands...), textOrder)
}

// noteAggregate reports the differences of an aggregate with the given type.
func (c *checker) noteAggregate(e *ast.Call, t *types.Type) {
	if c.OnDifference == nil || c.Standard {
		return
	}
	d, differs := aggregateDifferences[e.Name]
	c.noteIf(differs, d)
	c.noteIf(slices.ContainsFunc(e.Args, IsPredicate), NullLogic)
	if standardExtremes[e.Name] != 0 {
		c.noteType(e, &Expr{Type: t})
		c.noteOrder(e)
	}
}
