package ddl

import (
	"slices"
	"strings"
)

// reference is a table in the FROM clause of a statement. alias may also be the keyword that follows the table.
type reference struct {
	name  Name
	alias string
}

// write returns the tables that a DML statement may change.
func (p *parser) write() (steps []Step) {
	for p.token.kind != endToken && !p.is("INSERT", "REPLACE", "UPDATE", "DELETE", "INTO") { // after WITH or LOAD
		p.skip()
	}
	updates, deletes := p.is("UPDATE"), p.is("DELETE")
	p.take()
	for p.acceptAny("LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK", "IGNORE", "INTO", "TABLE") {
	}
	var tables []reference
	switch {
	case updates:
		tables = p.references()
	case deletes:
		tables = p.deleted()
	default:
		tables = []reference{{name: p.tableName()}}
	}
	for _, t := range tables {
		steps = append(steps, Step{Op: Write, Name: t.name})
	}
	return steps
}

// deleted returns the targets of a DELETE. In the forms for several tables, a target can be an alias.
func (p *parser) deleted() []reference {
	if !p.accept("FROM") {
		p.accept("HISTORY", "FROM")
	}
	var targets []reference
	for more := true; more; more = p.accept(",") {
		name := p.tableName()
		if name.Table == "*" {
			name = Name{p.fold(p.Database), name.Database}
		}
		p.accept(".", "*")
		targets = append(targets, reference{name: name})
	}
	if !p.acceptAny("FROM", "USING") {
		return targets
	}
	all := p.references()
	var tables []reference
	for _, target := range targets {
		matches := slices.DeleteFunc(slices.Clone(all), func(r reference) bool {
			return !strings.EqualFold(r.alias, target.name.Table) && !strings.EqualFold(r.name.Table, target.name.Table)
		})
		if len(matches) == 0 {
			return all
		}
		tables = append(tables, matches...)
	}
	return tables
}

// references reads a list of joined tables. It omits derived tables and table functions.
func (p *parser) references() (tables []reference) {
	for more := true; more; more = p.nextReference() {
		if !p.openJoins() {
			continue
		}
		name := p.tableName()
		if p.is("(") {
			continue
		}
		if p.accept("PARTITION") {
			p.skip()
		}
		p.accept("AS")
		tables = append(tables, reference{name, p.token.text})
	}
	return tables
}

// openJoins consumes the parentheses before a table. It returns false at the parenthesis of a derived table.
func (p *parser) openJoins() bool {
	if p.accept("{") { // the ODBC syntax of an outer join
		p.take()
	}
	for p.is("(") {
		saved := *p
		p.take()
		if p.is("SELECT", "WITH", "VALUES", "TABLE") {
			*p = saved
			return false
		}
	}
	return true
}

// nextReference skips to the next table of a list, and reports whether there is one.
func (p *parser) nextReference() bool {
	for p.token.kind != endToken && !p.is("SET", "WHERE", "ORDER") {
		if p.acceptAny(",", "JOIN", "STRAIGHT_JOIN") {
			return true
		}
		p.acceptAny("FOR", ".") // before a keyword in an index hint, or in the name of a column
		p.skip()
	}
	return false
}
