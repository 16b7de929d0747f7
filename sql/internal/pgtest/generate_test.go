package pgtest

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// columns declares each generated table. The columns x, b, w and e have extreme values.
const columns = "id INT%s, i INT, x INT, b BIGINT, d DECIMAL(10,2), w DECIMAL(38,6), f DOUBLE, e DOUBLE, s VARCHAR, u VARCHAR, ok BOOLEAN, dt DATE, ts TIMESTAMP, tm TIME"

// choices splits a text at " | ".
func choices(text string) []string {
	return strings.Split(strings.Join(strings.Fields(text), " "), " | ")
}

func pick(rng *rand.Rand, text string) string {
	all := choices(text)
	return all[rng.IntN(len(all))]
}

func newRows(rng *rand.Rand, n int) (rows [][]any) {
	domains := []string{
		"0 | 1 | 2 | 3 | 5 | -1 | -7 | 12",
		"2147483647 | -2147483648 | 2000000000 | 0 | 1 | -1 | 46341",
		"9223372036854775807 | -9223372036854775808 | 9007199254740993 | 4294967296 | 0 | 3 | -2",
		"0.00 | 1.00 | 2.50 | -2.50 | 0.05 | 10.00 | 3.33 | 99999999.99 | -0.01 | 1234.56",
		"99999999999999999999999999999999.999999 | -12345678901234567890.123456 | 0.000001 | 0 | 1 | 0.5 | 10000",
		"0 | 0.5 | 1.5 | 2.5 | -2.5 | 3 | 100.25 | -0.125 | 1024",
		"NaN | Infinity | -Infinity | 1.7976931348623157e308 | 5e-324 | -0.0 | 0 | 0.1 | 1e15 | 1e-5 | 123456789.123456789 | 1e23",
		"a | A | b | ab | abc | Hello World | it's | a%b | a_c | 10 | x,y,,z | _",
		"Žluťoučký | é | É | 😀x | ￥ | 日本語 | _pad_ | back\\slash | \"q\" | NULL | a",
		"true | false",
		"2024-02-29 | 2023-12-31 | 2024-01-01 | 1970-01-01 | 1969-12-31 | 2000-03-31 | 9999-12-31 | 1000-01-01 | 2021-01-03",
		"2024-02-29T23:59:59.999 | 2024-01-31T12:00:00Z | 1969-12-31T23:59:59.5 | 2024-01-01T00:00:00 | 2038-01-19 03:14:08 | 2024-03-31T01:30:00 | 1900-06-15T06:07:08.090",
		"00:00:00 | 23:59:59.999 | 12:30:00 | 06:07:08.5",
	}
	for id := range n {
		row := []any{fmt.Sprint(id)}
		for _, domain := range domains {
			var v any
			if rng.IntN(5) > 0 {
				v = strings.Trim(strings.ReplaceAll(pick(rng, domain), "_pad_", "  pad "), "_")
			}
			row = append(row, v)
		}
		rows = append(rows, row)
	}
	return rows
}

