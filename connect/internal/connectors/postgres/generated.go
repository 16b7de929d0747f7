package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// generator computes the generated columns that the WAL does not carry. Generation expressions are
// immutable, so the server can evaluate them for the values of a change at any later time.
type generator struct {
	statement string
	inputs    []int // the columns that are the statement's parameters
	outputs   []int // the generated columns, in ascending order
}

// computable reports whether the connector may evaluate a generated column. The evaluation runs
// with the connector's privileges, so it must not run code of a less privileged user.
func computable(r *relation, c *column) bool {
	return c.Trusted && !slices.ContainsFunc(c.Inputs, func(number int) bool {
		i := slices.IndexFunc(r.columns, func(input column) bool { return input.Number == number })
		if i < 0 {
			return true
		}
		t := r.columns[i].dataType
		return t.OID >= firstUserOID && t.Kind != "e" && (t.Kind != "b" || t.elem != nil)
	})
}

// withGenerated builds a relation from the columns in the WAL and the computable generated columns
// of t.
func (s *source) withGenerated(oid uint32, t *table, logged []attribute, build func([]attribute) (*relation, error)) (*relation, error) {
	r, err := build(logged)
	if err != nil {
		return nil, err
	}
	var listed []string
	if known := s.layout.byOID[oid]; known != nil {
		listed = known.Listed
	}
	all, added := slices.Clone(logged), []string(nil)
	for _, a := range t.Columns {
		needed := s.filter.columns.Allows(r.full()+"."+a.Name) || slices.Contains(t.Key, a.Name) || s.filter.keys.Key(r.full(), []string{a.Name}) != nil
		if a.Generated == "" || r.index(a.Name) >= 0 || listed != nil || !needed || !computable(r, &column{attribute: a}) {
			continue
		}
		at := slices.IndexFunc(all, func(other attribute) bool { return other.Number > a.Number })
		if at < 0 {
			at = len(all)
		}
		all, added = slices.Insert(all, at, a), append(added, a.Name)
	}
	if added == nil {
		return r, nil
	}
	if r, err = build(all); err != nil {
		return nil, err
	}
	r.generator = newGenerator(r, r.indexes(added))
	return r, nil
}

func newGenerator(r *relation, outputs []int) *generator {
	g := &generator{outputs: outputs}
	var results, parameters []string
	for _, i := range outputs {
		results = append(results, fmt.Sprintf("(%s)::%s", r.columns[i].Expression, r.columns[i].SQL))
	}
	for i := range r.columns {
		c := &r.columns[i]
		if !slices.ContainsFunc(outputs, func(o int) bool { return slices.Contains(r.columns[o].Inputs, c.Number) }) {
			continue
		}
		g.inputs, c.reselect = append(g.inputs, i), true
		parameter := fmt.Sprintf("$%d::%s", len(g.inputs), c.dataType.SQL)
		if c.Collation != "" {
			parameter += " COLLATE " + c.Collation
		}
		parameters = append(parameters, parameter+" AS "+name(c.Name))
	}
	g.statement = "SELECT " + strings.Join(results, ", ") + " FROM (SELECT " + strings.Join(parameters, ", ") + ") inputs"
	return g
}

// spread inserts a null cell for each generated column into a row from the WAL.
func (g *generator) spread(cells []cell) []cell {
	if g == nil || cells == nil {
		return cells
	}
	for _, i := range g.outputs {
		cells = slices.Insert(cells, min(i, len(cells)), cell{kind: 'n'})
	}
	return cells
}

// generate computes the generated cells of a row. They remain null if an input is unavailable.
func (s *source) generate(ctx context.Context, r *relation, cells []cell) error {
	g := r.generator
	parameters := make([][]byte, len(g.inputs))
	for at, i := range g.inputs {
		if cells[i].kind == 'u' {
			return nil
		}
		parameters[at] = cells[i].text
	}
	rows, err := queryWith(ctx, s.queries, g.statement, parameters)
	if code := errorCode(err); strings.HasPrefix(code, "22") || strings.HasPrefix(code, "42") { // the expression is newer than the change
		s.warn("cannot compute the generated columns of %s for a change, so the event has null (SQLSTATE %s)", r.full(), code)
		return nil
	} else if err != nil {
		return err
	}
	for at, i := range g.outputs {
		cells[i] = cellOf(rows[0][at])
	}
	return nil
}
