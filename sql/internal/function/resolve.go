package function

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// Arg describes an argument of a call.
type Arg struct {
	Type     *types.Type // nil for a lambda
	Unit     bool        // the argument is a time unit
	Constant bool        // Value is known
	Value    row.Value

	// Params is the number of parameters of a lambda, and Body returns the type of its result.
	Params int
	Body   func(params []*types.Type) (*types.Type, error)
}

// String returns the type of the argument for a message.
func (a Arg) String() string {
	switch {
	case a.Body != nil:
		return fmt.Sprintf("lambda with %d parameters", a.Params)
	case a.Unit:
		return "INTERVALUNIT"
	}
	return a.Type.String()
}

// Call is an overload with the types of one call.
type Call struct {
	Name   string
	Type   *types.Type   // of the result; for a table function, of one row
	Args   []*types.Type // the types to which the caller converts the arguments; for a lambda, its result
	Params []Param       // the parameter of each argument

	overload *Overload
	given    []Arg
	registry Registry // holds the settings and options
	wraps    bool     // an integer that overflows wraps around, as in ksqlDB
}

// Volatile reports whether the call must be evaluated for each row even if its arguments are constant.
func (c *Call) Volatile() bool { return c.overload.volatile }

// Bind returns the implementation of a scalar or table function. Its arguments do not include the
// lambdas. A table function returns its rows as an array.
func (c *Call) Bind(lambdas []Lambda) Eval { return c.overload.bind(c, lambdas) }

// leniency is how far the arguments may differ from the parameters.
type leniency uint8

const (
	sameTypes      leniency = iota
	implicitCasts           // numbers widen, and strings convert to times
	widenVariables          // a type variable may stand for several numeric types
)

// Resolve selects the overload of f for the arguments. In strict mode, it follows ksqlDB's rules.
// Otherwise it also converts the arguments of aggregates, widens the numbers that share a type
// variable, and selects the narrowest of several equally good overloads.
func (r *Registry) Resolve(f *Function, args []Arg, strict bool) (*Call, error) {
	limit := widenVariables
	if strict {
		if limit = implicitCasts; f.Kind == Aggregating {
			limit = sameTypes
		}
	}
	for level := sameTypes; level <= limit; level++ {
		var found []*match
		for _, o := range f.Overloads {
			if m := matchOverload(o, args, level); m != nil {
				found = append(found, m)
			}
		}
		if len(found) == 0 {
			continue
		}
		if strict && len(found) > 1 {
			return nil, sqlerr.New(sqlerr.Arguments, nil, "the call %s matches several signatures", describeCall(f, args)).
				Suggest("cast the arguments to one type")
		}
		return found[0].call(f, args, r.contents(), strict)
	}
	signatures := make([]string, len(f.Overloads))
	for i, o := range f.Overloads {
		signatures[i] = f.Name + o.String()
	}
	return nil, sqlerr.New(sqlerr.Arguments, nil, "the call %s matches no signature", describeCall(f, args)).
		Suggest("use %s", strings.Join(signatures, " or "))
}

func describeCall(f *Function, args []Arg) string {
	list := make([]string, len(args))
	for i, a := range args {
		list[i] = a.String()
	}
	return f.Name + "(" + strings.Join(list, ", ") + ")"
}

// match is an overload that accepts the arguments of a call.
type match struct {
	overload  *Overload
	params    []Param
	level     leniency
	variables map[string]*types.Type
}

func matchOverload(o *Overload, args []Arg, level leniency) *match {
	m := &match{overload: o, params: o.Params, level: level, variables: map[string]*types.Type{}}
	if i := slices.IndexFunc(o.Params, func(p Param) bool { return p.Variadic }); i >= 0 && len(args) >= len(o.Params)-1 {
		m.params = slices.Concat(o.Params[:i], slices.Repeat(o.Params[i:i+1], len(args)-len(o.Params)+1), o.Params[i+1:])
	}
	if len(m.params) != len(args) {
		return nil
	}
	for i, a := range args {
		var ok bool
		switch p := m.params[i].Type; {
		case a.Body != nil:
			ok = p.form == formLambda && len(p.parts) == a.Params+1
		case a.Unit:
			ok = p.form == formUnit
		default:
			ok = m.accepts(p, a.Type)
		}
		if !ok {
			return nil
		}
	}
	return m
}

