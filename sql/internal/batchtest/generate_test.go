package batchtest

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/sql/internal/plan"
)

// relation is a query or a source with the columns k, g, n and m. In PostgreSQL, it also has the
// column ts. The text is in both dialects: {a|b} stands for a in Moldau and for b in PostgreSQL.
type relation struct {
	text  string
	named bool // the text is the name of a source or of a WITH query
	table bool
	key   []string // the columns that are the key of a table; nil if the key is not selected
	timed bool     // ts is the timestamp of each row, and no row arrives after its window has closed
	// ordered is a column whose equal values arrive in the order of ts, or is empty.
	ordered string
	// unique is set if the query is replayed, and no two rows have the same ts. OVER then sees all rows in
	// the order of ts.
	unique bool
	// nullKey is set if the key of a table can contain NULL.
	nullKey bool
	// looseKey is set if a persistent query could take the key from a column that an outer join has
	// set to NULL.
	looseKey bool
	// declared is set for the rows that a declared table had at some time.
	declared bool
	// history is set if PostgreSQL has all versions of the rows, each valid from ts to until.
	history bool
}

var dialects = regexp.MustCompile(`\{([^|}]*)\|([^}]*)\}`)

func ours(text string) string   { return dialects.ReplaceAllString(text, "$1") }
func theirs(text string) string { return dialects.ReplaceAllString(text, "$2") }

// generator builds one query.
type generator struct {
	*rand.Rand
	revision plan.Revision
	standard bool // the query has the standard rules
	ends     bool // the query reads the topics to their end, and is not persistent
	// controlled is set if the test controls the wall clock and the order of the records.
	controlled bool
	// replayed is set if the query has watermarks. Grace periods then cover only the disorder within a
	// partition, and a stream joins the row that a table had at the time.
	replayed bool
	inOrder  bool                      // the query is replayed, and no record is out of order
	outer    bool                      // joins of streams are outer joins without GRACE PERIOD
	lookups  bool                      // the records of tables must be processed before those of streams
	given    *relation                 // if set, the only input
	only     func(*generator) relation // if set, it generates the whole query
	// changing is set for the queries of TestChanges, which read only tables. It draws their conditions of
	// WHERE, so that two generators can make versions of one query.
	changing *rand.Rand
	replaces *trial // the running version, or nil
	joins    int
	with     []string
	defined  []relation
}

// joinsMax limits the size of the results.
const joinsMax = 3

func (g *generator) one(list ...string) string { return pick(g.Rand, list...) }

// emulated returns a text that makes PostgreSQL follow ksqlDB's rules, or "" for the standard rules.
func (g *generator) emulated(text string) string {
	if g.standard {
		return ""
	}
	return "{|" + text + "}"
}

// sum returns a call of SUM with the rule for no values.
func (g *generator) sum(rest string) string {
	return g.emulated("COALESCE(") + "SUM(" + rest + g.emulated(", 0)")
}

// groupsNulls reports whether NULL forms a group.
func (g *generator) groupsNulls() bool { return g.ends || g.standard }

// decimal returns an expression whose sums and quotients exceed its type.
func decimal(column string) string { return "CAST(" + column + " % 10 * 10 AS DECIMAL(4, 2))" }

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

// query returns a relation that is a SELECT.
func (g *generator) query(depth int) relation {
	if g.only != nil {
		return g.only(g)
	}
	for {
		operator := pick(g.Rand, g.project, g.union, g.distinct, g.aggregate, g.aggregate, g.window, g.rank, g.over, g.deduplicate, g.join, g.join, g.join)
		if g.replayed && g.chance(50) {
			operator = pick(g.Rand, g.window, g.window, g.join, g.join, g.over, g.distinct)
		}
		if g.changing != nil {
			operator = pick(g.Rand, g.project, g.distinct, g.aggregate, g.aggregate, g.aggregate, g.rank, g.join)
		}
		with, defined, joins, lookups := len(g.with), len(g.defined), g.joins, g.lookups
		if r := operator(depth - 1); r.text != "" {
			return r
		}
		g.with, g.defined, g.joins, g.lookups = g.with[:with], g.defined[:defined], joins, lookups
	}
}

