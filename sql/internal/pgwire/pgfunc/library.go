// Package pgfunc defines PostgreSQL's functions and operators, and selects the overload for a call.
package pgfunc

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// The types that only signatures have.
const (
	anyType    pg.Type = 1 + iota // "any": the argument keeps its type
	anyElement                    // "T": one type for the whole call
	anyArray                      // "T[]"
)

// Eval computes a function. The slice of arguments is reused.
type Eval func(c *Call, a []any) any

// Overload is one signature of a function.
type Overload struct {
	params   []pg.Type
	result   pg.Type
	variadic bool

	// AcceptsNull reports that a NULL argument does not make the result NULL.
	AcceptsNull bool
	// Volatile reports that equal arguments can give different results.
	Volatile bool
	// One of Eval, Rows and Start is set. Rows yields the results of a function that returns a set, and
	// Start returns the state of an aggregate for an empty group.
	Eval  Eval
	Rows  func(c *Call, a []any, yield func(any) bool)
	Start func(c *Call) Accumulator
}

// Call is an overload with the types of one call. It is not safe for concurrent use.
type Call struct {
	*Overload
	Env    *pg.Env
	Args   []pg.Type // to which the caller converts the arguments
	Result pg.Type

	// The last pattern and the last time zone of the call.
	pattern  [3]string
	compiled *regexp.Regexp
	mixed    bool // the pattern has greedy and lazy parts
	zone     namedZone
}

// Library holds overloads by the names of their functions.
type Library map[string][]*Overload

// Builtin returns the functions that do not depend on the system catalog. The caller must not modify them.
var Builtin = sync.OnceValue(func() Library {
	l := Library{}
	for _, define := range []func(Library){
		defineArithmetic, defineRounding, defineFloats, definePowers, defineText, defineEncodings, definePatterns, defineArrays, defineJSON,
		defineTimeArithmetic, defineTimeFields, defineTemplates, defineAggregates, defineStatistics,
	} {
		define(l)
	}
	return l
})

// Define adds a function with a signature such as "ceil ceiling($) $", where $ stands for each of the
// types that follow a semicolon. A parameter that ends with ? is optional, and one that ends with ... is
// repeated. A signature that starts with ? accepts NULL, and one that starts with ! is volatile.
func (l Library) Define(signature string, eval Eval) {
	l.add(signature, Overload{Eval: eval})
}

// DefineSet is like Define for a function that returns a set.
func (l Library) DefineSet(signature string, rows func(c *Call, a []any, yield func(any) bool)) {
	l.add(signature, Overload{Rows: rows})
}

func (l Library) add(signature string, o Overload) {
	if pattern, types, ok := strings.Cut(signature, ";"); ok {
		for t := range strings.FieldsSeq(types) {
			l.add(strings.ReplaceAll(pattern, "$", t), o)
		}
		return
	}
	signature, o.AcceptsNull = strings.CutPrefix(signature, "? ")
	signature, o.Volatile = strings.CutPrefix(signature, "! ")
	names, rest, _ := strings.Cut(signature, "(")
	params, result, _ := strings.Cut(rest, ") ")
	o.result, o.variadic = signatureType(result), strings.HasSuffix(params, "...")
	register := func() {
		for name := range strings.FieldsSeq(names) {
			name = strings.ReplaceAll(name, "·", " ")
			l[name] = append(l[name], new(o))
		}
	}
	for param := range strings.FieldsSeq(params) {
		if strings.HasSuffix(param, "?") {
			register()
		}
		o.params = append(slices.Clip(o.params), signatureType(strings.TrimRight(param, ",?.")))
	}
	register()
}

func signatureType(name string) pg.Type {
	if t, ok := map[string]pg.Type{"any": anyType, "T": anyElement, "T[]": anyArray}[name]; ok {
		return t
	}
	elem, isArray := strings.CutSuffix(name, "[]")
	switch t := pg.Named(elem); {
	case t == pg.Unknown:
		panic("a signature has the unknown type " + name)
	case isArray:
		return t.Array()
	default:
		return t
	}
}

// IsAggregate reports whether a name is that of an aggregate function.
func (l Library) IsAggregate(name string) bool {
	return len(l[name]) > 0 && l[name][0].Start != nil
}

