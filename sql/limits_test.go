package sql_test

import (
	"fmt"
	"strings"
	"testing"
)

// nest replaces the @ in a pattern with the previous result, n times.
func nest(pattern, innermost string, n int) string {
	for range n {
		innermost = strings.ReplaceAll(pattern, "@", innermost)
	}
	return innermost
}

// A short statement can double the size of a type or a value at each level.
func TestStatementsThatExpand(t *testing.T) {
	s := newCluster(t).start(ksqlDBRules)
	s.run(clicks + "INSERT INTO clicks VALUES ('a', 1); CREATE TYPE t0 AS INT;")
	var doubling, columns strings.Builder
	for i := range 16 {
		fmt.Fprintf(&doubling, "CREATE TYPE t%d AS STRUCT<a t%d, b t%[2]d>;", i+1, i)
	}
	s.rejects(doubling.String(), `"reason":"too large"`)
	for i := range 10_001 {
		fmt.Fprintf(&columns, "c%d INT, ", i)
	}
	s.rejects("CREATE STREAM wide ("+columns.String()+"k INT KEY) WITH (KAFKA_TOPIC='clicks', VALUE_FORMAT='JSON');", `"reason":"too large"`)
	for query, want := range map[string]string{
		"SELECT 1 FROM " + nest("(SELECT STRUCT(a := n, b := n) AS n FROM @)", "clicks", 16) + ";":                                   `"reason":"too large"`,
		"SELECT ARRAY_LENGTH(" + nest("TRANSFORM(@, x => STRUCT(a := x, b := x))", "ARRAY[n]", 16) + ") FROM clicks;":                `"reason":"too large"`,
		"SELECT n IS NULL FROM " + nest("(SELECT ARRAY[n, n, n, n] AS n FROM @)", "clicks", 11) + ";":                                "[true]",
		"SELECT " + nest("TRANSFORM(GENERATE_SERIES(1, 300), x => @)", "n", 2) + " IS NULL FROM clicks;":                             "[false]",
		"SELECT TRANSFORM(GENERATE_SERIES(1, 99), x => a) IS NULL FROM (SELECT ARRAY[GENERATE_SERIES(n, 200000)] AS a FROM clicks);": "[null]",
		"SELECT n FROM " + nest("(SELECT EXPLODE(GENERATE_SERIES(1, 1100)) AS n FROM @)", "clicks", 2) + " WHERE n = 0;":             "nested table functions",
	} {
		if got := s.rows(query); !strings.Contains(got, want) {
			t.Errorf("%.70s: got %.200s, want %s", query, got, want)
		}
	}
}

// Each string is within its own limit of 16 MiB.
func TestResultsOfManyLargeStrings(t *testing.T) {
	s := newCluster(t).start(ksqlDBRules)
	s.run(clicks + "INSERT INTO clicks VALUES ('a', 16000000);")
	const large = "RPAD('', n, 'xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx')"
	five := strings.Repeat(large+", ", 4) + large
	for query, want := range map[string]string{
		"SELECT ARRAY_LENGTH(TRANSFORM(ARRAY[1, 2], x => " + large + ")) FROM clicks;":                               "[2]",
		"SELECT ARRAY_LENGTH(TRANSFORM(ARRAY[1, 2, 3, 4, 5], x => " + large + ")) FROM clicks;":                      "[null]",
		"SELECT LEN(ELT(1, " + five + ")) FROM clicks;":                                                              "[null]",
		"SELECT LEN(a), LEN(b), LEN(c), LEN(d), LEN(e) FROM (SELECT " + columnsOf(large, "abcde") + " FROM clicks);": "[16000000,16000000,16000000,16000000,null]",
	} {
		if got := s.rows(query); got != want {
			t.Errorf("%.70s: got %.200s, want %s", query, got, want)
		}
	}
}

// columnsOf repeats an expression with each letter as its name.
func columnsOf(expression, letters string) string {
	return expression + " AS " + strings.Join(strings.Split(letters, ""), ", "+expression+" AS ")
}