// input returns a relation that can appear in FROM, and that accept returns true for.
func (g *generator) input(depth int, accept func(relation) bool) relation {
	if g.given != nil {
		return *g.given
	}
	for {
		with, defined, joins := len(g.with), len(g.defined), g.joins
		var r relation
		switch {
		case defined > 0 && g.chance(30):
			r = pick(g.Rand, g.defined...)
		case depth <= 0 || g.chance(20):
			r = g.source()
		default:
			if r = g.query(depth); g.chance(25) {
				name := fmt.Sprint("cte", len(g.with))
				g.with = append(g.with, name+" AS ("+r.text+")")
				r.text, r.named = name, true
				if g.joins == joins {
					g.defined = append(g.defined, r)
				}
			}
		}
		if accept(r) {
			if !r.named {
				r.text = "(" + r.text + ")"
			}
			return r
		}
		g.with, g.defined, g.joins = g.with[:with], g.defined[:defined], joins
	}
}

func anything(relation) bool   { return true }
func isStream(r relation) bool { return !r.table }
func isTimed(r relation) bool  { return !r.table && r.timed }

func (g *generator) source() relation {
	s := pick(g.Rand, append(slices.Clone(sources), sources[0], sources[0], sources[1])...)
	switch {
	case s.kind != "TABLE" && g.changing != nil:
		return g.source()
	case s.kind == "TABLE":
		return relation{text: s.name, named: true, table: true, key: s.key}
	case s.kind == "" && g.ends:
		return relation{text: "SELECT {ROWKEY|k} AS k, g, CAST(n AS INT) AS n, m{|, ts} FROM raw", timed: true}
	case s.name == "r":
		return relation{text: "r", named: true, timed: true, unique: g.inOrder}
	case g.inOrder && g.chance(15):
		return relation{text: "SELECT k, g, n, m{|, ts} FROM s UNION ALL SELECT k, g, n, m{|, ts} FROM r", timed: true, unique: true}
	}
	return relation{text: "s", named: true, timed: true, ordered: "k", unique: g.replayed}
}

// condition returns a predicate over the given aliases.
func (g *generator) condition(aliases ...string) string {
	at := func(names ...string) string { return g.one(aliases...) + "." + g.one(names...) }
	switch g.IntN(9) {
	case 0:
		return "(" + g.condition(aliases...) + g.one(" OR ", " AND ") + g.condition(aliases...) + ")"
	case 1:
		return "(NOT ((" + g.condition(aliases...) + ")" + g.emulated(" IS TRUE") + "))"
	case 2:
		return at(columns...) + g.one(" IS NULL", " IS NOT NULL", " IS NOT NULL")
	case 3:
		return at("k", "g") + g.one(" <> ", " <= ", " > ") + at("k", "g")
	case 4:
		return at("k", "g") + " IN ('a', 'b', 'c')"
	case 5:
		return at("n", "m") + " BETWEEN 0 AND 4"
	case 6:
		return at("n") + g.one(" <= ", " <> ", " > ") + at("m")
	}
	return at("n", "m") + g.one(" > 0", " < 4", " <> 2", " > 0", " < 4", " > 9")
}

func (g *generator) where(aliases ...string) string {
	return clause("WHERE", g.filters(70, aliases...), "")
}

// filters returns one condition, or else none with the given chance.
func (g *generator) filters(percent int, aliases ...string) []string {
	if g.changing != nil {
		g = &generator{Rand: g.changing}
	}
	if g.chance(percent) {
		return nil
	}
	return []string{g.condition(aliases...)}
}

// items is a SELECT list: the expression for each column.
type items map[string]string

