package plan_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
)

func TestDifferencesFromTheStandardRules(t *testing.T) {
	const (
		source = "CREATE STREAM s (k STRING KEY, t STRING, n INT, d DECIMAL(4,2), f DOUBLE, b BOOLEAN, a ARRAY<INT>) " +
			"WITH (KAFKA_TOPIC='s', VALUE_FORMAT='JSON', PARTITIONS=1);"
		group = "a row whose grouping value is NULL belongs to no group"
		null  = "a comparison with NULL is false"
	)
	for query, want := range map[string]string{
		"n + 1, n / 2, a[1], CAST(n AS BIGINT) FROM s WHERE n > 1 AND b AND t LIKE 'a%'": "",
		"CASE WHEN n = 1 OR t = 'a' THEN 1 END, UCASE(t) FROM s WHERE n IN (1, 2)":       "",

		"COUNT(*), MAX(n) FROM s GROUP BY k HAVING COUNT(*) > 1": "[" + group + "]",

		"n FROM s WHERE b OR n = 1":          null,
		"n FROM s WHERE n + 1 = 2 OR t = ''": null,
		"n FROM s WHERE NOT (n = 1)":         null,
		"n FROM s WHERE n NOT IN (1)":        null,
		"n = 1 FROM s":                       null,
		"COALESCE(n + 1, 0) FROM s":          null,
		"CASE WHEN b THEN 1 END FROM s":      null,
		"d / 3 FROM s":                       "needs rounding",
		"n FROM s WHERE f > 1":               "NaN",
		"t || t FROM s":                      "ignores NULL",
		"a[n] FROM s":                        "negative index",
		"a[-1] FROM s":                       "negative index",
		"CAST(d AS INT) FROM s":              "CAST rounds",
		"SUBSTRING(t, 0, 1) FROM s":          "SUBSTRING is ksqlDB's function",
		"PARSE_DATE(t, 'yyyy') FROM s":       "does not exist",
		"STDDEV_SAMP(n) FROM s GROUP BY k":   "variance",
		"MAX(t) FROM s GROUP BY k":           "UTF-16",
	} {
		kind := "STREAM"
		if strings.Contains(query, "GROUP BY") {
			kind = "TABLE"
		}
		differences := func(rules string) string {
			settings := map[string]string{"moldau.sql.rules": rules}
			env := plan.Env{Catalog: catalog.New(), World: new(plan.Facts), Settings: settings, Revision: plan.Newest}
			var c *plan.Change
			for _, text := range []string{source, "CREATE " + kind + " out AS SELECT k, " + query + ";"} {
				stmt, err := parser.Parse(text, parser.Options{})
				if err == nil {
					c, err = plan.Statement(env, stmt, text)
				}
				if err != nil {
					t.Fatalf("%s: %v", text, err)
				}
				env.Catalog = c.Catalog
			}
			return fmt.Sprint(c.Query.Differences)
		}
		if got := differences("ksqldb"); !strings.Contains(got, want) || (want == "" && got != "[]") {
			t.Errorf("%s: got %s, want %q", query, got, want)
		}
		if got := differences("standard"); got != "[]" {
			t.Errorf("%s with the standard rules: got %s", query, got)
		}
	}
}
