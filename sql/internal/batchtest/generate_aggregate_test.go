package batchtest

import (
	"fmt"
	"slices"
	"strings"
)

// grace returns a grace period with which no record is late.
func (g *generator) grace() string {
	if g.replayed {
		return fmt.Sprintf("GRACE PERIOD %d MILLISECONDS", disorderMs)
	}
	return "GRACE PERIOD 1 SECOND"
}

// call returns an aggregate of the type of a column.
func (g *generator) call(c string) string {
	filter := ""
	if g.chance(25) {
		filter = " FILTER (WHERE " + g.condition("x") + ")"
	}
	if typeOf[c] == "VARCHAR" {
		return g.one("MIN", "MAX") + "(x." + g.one("k", "g") + ")" + filter
	}
	arg := "x." + g.one("n", "m") + ")" + filter
	call := g.one("COUNT(*)"+filter, "COUNT("+arg, "COUNT(DISTINCT "+arg, "COUNT(DISTINCT x.g)"+filter, "MIN("+arg, "MAX("+arg,
		g.sum(arg), g.sum("DISTINCT "+arg))
	if g.standard && g.chance(35) { // no result is within 0.0001 below a whole number
		call = g.one("STDDEV_SAMP(x.n % 10)", "AVG(x.n)", "SUM("+decimal("x.n")+")")
		call = "CAST(FLOOR(" + call + filter + " * 4 + 0.0001) AS BIGINT)"
	}
	if g.changing != nil && g.chance(50) { // the results are exact in both systems
		call = g.one("{|COALESCE(}SUM(#)"+filter+"{|, 0)} * 2", "FLOOR({|COALESCE(}AVG(#)"+filter+"{|, 0)} * 4)", "FLOOR({STDDEV_SAMP|COALESCE(VAR_SAMP}(#)"+filter+"{|, 0)} + 0.0001)")
		call = "CAST(" + strings.ReplaceAll(call, "#", extremeDouble) + " AS BIGINT)"
	}
	if c == "n" {
		call += " % 7" // small values match in joins
	}
	return "CAST(" + call + " AS " + typeOf[c] + ")"
}

// grouping is a SELECT list with its WHERE, GROUP BY and HAVING clauses.
type grouping struct {
	items
	key, by, where, having []string
}

func (g *generator) grouping(key []string) grouping {
	out := grouping{items: items{}, key: key}
	for _, c := range columns {
		out.items[c] = g.call(c)
	}
	for _, c := range key {
		e := "x." + c
		if c == "n" && g.chance(50) {
			e += " % 2"
		}
		if out.items[c], out.by = e, append(out.by, e); !g.groupsNulls() {
			out.where = append(out.where, "{TRUE|"+e+" IS NOT NULL}")
		}
	}
	if g.changing != nil {
		out.where = append(out.where, g.filters(40, "x")...)
	} else if g.chance(30) {
		out.where = append(out.where, g.condition("x"))
	}
	if g.chance(25) {
		out.having = append(out.having, g.call("m")+g.one(" > 1", " < 3"))
	}
	return out
}

func clause(name string, list []string, separator string) string {
	if len(list) == 0 {
		return ""
	}
	return " " + name + " " + strings.Join(list, separator)
}

func (g *generator) groupKey() []string {
	return pick(g.Rand, nil, []string{"k"}, []string{"k"}, []string{"g"}, []string{"g"}, []string{"n"}, []string{"k", "g"}, []string{"g", "k"})
}

func (g *generator) aggregate(depth int) relation {
	in, a := g.input(depth, anything), g.grouping(g.groupKey())
	if !g.ends && (a.key == nil || in.table && len(in.text) == 1 || in.declared) { // the rules on empty groups
		a.having = append(a.having, "COUNT(*) > 0")
	}
	text := fmt.Sprintf("SELECT %s{|, 0 AS ts} FROM %s x%s%s%s", a.items, in.text,
		clause("WHERE", a.where, " AND "), clause("GROUP BY", a.by, ", "), clause("HAVING", a.having, " AND "))
	return relation{table: true, key: a.key, nullKey: g.groupsNulls(), text: text}
}

// advanceMs is the distance between hopping windows.
const advanceMs = 8

// windowBounds returns the start of a WINDOW clause, and a query for PostgreSQL that adds the bounds w0 and w1 to
// rows. The gap of a session is half of size.
func windowBounds(kind string, size int, rows string, groupBy []string) (window, bounds string) {
	switch kind {
	case "TUMBLING":
		return fmt.Sprintf("TUMBLING (SIZE %d MILLISECONDS", size),
			fmt.Sprintf("SELECT *, ts / %d * %[1]d AS w0, ts / %[1]d * %[1]d + %[1]d AS w1 FROM %s", size, rows)
	case "HOPPING":
		const hops = `SELECT *, w0 + %d AS w1 FROM %s
JOIN generate_series(800::bigint, 1200, %d) w0 ON ts >= w0 AND ts < w0 + %[1]d`
		return fmt.Sprintf("HOPPING (SIZE %d MILLISECONDS, ADVANCE BY %d MILLISECONDS", size, advanceMs),
			fmt.Sprintf(hops, size, rows, advanceMs)
	}
	const sessions = `SELECT *, MIN(ts) OVER w AS w0, MAX(ts) OVER w AS w1
FROM (SELECT *, COUNT(*) FILTER (WHERE gap > %d) OVER (PARTITION BY %s ORDER BY ts) AS session
FROM (SELECT *, ts - LAG(ts) OVER (PARTITION BY %[2]s ORDER BY ts) AS gap FROM %s) x) x
WINDOW w AS (PARTITION BY %[2]s, session)`
	by := strings.Join(append([]string{"1"}, groupBy...), ", ")
	return fmt.Sprintf("SESSION (%d MILLISECONDS", size/2), fmt.Sprintf(sessions, size/2, by, rows)
}

// window returns a windowed aggregation.
func (g *generator) window(depth int) relation {
	in, a := g.input(depth, isTimed), g.grouping(g.groupKey())
	size, out := pick(g.Rand, 10, 20, 60), relation{table: true, nullKey: g.groupsNulls()}
	rows := "(SELECT * FROM " + theirs(in.text) + " x" + theirs(clause("WHERE", a.where, " AND ")) + ") x"
	a.items["m"] = "{WINDOWSTART|w0}"
	window, bounds := windowBounds(g.one("TUMBLING", "HOPPING", "SESSION"), size, rows, a.by)
	if g.chance(20) {
		a.items["m"] = "{WINDOWEND|w1} - {WINDOWSTART|w0}"
	} else if a.key != nil && window[0] != 'S' {
		out.key = append(slices.Clone(a.key), "m")
	}
	emit := ""
	if !g.ends && g.controlled && g.chance(40) {
		emit, out = "{ EMIT FINAL|}", relation{timed: g.replayed}
	}
	if emit != "" || g.replayed {
		window += ", " + g.grace()
	}
	out.text = fmt.Sprintf("SELECT %s{|, MAX(ts) AS ts} FROM {%s x WINDOW %s)%s%s|(%s) x%s}%s%s", a.items,
		ours(in.text), window, ours(clause("WHERE", a.where, " AND ")), clause("GROUP BY", a.by, ", "),
		bounds, clause("GROUP BY", append(a.by, "w0", "w1"), ", "), clause("HAVING", a.having, " AND "), emit)
	if emit != "" { // EMIT FINAL produces a stream only in a subquery
		out.text = "SELECT * FROM (" + out.text + ") x"
	}
	return out
}