func (it items) String() string {
	return fmt.Sprintf("%s AS k, %s AS g, %s AS n, %s AS m", it["k"], it["g"], it["n"], it["m"])
}

// column returns the column that selects an expression, or "".
func (it items) column(expr string) string {
	if i := slices.IndexFunc(columns, func(c string) bool { return it[c] == expr }); i >= 0 {
		return columns[i]
	}
	return ""
}

// key returns the columns that select the given columns of an alias, or nil if one is missing.
func (it items) key(alias string, key []string) (selected []string) {
	for _, c := range key {
		selected = append(selected, it.column(alias+"."+c))
	}
	if slices.Contains(selected, "") {
		return nil
	}
	return selected
}

func (g *generator) items(aliases ...string) items {
	it := items{}
	for _, c := range columns {
		a, b := g.one(aliases...)+".", g.one(aliases...)+"."
		other := map[string]string{"k": "g", "g": "k", "n": "m", "m": "n"}[c]
		switch {
		case g.chance(75):
			it[c] = a + c
		case typeOf[c] == "VARCHAR":
			it[c] = g.one(a+other, a+other, "COALESCE("+a+c+", "+b+other+")", "CASE WHEN "+g.condition(aliases...)+" THEN "+a+c+" ELSE 'b' END")
		case g.standard && g.chance(50):
			it[c] = "CAST(" + decimal(a+c) + " / 3 AS " + typeOf[c] + ")"
		default:
			it[c] = g.one(a+c+" + 1", a+c+" % 3", "CAST("+a+other+" % 10 AS "+typeOf[c]+")")
		}
	}
	return it
}

func (g *generator) project(depth int) relation {
	in := g.input(depth, anything)
	out := relation{table: in.table, timed: in.timed, nullKey: in.nullKey, unique: in.unique}
	if g.chance(30) {
		out.text, out.key, out.ordered = "SELECT * FROM "+in.text+" x WHERE "+g.condition("x"), in.key, in.ordered
		return out
	}
	it, rest := g.items("x"), g.where("x")
	out.key, out.ordered = it.key("x", in.key), it.column("x."+in.ordered)
	if !in.table && g.chance(20) {
		it["n"] = "{EXPLODE|UNNEST}(ARRAY[x.n, 1])"
		out.ordered, out.unique = "", false
	} else if !in.table && g.chance(30) {
		rest += "{ PARTITION BY " + g.one("x.g", "x.n", "x.g, x.k") + "|}"
	}
	out.text = fmt.Sprintf("SELECT %s{|, ts} FROM %s x%s", it, in.text, rest)
	return out
}

func (g *generator) union(depth int) relation {
	out := relation{timed: true}
	var branches []string
	for range 2 + g.IntN(2) {
		in := g.input(depth, isStream)
		branches = append(branches, fmt.Sprintf("SELECT %s{|, ts} FROM %s x%s", g.items("x"), in.text, g.where("x")))
		out.timed = out.timed && in.timed
	}
	out.text = strings.Join(branches, " UNION ALL ")
	return out
}

func (g *generator) distinct(depth int) relation {
	in, it := g.input(depth, anything), g.items("x")
	if g.chance(70) {
		it["m"], it["n"] = "x.m % 2", g.one("1", "x.n % 2")
	}
	out := relation{text: fmt.Sprintf("SELECT DISTINCT %s{|, 0 AS ts} FROM %s x%s", it, in.text, g.where("x")), table: in.table}
	if in.table {
		out.key, out.nullKey = columns, true
		if it["k"] == it["g"] { // the planner cannot tell these parts of the key apart, so a join by keys could become a foreign-key join
			out.key = nil
		}
	} else if g.inOrder && in.timed { // the earliest row of each result remains
		out.text = fmt.Sprintf("SELECT {DISTINCT|} %s{|, MIN(ts) AS ts} FROM %s x%s{| GROUP BY 1, 2, 3, 4}", it, in.text, g.where("x"))
		out.timed, out.unique = true, in.unique
	}
	return out
}

