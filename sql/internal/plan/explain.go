package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
)

// Explain returns the plan as text, with one operator on each line, above its inputs.
func (q *Query) Explain() string {
	var b strings.Builder
	depth := 0
	line := func(text string) { b.WriteString(strings.Repeat("  ", depth) + text + "\n") }
	if q.Limit >= 0 || q.Offset > 0 || len(q.OrderBy) > 0 {
		line(q.describeOutput())
		depth++
	}
	var visit func(n Node)
	visit = func(n Node) {
		if _, ok := n.(*Scan); ok && q.Pull != nil {
			line(q.Pull.describe())
			return
		}
		line(describe(n))
		depth++
		for _, input := range n.Inputs() {
			visit(input)
		}
		depth--
	}
	if q.Root == nil {
		line("Constant")
	} else {
		visit(q.Root)
	}
	return b.String()
}

func (q *Query) describeOutput() string {
	text := "Output"
	if len(q.OrderBy) > 0 {
		text += " order by " + orderText(q.OrderBy)
	}
	if q.Limit >= 0 {
		text += fmt.Sprint(" limit ", q.Limit)
	}
	if q.Offset > 0 {
		text += fmt.Sprint(" offset ", q.Offset)
	}
	return text
}

func (p *Pull) describe() string {
	text := fmt.Sprintf("Read %s from store %s of %s: ", p.Source.Name, p.Owner.State.Store, p.Owner.ID)
	if p.Keys == nil {
		return text + "all keys"
	}
	return text + fmt.Sprintf("%d keys", len(p.Keys))
}

func describe(n Node) string {
	switch n := n.(type) {
	case *Scan:
		return fmt.Sprintf("Scan %s %s: topic %s, columns %s", lower(n.Source.Kind), n.Source.Name, n.Source.Topic, usedNames(&n.Shape))
	case *Filter:
		return "Filter " + n.Cond.Text
	case *Project:
		return describeProject(n)
	case *Expand:
		return "Expand " + texts(n.Arrays)
	case *Repartition:
		return fmt.Sprintf("Repartition [%s] with %s keys: columns %s", n.Name, keyFormat(n.Like), usedNames(&n.Shape))
	case *Materialize:
		return fmt.Sprintf("Materialize [%s]: columns %s", n.Name, usedNames(&n.Shape))
	case *Aggregate:
		return describeAggregate(n)
	case *Join:
		return describeJoin(n)
	case *Union:
		return "Union"
	case *Distinct:
		return fmt.Sprintf("Distinct [%s]", n.Name)
	case *Rank:
		return fmt.Sprintf("Rank [%s] first %d by %s order by %s%s", n.Name, n.N, texts(n.PartitionBy), orderText(n.OrderBy), when(n.Repartition, ", repartitioned"))
	case *Over:
		return fmt.Sprintf("Over [%s]: %s", n.Name, joined(n.Calls, func(c OverCall) string { return c.Text }))
	}
	s := n.(*Sink).Source
	return fmt.Sprintf("Sink %s %s: topic %s, keys %s, values %s", lower(s.Kind), s.Name, s.Topic, s.Key.Name, s.Value.Name)
}

func describeProject(n *Project) string {
	if n.Rekey {
		return "Key by " + texts(n.Exprs[:n.KeyLen]) + when(n.KeyLen == 0, "nothing")
	}
	var list []string
	for i := n.Prefix(); i < len(n.Exprs); i++ {
		if text, name := n.Exprs[i].Text, n.Columns[i].Name; n.Used[i] {
			list = append(list, text+when(text != name && text != ast.QuoteName(name), " AS "+name))
		}
	}
	return "Project " + strings.Join(list, ", ") + when(len(list) == 0, "only the key")
}

func describeAggregate(n *Aggregate) string {
	text := fmt.Sprintf("Aggregate [%s] by %s%s", n.Name, texts(n.GroupBy), when(n.Repartition, ", repartitioned"))
	if n.Same != nil {
		text += ", shared with [" + n.Same.Name + "]"
	}
	if w := n.Windows; w != nil {
		text += fmt.Sprintf(", %s %d ms%s, grace %d ms%s%s", w.Type, w.SizeMs, when(w.Type == catalog.Hopping, fmt.Sprintf(" every %d ms", w.AdvanceMs)),
			w.GraceMs, when(w.IdleMs > 0, fmt.Sprintf(", idle %d ms", w.IdleMs)), when(w.Final, ", final"))
	}
	return text + when(len(n.Calls) > 0, ": ") + joined(n.Calls, func(c Call) string { return c.Text })
}

func describeJoin(n *Join) string {
	method := [...]string{"stream-stream", "stream-table", "table-table", "foreign-key"}[n.Method]
	text := fmt.Sprintf("Join [%s] %s %s", n.Name, n.Kind, method)
	if w := n.Within; n.Method == StreamStream {
		text += fmt.Sprintf(", %d ms before, %d ms after, grace %d ms%s%s", w.BeforeMs, w.AfterMs, w.GraceMs,
			when(w.IdleMs > 0, fmt.Sprintf(", idle %d ms", w.IdleMs)), when(w.Eager && n.Kind != ast.InnerJoin, ", no GRACE PERIOD"))
	}
	if n.Method == ForeignKey {
		text += " by " + texts(n.Foreign)
	}
	if n.Cond != nil {
		text += ", if " + n.Cond.Text
	}
	return text
}

func keyFormat(like *catalog.Source) string {
	if like == nil {
		return "internal"
	}
	return string(like.Key.Name)
}

func usedNames(s *Shape) string {
	var names []string
	for i, c := range s.Columns {
		if s.Used[i] && !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	return strings.Join(names, ", ") + when(len(names) == 0, "none")
}

func texts(list []Expr) string { return joined(list, func(e Expr) string { return e.Text }) }

func orderText(list []Order) string {
	return joined(list, func(o Order) string {
		return o.Text + when(o.Desc, " DESC") + when(o.NullsFirst && !o.Desc, " NULLS FIRST") + when(!o.NullsFirst && o.Desc, " NULLS LAST")
	})
}

func joined[T any](list []T, text func(T) string) string {
	parts := make([]string, len(list))
	for i, x := range list {
		parts[i] = text(x)
	}
	return strings.Join(parts, ", ")
}

func when(cond bool, text string) string {
	if cond {
		return text
	}
	return ""
}
