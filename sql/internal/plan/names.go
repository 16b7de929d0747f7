package plan

import (
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/sqlerr"
	"github.com/moldau/moldau/sql/internal/types"
)

// item is one column of a SELECT list.
type item struct {
	name    string
	expr    ast.Expr // qualified
	text    string   // of expr
	starred bool
	clock   ast.Expr // see clockOutline
}

// generatedPrefix starts the name of a result column that has no alias.
const generatedPrefix = "KSQL_COL"

// namer generates column names that differ from the columns of the sources and from each other.
// The names with a base B are B, B_1, B_2 and so on, except that KSQL_COL starts with KSQL_COL_0.
type namer map[numbered]bool

type numbered struct {
	base   string
	number int
}

func splitNumber(name string) numbered {
	if i := strings.LastIndexByte(name, '_'); i >= 0 {
		if n, err := strconv.ParseUint(name[i+1:], 10, 31); err == nil {
			return numbered{name[:i], int(n)}
		}
	}
	return numbered{name, 0}
}

func newNamer(fields []field) namer {
	n := namer{}
	for _, f := range fields {
		if f.source != "" {
			n[splitNumber(f.name)] = true
		}
	}
	return n
}

func (n namer) next(base string) string {
	name := numbered{base, 0}
	for n[name] {
		name.number++
	}
	n[name] = true
	if name.number == 0 && base != generatedPrefix {
		return base
	}
	return base + "_" + strconv.Itoa(name.number)
}

// of returns the name for an expression that is not a column.
func (n namer) of(e ast.Expr) string {
	if f, ok := e.(*ast.Field); ok {
		return n.next(splitNumber(f.Name).base)
	}
	return n.next(generatedPrefix)
}

// starName returns the name that a field has when * selects it.
func (r *relation) starName(f field) string {
	if r.isJoin() && f.source != "" {
		return f.source + "_" + f.name
	}
	return f.name
}

// columnName returns the name that a qualified column has when it is selected without an alias.
func (r *relation) columnName(c *ast.Column) string {
	if slices.ContainsFunc(r.fields, func(f field) bool { return f.name == c.Name && f.source != c.Source }) && !isBound(c.Name) {
		return r.starName(field{source: c.Source, name: c.Name})
	}
	return c.Name
}

// items expands and names the SELECT list. partitionBy is the qualified PARTITION BY clause.
func (p *planner) items(r *relation, q *ast.Query, partitionBy []ast.Expr) []item {
	var list []item
	names := newNamer(r.fields)
	for _, it := range q.Items {
		switch {
		case it.Star && it.Expr != nil:
			list = append(list, p.structItems(r, it)...)
		case it.Star:
			list = append(list, r.starItems(it, partitionBy)...)
		default:
			e, name := p.qualify(r, it.Expr), it.Alias
			c, isColumn := e.(*ast.Column)
			switch upper := strings.ToUpper(name); {
			case reserved(upper) && (!isColumn || c.Name != upper):
				rejectf(sqlerr.ReservedColumn, it, "%s is a reserved name and cannot be an alias", name)
			case name != "":
			case isColumn:
				name = r.columnName(c)
			default:
				name = names.of(e)
			}
			list = append(list, item{name: name, expr: e})
		}
	}
	for i := range list {
		list[i].text = ast.Format(list[i].expr)
	}
	return list
}

func (p *planner) structItems(r *relation, it *ast.SelectItem) []item {
	e := p.qualify(r, it.Expr)
	t := p.compile(r, e).Type
	if t.Kind != types.KindStruct {
		rejectf(sqlerr.TypeMismatch, it, "->* needs a STRUCT, but %s has the type %s", ast.Format(it.Expr), t)
	}
	var list []item
	for _, f := range t.Fields {
		list = append(list, item{name: f.Name, expr: &ast.Field{Pos: it.Pos, X: e, Name: f.Name}})
	}
	return list
}

// starItems expands * or source.*. The key columns of each source come first. After PARTITION BY,
// the new key comes first, and the previous key follows the values.
func (r *relation) starItems(it *ast.SelectItem, partitionBy []ast.Expr) []item {
	if it.Source != "" {
		r.checkAlias(it, it.Source)
	}
	var list []item
	names := newNamer(r.fields)
	for _, e := range partitionBy {
		if c, ok := e.(*ast.Column); ok {
			list = append(list, item{name: r.starName(r.lookup(c)), expr: e, starred: true})
		} else if !isNull(e) {
			list = append(list, item{name: names.of(e), expr: e, starred: true})
		}
	}
	for _, f := range r.starFields(len(partitionBy) > 0) {
		ref := f.ref(it.Pos)
		if (it.Source == "" || f.source == it.Source) && !slices.ContainsFunc(partitionBy, func(e ast.Expr) bool { return ast.Equal(e, ref) }) {
			list = append(list, item{name: r.starName(f), expr: ref, starred: true})
		}
	}
	return list
}

func (r *relation) starFields(repartitioned bool) []field {
	if !repartitioned {
		return slices.DeleteFunc(slices.Clone(r.fields), func(f field) bool { return f.role == pseudoField })
	}
	roles := []fieldRole{boundField, valueField, keyField}
	if r.isJoin() && !r.derived { // as in ksqlDB, which has renamed the pseudo-columns at this point
		roles = []fieldRole{valueField, pseudoField, keyField, boundField}
	}
	var list []field
	for _, alias := range append(slices.Clone(r.aliases), "") {
		for _, role := range roles {
			for _, f := range r.fields {
				if f.source == alias && f.role == role {
					list = append(list, f)
				}
			}
		}
	}
	return list
}

func isNull(e ast.Expr) bool {
	l, ok := e.(*ast.Literal)
	return ok && l.Kind == ast.NullLiteral
}

// checkDistinctNames rejects a result that has two columns with the same name.
func checkDistinctNames(items []item) {
	seen := map[string]bool{}
	for _, it := range items {
		if seen[it.name] {
			reject(sqlerr.New(sqlerr.DuplicateColumn, it.expr, "the result has two columns named %s", it.name).Suggest("rename one with AS"))
		}
		seen[it.name] = true
	}
}
