package batchtest

import (
	"fmt"
	"slices"
	"strings"
)

// chain is the FROM clause of a join.
type chain struct {
	relation
	aliases []string
	time    string      // the timestamp of a joined row in PostgreSQL
	direct  bool        // the rows are those of the stream s, with lookups
	loose   []string    // the compared expressions that an outer join can set to NULL
	equal   [][2]string // the equalities so far
}

func (g *generator) join(depth int) relation {
	if g.joins++; g.joins > joinsMax {
		return relation{}
	}
	c := &chain{relation: g.input(depth, anything), aliases: []string{"a"}, time: "a.ts"}
	c.direct = c.text == "s"
	c.text += " a"
	if !g.joinNext(c, "b", depth) {
		return relation{}
	}
	if g.joins < joinsMax && g.chance(25) {
		g.joins++
		g.joinNext(c, "c", depth)
	}
	return g.joined(c)
}

// joined returns the SELECT for a chain.
func (g *generator) joined(c *chain) relation {
	it := g.items(c.aliases...)
	return relation{table: c.table, timed: c.timed, unique: c.unique && !g.ends, key: it.key(c.aliases[0], c.key), nullKey: c.nullKey,
		looseKey: slices.ContainsFunc(c.loose, func(e string) bool { return it.column(e) != "" }),
		text:     fmt.Sprintf("SELECT %s{|, %s AS ts} FROM %s%s", it, c.time, c.text, g.where(c.aliases...))}
}

// joinNext appends a relation to a chain, and reports whether that was possible.
func (g *generator) joinNext(c *chain, alias string, depth int) bool {
	switch {
	case c.table:
		g.joinTable(c, alias, g.input(depth, func(r relation) bool { return r.key != nil }))
	case g.ends && g.chance(40):
		g.joinTable(c, alias, g.input(depth, func(r relation) bool { return r.key != nil }))
	case g.controlled && (!g.replayed || !g.ends && (c.timed && g.inOrder || c.direct)) && g.chance(30): // only the records of tables may affect the table
		r := g.table()
		g.lookups = true
		if g.replayed && g.inOrder && g.chance(60) {
			r = g.derivedTable(c, r)
		} else if g.replayed {
			r.text, r.history = "{"+r.text+"|"+r.text+"_history}", true
		}
		g.joinTable(c, alias, r)
	case c.timed && (!g.ends || g.chance(60)):
		g.joinStream(c, alias, g.input(depth, isTimed), true)
	case g.ends:
		g.joinStream(c, alias, g.input(depth, isStream), false)
	default:
		return false
	}
	c.aliases = append(c.aliases, alias)
	return true
}

func (g *generator) table() relation {
	for {
		if r := g.source(); r.table {
			return r
		}
	}
}

// derivedLookup returns a join of a declared stream with a derived table.
func (g *generator) derivedLookup() relation {
	c := &chain{relation: relation{text: g.one("s a", "r a")}, aliases: []string{"a"}, time: "a.ts"}
	g.joinTable(c, "b", g.derivedTable(c, g.table()))
	c.aliases, g.lookups = append(c.aliases, "b"), true
	return g.joined(c)
}

// derivedTable returns a table that is computed from a source, as it was at the time of a chain's row. The
// source is the given table, or a stream that the chain does not read.
func (g *generator) derivedTable(c *chain, from relation) relation {
	past := func(r relation) relation {
		r.text, r.declared = fmt.Sprintf("{%s|(SELECT * FROM %[1]s_history h WHERE h.ts < %s AND %[2]s < h.until)}", r.text, c.time), true
		return r
	}
	from = past(from)
	if stream := map[string]string{"s a": "r", "r a": "s"}[c.text]; stream != "" && g.chance(60) {
		from = relation{text: fmt.Sprintf("{%s|(SELECT * FROM %[1]s h WHERE h.ts < %s)}", stream, c.time)}
	}
	defer func() { g.given = nil }()
	for {
		r := from
		for range 1 + g.IntN(2) {
			g.given = &r
			if r.table && g.chance(50) {
				inner := &chain{relation: r, aliases: []string{"p"}, time: "0"}
				inner.text += " p"
				g.joinTable(inner, "q", past(g.table()))
				inner.aliases = append(inner.aliases, "q")
				r = g.joined(inner)
			} else {
				r = pick(g.Rand, g.aggregate, g.aggregate, g.rank, g.distinct)(0)
			}
			r.text = "(" + r.text + ")"
		}
		if r.key != nil && !r.looseKey {
			r.text = "{|LATERAL }" + r.text
			return r
		}
	}
}

