package pgfunc

import (
	"math"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// spread selects a measure of dispersion. lost is 1 for a sample and 0 for a population.
type spread struct {
	lost int64
	root bool
}

// exactSpread computes a spread from the sums of the values and of their squares.
type exactSpread struct {
	spread
	convert      func(any) any
	count        int64
	sum, squares pg.Decimal
}

func (s *exactSpread) Add(a []any) int {
	x := s.convert(a[0]).(pg.Decimal)
	s.count, s.sum, s.squares = s.count+1, s.sum.Add(x), s.squares.Add(x.Mul(x))
	return 0
}

func (s *exactSpread) Merge(later Accumulator) {
	other := later.(*exactSpread)
	s.count, s.sum, s.squares = s.count+other.count, s.sum.Add(other.sum), s.squares.Add(other.squares)
}

func (s *exactSpread) Result() any {
	if s.count <= s.lost {
		return nil
	}
	n := pg.DecimalOf(s.count)
	excess := n.Mul(s.squares).Sub(s.sum.Mul(s.sum))
	if excess.Sign() == 0 {
		return pg.DecimalOf(0)
	}
	variance := excess.Div(n.Mul(pg.DecimalOf(s.count - s.lost)))
	if s.root {
		return variance.SqrtTo(variance.Scale)
	}
	return variance
}

// moments holds the sums of two variables and of the products of their deviations, which it updates by
// the method of Youngs and Cramer. With one argument, both variables are the same.
type moments struct {
	n, x, y, xx, yy, xy float64
	finish              func(m *moments) any
}

func (m *moments) Add(a []any) int {
	y, x := a[0].(float64), a[len(a)-1].(float64)
	finite := !math.IsInf(m.x+m.y, 0) && !math.IsInf(x, 0) && !math.IsInf(y, 0)
	m.n, m.x, m.y = m.n+1, m.x+x, m.y+y
	dx, dy := float64(x*m.n)-m.x, float64(y*m.n)-m.y // NaN after an infinite value
	pairs := max(1, m.n*(m.n-1))
	m.xx, m.yy, m.xy = m.xx+dx*dx/pairs, m.yy+dy*dy/pairs, m.xy+dx*dy/pairs
	for _, f := range [...]float64{m.x, m.y, m.xx, m.yy} {
		pg.CheckFloat(f, !finite, true)
	}
	return 0
}

func (m *moments) Result() any {
	return m.finish(m)
}

func (s spread) of(m *moments) any {
	if m.n <= float64(s.lost) {
		return nil
	}
	variance := m.xy / (m.n - float64(s.lost))
	if s.root {
		return math.Sqrt(variance)
	}
	return variance
}

func defineStatistics(l Library) {
	floats := func(signature string, finish func(m *moments) any) {
		l.aggregate(signature, func(*Call) Accumulator { return &moments{finish: finish} })
	}
	define := func(names string, s spread) {
		floats(names+"(float8) float8", s.of)
		l.aggregate(names+"($) numeric; int2 int4 int8 numeric", func(c *Call) Accumulator {
			return &exactSpread{spread: s, convert: c.Env.Cast(c.Args[0], pg.Numeric), sum: pg.DecimalOf(0), squares: pg.DecimalOf(0)}
		})
	}
	define("variance var_samp", spread{1, false})
	define("var_pop", spread{0, false})
	define("stddev stddev_samp", spread{1, true})
	define("stddev_pop", spread{0, true})
	floats("covar_samp(float8, float8) float8", spread{1, false}.of)
	floats("covar_pop(float8, float8) float8", spread{0, false}.of)
	floats("corr(float8, float8) float8", func(m *moments) any {
		if m.xx == 0 || m.yy == 0 {
			return nil
		}
		return m.xy / math.Sqrt(m.xx*m.yy)
	})
	floats("regr_slope(float8, float8) float8", func(m *moments) any {
		if m.xx == 0 {
			return nil
		}
		return m.xy / m.xx
	})
}