// grammar holds the leaves and the operations of each type. <name> stands for an expression of a type, and
// @ for a table. The types whose names start with "any" include extreme values.
var grammar = map[string][2]string{
	"int": {"@.i | @.i | @.id | 0 | 1 | 2 | (-3) | 7 | NULL::int", `(<int> + <int>) | (<int> - <int>) | (<int> * <int>) | (<int> / NULLIF(<int>, 0)) | (<int> % 3) | (- <int>) |
		abs(<int>) | length(<text>) | position(<text> in <text>) | strpos(<text>, 'a') | ascii(<text>) | octet_length(<text>) | <bool>::int | mod(<int>, 4) |
		(<date> - <date>) % 100 | (@.f)::int | CAST(@.d % 100 AS integer) | (<int> & <int>) | cardinality(string_to_array(<text>, ',')) | (ARRAY[<int>, <int>])[<int>] |
		width_bucket(<num>, 0, 10, 4)`},
	"anyint": {"@.x | @.b | @.i | 2147483648 | (-2147483648)", `(@.x::bigint + <int>) | (@.x::bigint * @.x) | (<anyint> / 2) | (<anyint> % 7) | (@.b / NULLIF(@.x::bigint * 2, 0)) | <int> | (<anyint> >> 3)`},
	"num": {"@.d | @.d | 1.5 | 0.1 | 100.0 | (-2.50) | 1e3 | NULL::numeric", `(<num> + <num>) | (<num> - <int>) | (<num> * <num>) | (<num> / NULLIF(<num>, 0)) | (<int> / 3.0) | (<num> % 0.7) |
		round(<num>, <int> % 5) | round(<num>) | trunc(<num>, 1) | ceil(<num>) | floor(<num>) | abs(<num>) | sign(<num>) | <int>::numeric | (@.f)::numeric | <num>::numeric(60,3) |
		sqrt(abs(<num>)) | ln(abs(@.d) + 0.5) | log(abs(@.d) + 2) | exp(@.d % 9) | power(@.d, 2) | (abs(@.d) ^ 0.5) | div(<num>, 3) | extract(<field> from <stamp>) |
		extract(<datefield> from <date>) | extract(epoch from <span>) | extract(hour from <span>) | extract(second from <time>)`},
	"anynum": {"@.w | @.d | @.b::numeric", `(<anynum> + <anyint>) | (<anynum> * <anynum>) | (<anynum> / NULLIF(<anynum>, 0)) | (<anyint> / 7.0) | round(<anynum>, -2) | sqrt(abs(<anynum>)) | <num>`},
	"float": {"@.f | @.f | 0.25::float8 | NULL::float8", `(<float> + <float>) | (<float> * <int>) | (<float> - @.d::int) | (<float> / 4) | round(<float>) | ceil(<float>) | floor(<int>) | trunc(<float>) |
		abs(<float>) | sign(<float>) | power(@.i, 2) | <int>::float8 | sqrt(abs(@.f)) | date_part('<datefield>', <stamp>)`},
	"anyfloat": {"@.e | @.e | @.f | @.b::float8 | @.w::float8", `(- <anyfloat>) | abs(<anyfloat>) | (<anyfloat> + <float>) | round(<anyfloat>) | floor(<anyfloat>) | sign(<anyfloat>) | <float>`},
	"inexact": {"@.f", `ln(abs(<float>) + 1) | exp(@.f / 100) | sin(@.f) | cos(@.i) | atan(<anyfloat>) | cbrt(<anyfloat>) | log(abs(<int>) + 1) | power(abs(@.f), 0.3) | degrees(<float>) | (<float> / 3) |
		(<num> * <float>) | @.d::real | (@.f::real * @.i) | atan2(<float>, <int>)`},
	"text": {`@.s | @.s | @.u | 'a'::text | ''::text | 'b c'::text | NULL::text`, `lower(<text>) | upper(<text>) | initcap(<text>) | (<text> || <text>) | (<text> || <int>) | (<bool> || <text>) |
		concat(<text>, <int>, <bool>, <date>) | concat_ws('-', <text>, @.d) | substring(<text> from <int> for 2) | substr(<text>, <int>) | left(<text>, <int>) | right(<text>, <int>) |
		trim(<text>) | trim(leading 'a' from <text>) | rtrim(<text>, 'bc') | lpad(<text>, <int> % 20, 'xy') | rpad(<text>, 5) | replace(<text>, <text>, 'é') | reverse(<text>) |
		repeat(<text>, <int> % 4) | split_part(<text>, ',', 2) | split_part(<text>, <text>, -1) | translate(<text>, 'abé', 'X') | md5(<text>) | <anyint>::text | @.w::text | @.e::text |
		<stamp>::text | <date>::varchar(7)::text | <time>::text | to_char(<stamp>, 'YYYY-MM-DD HH24:MI:SS.MS') | to_char(<date>, 'FMDay, DDth Mon YY IW Q') | to_char(<stamp>, 'Month HH12 am DDD') |
		to_char(@.d, '99,999,999.99') | to_char(@.d, 'FM99999990.09') | to_char(@.i, '000') | regexp_replace(<text>, '[a-c]+', '<\&>', 'g') | regexp_replace(<text>, '(\w)(\w)', '\2\1') |
		substring(<text> from '[A-Z](.)') | quote_literal(<text>) | format('%s=%L', <text>, <int>) | array_to_string(regexp_split_to_array(<text>, ''), '/') | ARRAY[<text>, <text>]::text |
		overlay(<text> placing 'Z' from 2) | to_json(<text>)::text | to_hex(<anyint>)`},
	"bool": {"@.ok | @.ok | true | false | NULL::boolean", `(<bool> AND <bool>) | (<bool> OR <bool>) | (NOT <bool>) | (<bool> IS NOT TRUE) | (<bool> IS UNKNOWN) | (<key> IS NULL) | (<key> IS NOT NULL) |
		(<int> <op> <int>) | (<anyint> <op> <anyint>) | (<anynum> <op> <anyint>) | (<anyfloat> <op> <anyfloat>) | (<num> <op> <float>) | (<text> <op> <text>) | (<date> <op> <stamp>) |
		(<stamp> <op> '2024-01-31 12:00') | (<span> <op> <span>) | (<bool> <op> <bool>) | (<int> = NULL) | (<int> IS DISTINCT FROM <int>) | (<text> IS NOT DISTINCT FROM <text>) |
		(<int> IN (1, 2, <int>)) | (<int> NOT IN (0, 5, NULL)) | (<text> NOT IN ('a', <text>)) | (<num> IN (1, 2.5)) | (<int> BETWEEN <int> AND <num>) | (<date> NOT BETWEEN '2000-01-01' AND <date>) |
		(<text> LIKE 'a%') | (<text> NOT LIKE '_\%%') | (<text> ILIKE '%É%') | (<text> LIKE '%!_%' ESCAPE '!') | (<text> ~ '^[a-z]+$') | (<text> !~* 'B') | (<text> SIMILAR TO '(a|b)%') |
		(<int> <op> ANY (ARRAY[<int>, 2])) | (<int> <op> ALL (ARRAY[<int>, 2])) | ((<int>, <text>) <op> (<int>, <text>)) | starts_with(<text>, <text>)`},
	"date": {"@.dt | @.dt | DATE '2024-02-29' | NULL::date", `(<date> + <int> % 400) | (<date> - 31) | <stamp>::date | make_date(2020 + @.id, 2, 28) | to_date('2024-03-' || (@.id + 1), 'YYYY-MM-DD')`},
	"stamp": {"@.ts | @.ts | TIMESTAMP '2024-01-31 10:20:30.4'", `(<stamp> + <step>) | (<date> - <step>) | date_trunc('<unit>', <stamp>) | <date>::timestamp | (<date> + <time>) |
		date_bin('15 minutes', <stamp>, TIMESTAMP '2001-01-01') | (to_timestamp(@.x) AT TIME ZONE 'UTC') | (@.ts AT TIME ZONE 'Europe/Prague' AT TIME ZONE 'America/New_York')`},
	"instant": {"to_timestamp(@.x) | TIMESTAMPTZ '2024-03-31 01:30+02'", `date_trunc('<unit>', <date>) | (<instant> + <step>) | <stamp>::timestamptz`},
	"time":    {"@.tm | TIME '10:00'", `<stamp>::time | (<time> + <step>)`},
	"step":    {"INTERVAL '1 day' | INTERVAL '1 month' | INTERVAL '-90 minutes' | INTERVAL '1 year 2 mons -3 days 04:05:06.7' | INTERVAL '2' hour | '1.5 weeks'::interval", `(@.i * INTERVAL '36 hours') | (- <step>)`},
	"span":    {"<step> | (@.ts - TIMESTAMP '2024-01-01')", `(<stamp> - <stamp>) | age(<stamp>, <stamp>) | (<span> + <step>) | (<step> / 7) | (<step> * @.f) | (<time> - <time>)`},
	// Equal values of these types have the same text.
	"key":       {"@.i | @.s | @.u | @.ok | @.d | @.dt | @.x | @.b | @.ts", "<int> | <text> | <bool> | <date> | <anyint> | <stamp>"},
	"value":     {"<key> | @.e | @.w | @.tm", "<key> | <key> | <num> | <anynum> | <float> | <anyfloat> | <inexact> | <span> | <time> | <instant>"},
	"op":        {"= | <> | < | <= | > | >= | !="},
	"datefield": {"year | month | day | dow | isodow | doy | week | quarter | isoyear | decade | century | epoch"},
	"field":     {"<datefield> | hour | minute | second | milliseconds | microseconds"},
	"unit":      {"second | minute | hour | day | week | month | quarter | year | decade"},
	"direction": {"ASC | DESC | NULLS FIRST | DESC NULLS LAST"},
	"aggregate": {`count(*) | count(<value>) | sum(<int>) | sum(<anyint>) | sum(<anynum>) | sum(@.f) | avg(<anyint>) | avg(<num>) | avg(@.f) | min(<text>) | max(<text>) | max(<anyfloat>) | min(<anynum>) |
		min(<stamp>) | max(<date>) | sum(<step>) | avg(<step>) | bool_and(<bool>) | bool_or(<bool>) | stddev_samp(<int>) | stddev_pop(@.d) | variance(<anyint>) | var_pop(@.f) | stddev(@.f)`},
	"grouped": {`<aggregate> | <aggregate> | <aggregate> FILTER (WHERE <bool>) | count(DISTINCT <value>) | sum(DISTINCT <int>) | string_agg(<text>, ',' ORDER BY <ids>) | array_agg(<key> ORDER BY <ids>) |
		array_agg(DISTINCT <key>) | percentile_cont(0.3) WITHIN GROUP (ORDER BY <float> DESC) | percentile_disc(0.5) WITHIN GROUP (ORDER BY <key>) | mode() WITHIN GROUP (ORDER BY <key>) |
		round(100.0 * count(@.i) / NULLIF(count(*), 0), 1) | coalesce(sum(@.d), 0) / 3`},
	"windowed": {`<aggregate> OVER (<partition>) | <aggregate> OVER (<partition> ORDER BY <key> <direction>) | <aggregate> OVER (<partition> ORDER BY <key>, <ids> ROWS <frame>) |
		<aggregate> OVER (ORDER BY <key> <direction> GROUPS <frame>) | <aggregate> OVER (<partition> ORDER BY @.i <direction> RANGE <frame>) |
		count(*) OVER (ORDER BY @.ts <direction> RANGE BETWEEN INTERVAL '1 month' PRECEDING AND CURRENT ROW) | <ranking> OVER (<partition> ORDER BY <key> <direction>) |
		<positional> OVER (<partition> ORDER BY <key> <direction>, <ids>) | <positional> OVER (ORDER BY <ids> ROWS <frame>)`},
	"partition":  {"/**/ | PARTITION BY <key> | PARTITION BY @.ok"},
	"ranking":    {"rank() | dense_rank() | percent_rank() | cume_dist()"},
	"positional": {"row_number() | ntile(4) | lag(<value>) | lead(<int>, 2, 0) | lag(<text>, @.i) | first_value(<value>) | last_value(<key>) | nth_value(<key>, 2)"},
	"frame": {`UNBOUNDED PRECEDING | 2 PRECEDING | BETWEEN 1 PRECEDING AND 1 FOLLOWING | BETWEEN CURRENT ROW AND UNBOUNDED FOLLOWING | BETWEEN 3 PRECEDING AND 1 PRECEDING |
		BETWEEN 1 FOLLOWING AND 2 FOLLOWING | BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING | CURRENT ROW`},
	"table": {"events | events | others | keyed | nothing"},
	"join":  {"JOIN | LEFT JOIN | RIGHT JOIN | FULL JOIN"},
	"set":   {"UNION | UNION ALL | INTERSECT | EXCEPT | INTERSECT ALL | EXCEPT ALL"},
	"where": {"/**/ | WHERE <bool> | WHERE <bool> OR <bool> | WHERE <bool> AND @.id <op> 5 | WHERE @.id IN (1, 2, 3, 40) | WHERE <subquery>"},
	"subquery": {`<int> IN (SELECT q.i FROM <table> q) | <int> NOT IN (SELECT q.i FROM <table> q WHERE q.id < 4) | EXISTS (SELECT 1 FROM <table> q WHERE q.i = @.i AND q.id <> @.id) |
		NOT EXISTS (SELECT * FROM <table> q WHERE q.s = @.s) | <num> <op> (SELECT avg(q.d) FROM <table> q WHERE q.ok = @.ok) | <int> <op> ALL (SELECT q.i FROM <table> q WHERE q.id < @.id) |
		(@.i, @.s) NOT IN (SELECT q.i, q.s FROM <table> q) | <text> = ANY (SELECT q.s FROM <table> q WHERE q.i > @.i) | (SELECT count(*) FROM <table> q WHERE q.b < @.b) > 2`},
	// These operations can overflow or fail otherwise.
	"risky": {`@.x + @.x | @.b * 2 | - @.b | abs(@.x) | @.b::int | @.e::int | @.w::bigint | @.w::numeric(10,2) | @.e * @.e | 1 / @.i | @.d / @.i | @.f / @.i | @.x / (-1) | sqrt(@.f) | ln(@.d) |
		@.s::int | @.e::real | @.dt + @.x | @.x::smallint | power(@.f, @.f)`},
}

