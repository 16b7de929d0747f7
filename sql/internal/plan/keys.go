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
	case slices.ContainsFunc(s.Schema.With(types.RoleKey), func(c types.Column) bool { return c.Type.Contains(types.KindDouble) }):
		return true // -0, and the payloads of NaN
	}
	return s.Key.Name != format.Kafka && !s.Derived() // spaces, quotes, escapes and the order of fields
}

// canonicalKeys makes the values that an operator groups or joins by equal if they compare as equal.
func canonicalKeys(n Node) {
	canonical := func(list []Expr) []Expr {
		list = slices.Clone(list)
		for i, e := range list {
			list[i].Expr = expr.Canonical(e.Expr)
		}
		return list
	}
	distinct := func(c *Call) {
		for i, arg := range c.Args {
			if c.Distinct || c.Inner != nil || c.Name == "COUNT_DISTINCT" {
				c.Args[i] = expr.Canonical(arg)
			}
		}
	}
	switch n := n.(type) {
	case *Project:
		if n.Rekey {
			n.Exprs = slices.Concat(canonical(n.Exprs[:n.KeyLen]), n.Exprs[n.KeyLen:])
		}
	case *Aggregate:
		n.GroupBy = canonical(n.GroupBy)
		for i := range n.Calls {
			distinct(&n.Calls[i])
		}
	case *Rank:
		n.PartitionBy = canonical(n.PartitionBy)
	case *Join:
		n.Foreign = canonical(n.Foreign)
	case *Over:
		for i, c := range n.Calls {
			if n.Calls[i].PartitionBy = canonical(c.PartitionBy); c.Kind == Running {
				distinct(&n.Calls[i].Call)
			}
		}
	}
}
