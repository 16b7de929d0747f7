package expr

import (
	"math"
	"math/big"
	"math/bits"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/function"
	"github.com/moldau/moldau/sql/internal/row"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// operator computes a binary operation.
type operator = func(a, b row.Value) (row.Value, error)

func (c *checker) unary(e *ast.Unary) (*Expr, error) {
	x, err := c.check(e.X)
	if err != nil {
		return nil, err
	}
	errNull := c.nullOperand(e)
	if e.Op == ast.Not {
		if err := requireBoolean(e.X, x); err != nil {
			return nil, err
		}
		return unary(types.Boolean, x, func(v row.Value) (row.Value, error) {
			if v.IsNull() {
				return v, errNull
			}
			return row.Bool(!v.Bool()), nil
		}), nil
	}
	if !x.Type.IsNumeric() {
		return nil, sqlerr.New(sqlerr.TypeMismatch, e, "cannot apply the sign %s to %s", e.Op, x.Type)
	}
	errRange := c.overflow(e, x.Type)
	return unary(x.Type, x, func(v row.Value) (row.Value, error) {
		switch {
		case v.IsNull():
			return v, errNull
		case e.Op == ast.Neg && errRange != nil && function.IsSmallest(v, x.Type):
			return row.Null, errRange
		case e.Op == ast.Neg:
			return function.Negate(v, x.Type), nil
		}
		return v, nil
	}), nil
}

func (c *checker) arithmetic(e *ast.Binary, x, y *Expr) (*Expr, error) {
	if e.Op == ast.Add && x.Type.Kind == types.KindString && y.Type.Kind == types.KindString {
		return binary(types.String, x, y, addStrings), nil
	}
	if !x.Type.IsNumeric() || !y.Type.IsNumeric() {
		return nil, sqlerr.New(sqlerr.TypeMismatch, e, "cannot compute %s %s %s", x.Type, e.Op, y.Type).Suggest("use CAST to make both operands numbers")
	}
	t, _ := types.Common(x.Type, y.Type)
	var op operator
	switch t.Kind {
	case types.KindDouble:
		x, y, op = convert(x, t), convert(y, t), c.doubleOperator(e)
	case types.KindDecimal:
		t = decimalResult(e.Op, x.Type.AsDecimal(), y.Type.AsDecimal())
		if t.Precision > types.MaxPrecision {
			return nil, sqlerr.New(sqlerr.InvalidType, e, "the result would have more than %d digits", types.MaxPrecision)
		}
		op = c.decimalOperator(e, x.Type.Scale, y.Type.Scale, t.Scale)
	default:
		op = c.integerOperator(e, t)
	}
	return binary(t, x, y, op), nil
}

// addStrings concatenates strings as Java does, with the text "null" for NULL.
func addStrings(a, b row.Value) (row.Value, error) {
	if err := function.CheckLength(len(a.Str()) + len(b.Str())); err != nil {
		return row.Null, err
	}
	return row.String(function.Text(a, types.String) + function.Text(b, types.String)), nil
}

func (c *checker) integerOperator(e *ast.Binary, t *types.Type) operator {
	op, errNull, errZero := e.Op, c.nullOperand(e), &failure{e, "division by zero"}
	narrow, errRange := t.Kind == types.KindInt, c.overflow(e, t)
	return func(a, b row.Value) (row.Value, error) {
		x, y, exact := a.Int(), b.Int(), true
		switch {
		case a.IsNull() || b.IsNull():
			return row.Null, errNull
		case op == ast.Add:
			x, exact = x+y, (x+y > x) == (y > 0)
		case op == ast.Sub:
			x, exact = x-y, (x-y < x) == (y > 0)
		case op == ast.Mul:
			x, exact = x*y, narrow || x == 0 || x*y/x == y && (x != -1 || y != math.MinInt64)
		case y == 0:
			return row.Null, errZero
		case op == ast.Div:
			x, exact = x/y, x != math.MinInt64 || y != -1
		default:
			x %= y
		}
		if narrow {
			x, exact = int64(int32(x)), x == int64(int32(x))
		}
		if !exact {
			return row.Int(x), errRange
		}
		return row.Int(x), nil
	}
}

func (c *checker) doubleOperator(e *ast.Binary) operator {
	op, errNull, errRange, exact := e.Op, c.nullOperand(e), c.overflow(e, types.Double), c.Exact
	return func(a, b row.Value) (row.Value, error) {
		x, y := a.Double(), b.Double()
		switch {
		case a.IsNull() || b.IsNull():
			return row.Null, errNull
		case op == ast.Add:
			x += y
		case op == ast.Sub:
			x -= y
		case op == ast.Mul:
			x *= y
		case op == ast.Div:
			x /= y
		default:
			x = math.Mod(x, y)
		}
		if exact && y != 0 && function.Overflowed(x, a, b) {
			return row.Null, errRange
		}
		return row.Double(x), nil
	}
}

// decimalResult returns the type of an operation on decimals, which holds every exact result.
func decimalResult(op ast.Op, a, b *types.Type) *types.Type {
	wholeA, wholeB, scale := a.Precision-a.Scale, b.Precision-b.Scale, max(a.Scale, b.Scale)
	switch op {
	case ast.Mul:
		return types.Decimal(a.Precision+b.Precision+1, a.Scale+b.Scale)
	case ast.Div:
		scale = max(6, a.Scale+b.Precision+1)
		return types.Decimal(wholeA+b.Scale+scale, scale)
	case ast.Mod:
		return types.Decimal(min(wholeA, wholeB)+scale, scale)
	}
	return types.Decimal(max(wholeA, wholeB)+1+scale, scale)
}

// upscale multiplies an unscaled decimal by 10^digits.
func upscale(v row.Value, digits int) row.Value {
	v, _ = row.Rescale(v, 0, digits, row.Exact)
	return v
}

func (c *checker) decimalOperator(e *ast.Binary, scaleA, scaleB, scale int) operator {
	shiftA, shiftB := scale-scaleA, scale-scaleB
	switch e.Op {
	case ast.Mul:
		shiftA, shiftB = 0, 0
	case ast.Div:
		shiftA, shiftB = scale+scaleB-scaleA, 0
	}
	errNull, errZero := c.nullOperand(e), &failure{e, "division by zero"}
	errInexact := &failure{e, "the quotient of the decimals needs rounding; cast an operand to DOUBLE"}
	return func(a, b row.Value) (row.Value, error) {
		if a.IsNull() || b.IsNull() {
			return row.Null, errNull
		}
		if e.Op >= ast.Div && !b.IsBig() && b.Int() == 0 {
			return row.Null, errZero
		}
		v, exact := unscaledOperation(e.Op, upscale(a, shiftA), upscale(b, shiftB))
		if !exact {
			return row.Null, errInexact
		}
		return v, nil
	}
}

// unscaledOperation applies op to integers of any size, and reports whether the result is exact.
func unscaledOperation(op ast.Op, a, b row.Value) (row.Value, bool) {
	if x, y := a.Int(), b.Int(); row.Fits(a, 18) && row.Fits(b, 18) {
		switch {
		case op == ast.Add:
			return row.Int(x + y), true
		case op == ast.Sub:
			return row.Int(x - y), true
		case op == ast.Div:
			return row.Int(x / y), x%y == 0
		case op == ast.Mod:
			return row.Int(x % y), true
		case bits.Len64(uint64(max(x, -x)))+bits.Len64(uint64(max(y, -y))) < 64:
			return row.Int(x * y), true
		}
	}
	var result, rest big.Int
	switch op {
	case ast.Add:
		result.Add(a.Big(), b.Big())
	case ast.Sub:
		result.Sub(a.Big(), b.Big())
	case ast.Mul:
		result.Mul(a.Big(), b.Big())
	case ast.Div:
		result.QuoRem(a.Big(), b.Big(), &rest)
	default:
		result.Rem(a.Big(), b.Big())
	}
	return row.Big(&result), rest.Sign() == 0
}
