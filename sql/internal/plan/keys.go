package plan

import (
	"slices"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/types"
)

// keyBytesVary reports whether equal keys of a source can have different bytes. Producers hash the bytes, so
// such keys can be in different partitions.
func keyBytesVary(s *catalog.Source) bool {
	switch {
	case s.Key.Name.UsesRegistry(): // the schema id is part of the bytes
		return true
	case hasDouble(s.Schema.With(types.RoleKey)):
		return true // -0, and the payloads of NaN
	}
	return s.Key.Name != format.Kafka && !s.Derived() // spaces, quotes, escapes and the order of fields
}

// hasDoubleKeys reports whether a query groups, joins or stores rows by a value that contains a DOUBLE.
func hasDoubleKeys(root Node) (has bool) {
	mapKeys(root, func(e *expr.Expr) *expr.Expr {
		has = has || e.Type.Contains(types.KindDouble)
		return e
	})
	Walk(root, func(n Node) {
		switch n.(type) {
		case *Join, *Materialize:
			has = has || hasDouble(n.Out().Columns[:n.Out().KeyLen])
		}
	})
	return has
}

func hasDouble(columns types.Schema) bool {
	return slices.ContainsFunc(columns, func(c types.Column) bool { return c.Type.Contains(types.KindDouble) })
}

// mapKeys replaces each expression that an operator groups or joins by with the result of f.
func mapKeys(root Node, f func(*expr.Expr) *expr.Expr) {
	Walk(root, func(n Node) { mapOwnKeys(n, f) })
}

func mapOwnKeys(n Node, f func(*expr.Expr) *expr.Expr) {
	mapped := func(list []Expr) []Expr {
		list = slices.Clone(list)
		for i, e := range list {
			list[i].Expr = f(e.Expr)
		}
		return list
	}
	distinct := func(c *Call) {
		for i, arg := range c.Args {
			if c.Distinct || c.Inner != nil || c.Name == "COUNT_DISTINCT" {
				c.Args[i] = f(arg)
			}
		}
	}
	switch n := n.(type) {
	case *Project:
		if n.Rekey {
			n.Exprs = slices.Concat(mapped(n.Exprs[:n.KeyLen]), n.Exprs[n.KeyLen:])
		}
	case *Aggregate:
		n.GroupBy = mapped(n.GroupBy)
		for i := range n.Calls {
			distinct(&n.Calls[i])
		}
	case *Rank:
		n.PartitionBy = mapped(n.PartitionBy)
	case *Join:
		n.Foreign = mapped(n.Foreign)
	case *Over:
		for i, c := range n.Calls {
			if n.Calls[i].PartitionBy = mapped(c.PartitionBy); c.Kind == Running {
				distinct(&n.Calls[i].Call)
			}
		}
	}
}