// partner returns an expression over a chain that can equal a column.
func (g *generator) partner(c *chain, column string) string {
	a := g.one(c.aliases...) + "."
	switch {
	case g.chance(60):
		return a + column
	case typeOf[column] == "VARCHAR":
		return a + g.one("k", "g")
	case column == "n":
		return a + "n + 1"
	}
	return a + "n" // is widened
}

func (g *generator) equality(c *chain, kind, left, right string) string {
	c.loose = append(c.loose, map[string][]string{"LEFT": {right}, "RIGHT": {left}}[kind]...)
	for _, pair := range c.equal {
		if kind == "RIGHT" && slices.Contains(pair[:], left) { // an earlier join has given the key a second name
			c.loose = append(c.loose, pair[:]...)
		}
	}
	c.equal = append(c.equal, [2]string{left, right})
	return g.one(left+" = "+right, right+" = "+left)
}

func (g *generator) joinTable(c *chain, alias string, r relation) {
	sameTypes := func(a, b string) bool { return typeOf[a] == typeOf[b] }
	byKeys := c.table && slices.EqualFunc(c.key, r.key, sameTypes) && g.chance(70)
	kind := g.one("INNER", "LEFT")
	if byKeys {
		kind = g.one("INNER", "LEFT", "RIGHT", "FULL")
	}
	if kind == "FULL" && c.nullKey && r.nullKey {
		kind = "RIGHT"
	}
	var on []string
	for i, column := range r.key {
		left := g.partner(c, column)
		if byKeys {
			left = c.aliases[0] + "." + c.key[i]
		} else if c.table && column == "m" {
			left = c.aliases[0] + ".m"
		}
		on = append(on, g.equality(c, kind, left, alias+"."+column))
	}
	if kind != "FULL" && (g.chance(40) || len(c.aliases) > 1 && len(c.loose) > 0) { // ksqlDB's joins compare only the keys
		on = append(on, g.condition(append(c.aliases, alias)...))
	}
	if r.history {
		on = append(on, fmt.Sprintf("{TRUE|%s.ts < %s AND %[2]s < %[1]s.until}", alias, c.time))
	}
	if kind == "RIGHT" || kind == "FULL" {
		c.key = nil
	}
	g.Shuffle(len(on), func(i, j int) { on[i], on[j] = on[j], on[i] })
	c.text += fmt.Sprintf(" %s JOIN %s %s ON %s", kind, r.text, alias, strings.Join(on, " AND "))
}

func (g *generator) joinStream(c *chain, alias string, r relation, within bool) {
	kind := "INNER"
	if g.outer {
		kind = g.one("LEFT", "RIGHT", "FULL")
	} else if g.ends || g.controlled {
		kind = g.one("INNER", "INNER", "LEFT", "RIGHT", "FULL")
	}
	var on []string
	for _, i := range g.Perm(len(columns))[:1+g.IntN(2)] {
		on = append(on, g.equality(c, kind, g.partner(c, columns[i]), alias+"."+columns[i]))
	}
	if g.chance(40) {
		on = append(on, g.condition(append(c.aliases, alias)...))
	}
	window := ""
	if within {
		before, after := pick(g.Rand, 0, 10, 40), pick(g.Rand, 5, 10, 40)
		grace := g.grace()
		if g.outer || g.inOrder && g.chance(70) {
			grace = ""
		}
		window = fmt.Sprintf("{ WITHIN (%d MILLISECONDS, %d MILLISECONDS) %s|}", before, after, grace)
		on = append(on, fmt.Sprintf("{TRUE|%s.ts BETWEEN %s - %d AND %[2]s + %[4]d}", alias, c.time, before, after))
	}
	c.text += fmt.Sprintf(" %s JOIN %s %s%s ON %s", kind, r.text, alias, window, strings.Join(on, " AND "))
	c.time = "GREATEST(" + c.time + ", " + alias + ".ts)"
	c.timed = c.timed && r.timed && (g.ends || g.replayed || kind == "INNER")
	c.direct, c.unique = false, false
}