// generator builds a query from a seed.
type generator struct {
	*rand.Rand
	aliases []string
}

var placeholder = regexp.MustCompile(`<[a-z]+>|@`)

// expand replaces the placeholders of a template with expressions of at most a given depth.
func (g *generator) expand(template string, depth int) string {
	return placeholder.ReplaceAllStringFunc(template, func(name string) string {
		name = strings.Trim(name, "<>")
		switch name {
		case "@":
			return g.aliases[g.IntN(len(g.aliases))]
		case "ids":
			return strings.Join(g.aliases, ".id, ") + ".id"
		}
		rules := grammar[name]
		switch {
		case rules[1] == "":
			return g.expand(pick(g.Rand, rules[0]), depth)
		case depth <= 0 || g.IntN(4) == 0:
			return g.expand(pick(g.Rand, rules[0]), 0)
		case name == "key" || name == "value":
			return g.expand(pick(g.Rand, rules[1]), depth)
		case g.IntN(8) == 0 && !slices.Contains([]string{"step", "span", "inexact", "anyfloat", "num", "anynum", "float"}, name) || g.IntN(16) == 0:
			conditional := pick(g.Rand, "CASE WHEN <bool> THEN # ELSE # END | CASE <int> WHEN 1 THEN # WHEN <int> THEN # END | coalesce(#, #) | NULLIF(#, #) | greatest(#, #) | least(#, #)")
			return g.expand(strings.ReplaceAll(conditional, "#", "<"+name+">"), depth-1)
		}
		return "(" + g.expand(pick(g.Rand, rules[1]), depth-1) + ")"
	})
}