// accepts reports whether t matches p, and binds the variables of p.
func (m *match) accepts(p *Pattern, t *types.Type) bool {
	if t.Kind == types.KindNull {
		return p.form != formLambda
	}
	switch p.form {
	case formExact:
		return p.exact.Equal(t) || m.level > sameTypes && convertsImplicitly(t, p.exact)
	case formDecimal:
		return t.Kind == types.KindDecimal || m.level > sameTypes && t.IsNumeric() && t.Kind < types.KindDecimal
	case formArray:
		return t.Kind == types.KindArray && m.accepts(p.parts[0], t.Elem)
	case formMap:
		return t.Kind == types.KindMap && m.accepts(p.parts[0], t.Key) && m.accepts(p.parts[1], t.Elem)
	case formVariable:
		bound := m.variables[p.text]
		if bound == nil || bound.Equal(t) {
			m.variables[p.text] = t
			return true
		}
		if m.level < widenVariables {
			return false
		}
		common, ok := types.Common(bound, t)
		m.variables[p.text] = common
		return ok
	}
	return p.form == formAny
}

func convertsImplicitly(from, to *types.Type) bool {
	if from.IsNumeric() && to.IsNumeric() {
		return from.Kind <= to.Kind
	}
	common, ok := types.Common(to, from)
	return ok && common.Equal(to) && to.Kind != types.KindBytes
}

// instantiate returns the type that p stands for, given the type of the argument. An unbound
// variable stands for the type of NULL.
func (m *match) instantiate(p *Pattern, given *types.Type) *types.Type {
	if given == nil {
		given = types.Null
	}
	switch p.form {
	case formExact:
		return p.exact
	case formDecimal:
		if given.Kind == types.KindNull {
			return types.Decimal(1, 0)
		}
		return given.AsDecimal()
	case formArray:
		return types.Array(m.instantiate(p.parts[0], given.Elem))
	case formMap:
		return types.Map(m.instantiate(p.parts[0], given.Key), m.instantiate(p.parts[1], given.Elem))
	case formVariable:
		if t := m.variables[p.text]; t != nil {
			return t
		}
	}
	return given
}

func (m *match) call(f *Function, args []Arg, r Registry, strict bool) (*Call, error) {
	c := &Call{Name: f.Name, Params: m.params, Args: make([]*types.Type, len(args)), overload: m.overload, given: args, registry: r, wraps: strict}
	for i, a := range args {
		p := m.params[i]
		if p.Constant && (!a.Constant || a.Value.IsNull()) {
			return nil, sqlerr.New(sqlerr.Arguments, nil, "argument %d of %s must be a constant that is not NULL", i+1, f.Name)
		}
		if a.Body == nil {
			c.Args[i] = m.instantiate(p.Type, a.Type)
			continue
		}
		var err error
		if c.Args[i], err = m.lambdaResult(f, p.Type, a); err != nil {
			return nil, err
		}
	}
	if m.overload.result != nil {
		c.Type = m.overload.result(c.Args)
	} else {
		c.Type = m.instantiate(m.overload.Returns, nil)
	}
	if c.Type.Contains(types.KindNull) {
		return nil, sqlerr.New(sqlerr.UntypedNull, nil, "cannot infer the type of %s", describeCall(f, args)).Suggest("use CAST(NULL AS type)")
	}
	return c, nil
}

// lambdaResult checks the body of a lambda, and returns the type that the body must have.
func (m *match) lambdaResult(f *Function, p *Pattern, a Arg) (*types.Type, error) {
	params := make([]*types.Type, a.Params)
	for i := range params {
		params[i] = m.instantiate(p.parts[i], nil)
	}
	body, err := a.Body(params)
	if err != nil {
		return nil, err
	}
	result := p.parts[a.Params]
	want := m.instantiate(result, nil)
	if !m.accepts(result, body) || want.Kind != types.KindNull && !want.Equal(m.instantiate(result, nil)) {
		return nil, sqlerr.New(sqlerr.Arguments, nil, "the lambda of %s returns %s instead of %s", f.Name, body, want).Suggest("add a CAST")
	}
	return m.instantiate(result, nil), nil
}