// Resolve selects an overload as PostgreSQL does: the one with the most arguments of the exact type, and
// then with the most conversions to a preferred type.
func (l Library) Resolve(env *pg.Env, name string, args []pg.Type) *Call {
	var best *Call
	var bestScore []int
	for _, o := range l[name] {
		c := o.instantiate(args)
		if c == nil {
			continue
		}
		if score := c.score(args); best == nil || slices.Compare(score, bestScore) > 0 {
			best, bestScore = c, score
		}
	}
	if best == nil {
		pg.Check(l.notFound(name, args))
	}
	best.Env = env
	return best
}

func (l Library) notFound(name string, args []pg.Type) error {
	var names []string
	for _, t := range args {
		names = append(names, t.String())
	}
	err := &pg.Error{Code: pg.CodeNoFunction, Message: fmt.Sprintf("function %.70s(%.200s) does not exist", name, strings.Join(names, ", "))}
	if IsOperator(name) && len(args) == 2 {
		err.Message = fmt.Sprintf("operator does not exist: %s %s %s", args[0], name, args[1])
	}
	if len(l[name]) > 0 {
		err.Hint = "check the number of arguments, or add casts"
	}
	return err
}

// IsOperator reports whether a name is that of an operator rather than a function.
func IsOperator(name string) bool {
	return strings.ContainsAny(name, " +-*/%^<>=~!|&#[") || name == "not" || name == "between"
}

func (o *Overload) param(i int) pg.Type {
	return o.params[min(i, len(o.params)-1)]
}

// instantiate returns the call with the given types, or nil if the overload does not accept them.
func (o *Overload) instantiate(args []pg.Type) *Call {
	if len(args) < len(o.params) || len(args) > len(o.params) && !o.variadic {
		return nil
	}
	element, ok := pg.Unknown, true
	for i, t := range args {
		switch o.param(i) {
		case anyType:
		case anyElement:
			element, ok = pg.Common(element, t)
		case anyArray:
			element, ok = pg.Common(element, t.Elem())
			ok = ok && (t == pg.Unknown || t.IsArray())
		default:
			ok = t.ConvertsTo(o.param(i))
		}
		if !ok {
			return nil
		}
	}
	if element == pg.Unknown {
		element = pg.Text
	}
	if element.IsArray() && (o.result == anyArray || slices.Contains(o.params, anyArray)) { // arrays have one dimension
		return nil
	}
	concrete := func(t, given pg.Type) pg.Type {
		switch t {
		case anyType:
			return given
		case anyElement:
			return element
		case anyArray:
			return element.Array()
		}
		return t
	}
	c := &Call{Overload: o, Result: concrete(o.result, pg.Text)}
	for i, t := range args {
		c.Args = append(c.Args, concrete(o.param(i), t))
	}
	return c
}

// score ranks a call by its exact arguments, its preferred conversions, and the types that it gives to
// literals. Of those, the best is the type of the other operand, and then text.
func (c *Call) score(args []pg.Type) []int {
	score := make([]int, 5)
	for i, t := range args {
		to := c.Args[i]
		preferred := to == pg.Float8 || to == pg.Timestamptz || to == pg.Text
		switch {
		case t == pg.Unknown && len(args) == 2 && args[1-i] == to && c.param(i) == to:
			score[2]++
		case t == pg.Unknown && to == pg.Text:
			score[3]++
		case t == pg.Unknown && preferred:
			score[4]++
		case t != pg.Unknown && t == c.param(i):
			score[0]++
		case t != to && preferred:
			score[1]++
		}
	}
	return score
}

// optional returns an argument, or a default if the call has no such argument.
func optional[T any](a []any, i int, otherwise T) T {
	if i < len(a) {
		return a[i].(T)
	}
	return otherwise
}

// of1, of2 and of3 adapt functions of values.
func of1[A, R any](f func(A) R) Eval {
	return func(_ *Call, a []any) any { return f(a[0].(A)) }
}

func of2[A, B, R any](f func(A, B) R) Eval {
	return func(_ *Call, a []any) any { return f(a[0].(A), a[1].(B)) }
}

func of3[A, B, C, R any](f func(A, B, C) R) Eval {
	return func(_ *Call, a []any) any { return f(a[0].(A), a[1].(B), a[2].(C)) }
}

// swapped exchanges the two arguments.
func swapped(eval Eval) Eval {
	return func(c *Call, a []any) any { return eval(c, []any{a[1], a[0]}) }
}

func first(_ *Call, a []any) any {
	return a[0]
}

// require fails unless an argument is valid.
func require(ok bool, message string) {
	if !ok {
		pg.Failf(pg.CodeArgument, "%s", message)
	}
}