func (g *generator) windowOverDistinct() relation {
	in := g.distinct(0)
	for !in.timed {
		in = g.distinct(0)
	}
	in.text = "(" + in.text + ")"
	g.given = &in
	return g.window(0)
}

// rank returns a top-N query. Rows that tie are equal.
func (g *generator) rank(depth int) relation {
	in, by := g.input(depth, anything), pick(g.Rand, nil, []string{"k"}, []string{"g"}, []string{"n"}, []string{"k", "g"})
	var order []string
	for _, i := range g.Perm(len(columns)) {
		order = append(order, columns[i]+g.one("", "", " DESC", " DESC", " NULLS FIRST", " DESC NULLS LAST"))
	}
	over := "ORDER BY " + strings.Join(order, ", ")
	if by != nil {
		over = "PARTITION BY " + strings.Join(by, ", ") + " " + over
	}
	out, limit, last := relation{table: true, key: by, nullKey: true}, g.one("= 1", "<= 1"), "m"
	if g.chance(65) {
		limit, out.key = g.one("<= 2", "< 4", "= 2", "BETWEEN 2 AND 5"), nil
		if g.chance(70) {
			last, out.key = "i", append(by, "m")
		}
	}
	if by == nil {
		out.key = nil
	}
	out.text = fmt.Sprintf("SELECT k, g, n, %s AS m{|, ts} FROM (SELECT *, ROW_NUMBER() OVER (%s) AS i FROM %s x%s) y WHERE i %s", last, over, in.text, g.where("x"), limit)
	return out
}

// partition returns an OVER clause whose rows arrive in the order of ts.
func (g *generator) partition(in relation) (clause string, keepsOrder bool) {
	by := in.ordered
	if in.unique {
		by = g.one(columns...)
	}
	if other := g.one(columns...); other != by && g.chance(40) {
		by = g.one(by+", "+other, other+", "+by)
	}
	return "PARTITION BY " + by + "{| ORDER BY ts}", by == in.ordered
}

func isOrdered(r relation) bool { return r.ordered != "" || r.unique }

func (g *generator) over(depth int) relation {
	in := g.input(depth, isOrdered)
	out, it := relation{timed: true, ordered: in.ordered, unique: in.unique}, items{"k": "k", "g": "g", "n": "n", "m": "m"}
	for _, c := range columns {
		if c == in.ordered || g.chance(50) {
			continue
		}
		clause, keepsOrder := g.partition(in)
		if !keepsOrder {
			out.ordered = ""
		}
		frame := clause + g.one("", " ROWS BETWEEN 2 PRECEDING AND CURRENT ROW")
		if g.standard && frame == clause {
			frame += " ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW"
		}
		it[c] = g.one("LAG("+c+") OVER ("+clause+")", "LAG("+c+", 2, "+c+") OVER ("+clause+")", "MAX("+c+") OVER ("+frame+")")
		if c == "m" && g.chance(60) {
			it[c] = g.one("ROW_NUMBER() OVER ("+clause+")", "COUNT(g) FILTER (WHERE n > 1) OVER ("+frame+")",
				"CAST("+g.sum("m) OVER ("+frame+")")+" AS BIGINT)")
		}
	}
	out.text = fmt.Sprintf("SELECT %s{|, ts} FROM %s x%s", it, in.text, g.where("x"))
	return out
}

func (g *generator) deduplicate(depth int) relation {
	in := g.input(depth, isOrdered)
	clause, _ := g.partition(in)
	return relation{timed: true, unique: in.unique, text: fmt.Sprintf("SELECT k, g, n, m{|, ts} FROM (SELECT *, ROW_NUMBER() OVER (%s) AS i FROM %s x) y WHERE i %s", clause, in.text, g.one("= 1", "<= 2"))}
}