// from returns a FROM clause, and sets the aliases.
func (g *generator) from() string {
	g.aliases = []string{"a"}
	text := g.expand(pick(g.Rand, "events a | events a | <table> a | (SELECT * FROM <table> a <where>) a"), 1)
	for _, alias := range []string{"c", "g"} {
		if g.IntN(3) > 0 {
			break
		}
		left := g.aliases[g.IntN(len(g.aliases))]
		g.aliases = append(g.aliases, alias)
		on := pick(g.Rand, "L.i = R.id | L.id = R.i | L.s = R.s | L.i = R.d | L.b = R.x AND L.ok = R.ok | L.e = R.e | L.dt = R.ts::date")
		on = strings.NewReplacer("L.", left+".", "R.", alias+".").Replace(on) + pick(g.Rand, "/**/ | /**/ | /**/ AND (<bool> OR @.id > 3)")
		text += g.expand(" <join> <table> "+alias+" ON "+on, 1)
	}
	return text
}

// query returns a query, and how closely its results must agree. eager reports that the query needs the
// value of each of its expressions.
func (g *generator) query() (text string, how rigor, eager bool) {
	from := g.from()
	depth := 1 + g.IntN(3)
	switch n := g.IntN(100); {
	case n < 3:
		g.aliases = []string{"a"}
		return g.expand(fmt.Sprintf("SELECT <risky> FROM events a WHERE id = %d", g.IntN(30)), 0), rigor{scales: true}, true
	case n < 35:
		return g.expand("SELECT <ids>, <value>, <value>, <value> AS v FROM "+from+" <where>", depth), rigor{scales: true}, false
	case n < 42:
		return g.expand("SELECT <grouped>, <grouped> FROM "+from+" <where>", depth-1), rigor{}, false
	case n < 60:
		by := pick(g.Rand, "1, 2 | k, 2 | ROLLUP (1, 2) | CUBE (k, 2)")
		return g.expand("SELECT coalesce(@.s, <text>) AS k, <key>, <grouped>, <grouped> FROM "+from+" <where> GROUP BY "+by+pick(g.Rand, "/**/ | /**/ HAVING count(@.i) <op> 1"), depth-1), rigor{}, false
	case n < 78:
		return g.expand("SELECT <ids>, <windowed>, <windowed> FROM "+from+" <where>", depth-1), rigor{}, false
	case n < 86:
		return g.expand("SELECT <key> AS k, <value> FROM "+from+" <where> ORDER BY k <direction>, @.e <direction>, <ids> LIMIT 7 OFFSET 2", depth), rigor{ordered: true, scales: true}, false
	case n < 90:
		return g.expand(pick(g.Rand, "SELECT DISTINCT <key>, <key> FROM "+from+" <where> | SELECT DISTINCT ON (1) <key>, <value> FROM "+from+" ORDER BY 1, <ids>"), depth-1), rigor{}, false
	case n < 95:
		return g.expand("SELECT <anyint>, <text> FROM "+from+" <where> <set> SELECT <int>, <text> FROM "+from, depth-1), rigor{}, false
	}
	return g.expand("WITH t AS (SELECT @.i AS k, <anynum> AS v FROM "+from+" <where>) SELECT k, sum(v), (SELECT count(*) FROM t t2 WHERE t2.k < t.k), rank() OVER (ORDER BY sum(v)) FROM t GROUP BY k", depth-1), rigor{}, false
}
