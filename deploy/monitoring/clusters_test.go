package monitoring

import (
	"regexp"
	"testing"
)

// TestNoRuleMergesClusters checks that a healthy cluster cannot hide the failure of another one.
func TestNoRuleMergesClusters(t *testing.T) {
	const aggregations = `sum|min|max|avg|count|count_values|group|quantile|stddev|stdvar|topk|bottomk`
	const others = `on|ignoring|scalar|vector|absent\w*`
	var (
		perCluster = regexp.MustCompile(`\b((` + aggregations + `) by|on) \(cluster\b`)
		merging    = regexp.MustCompile(`\b(` + aggregations + `|` + others + `) ?(by |without )?\(`)
	)
	for _, a := range alerts() {
		if found := merging.FindString(perCluster.ReplaceAllString(a.expr, "")); found != "" {
			t.Errorf("%s merges clusters at %q: write `by (cluster, ...)` or `on (cluster, ...)`", a.name, found)
		}
	}
}

func TestScope(t *testing.T) {
	const (
		expr = `sum by (g) (up{job="moldau"} + kafka_x) / rate(process_y[5m]) + up{cluster="a"}`
		want = `sum by (g) (up{c="1",job="moldau"} + kafka_x{c="1"}) / rate(process_y{c="1"}[5m]) + up{cluster="a"}`
	)
	if got := Scope(expr, `c="1"`); got != want {
		t.Errorf("got %s", got)
	}
}
