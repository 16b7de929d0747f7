package records

import (
	"strings"
	"testing"
	"time"
)

// outcomeOf returns true, false or unknown.
func outcomeOf(t *testing.T, text string, r *Record) string {
	t.Helper()
	f, err := ParseFilter(text, time.UTC)
	if err != nil {
		return err.Error()
	}
	matches, doubt := f.Match(r)
	if doubt != "" {
		return "unknown"
	}
	return map[bool]string{true: "true", false: "false"}[matches]
}

func TestFilterWithoutRegistry(t *testing.T) {
	down := func(string, bool, []byte) *Decoded { return &Decoded{Error: "down", Unavailable: true} }
	for text, want := range map[string]string{
		`value.n = 1`: "unknown", `value.n != 1`: "unknown", `not value.n exists`: "unknown", `value = x`: "unknown",
		`coffee`: "unknown", `tea`: "true", `key = k`: "true", `key = x`: "false",
		`value.n = 1 or key = k`: "true", `value.n = 1 or key = x`: "unknown", `key = x or value.n = 1`: "unknown",
		`value.n = 1 and key = x`: "false", `value.n = 1 and key = k`: "unknown", `key = k and value.n = 1`: "unknown",
		`not (value.n = 1 and key = x)`: "true", `try(value.n = 1)`: "false", `not try(value.n = 1)`: "true",
		`try("coffee")`: "false", `try("tea")`: "true", `try again`: "unknown",
	} {
		r := &Record{Key: []byte("k"), Value: []byte("\x00\x00\x00\x00\x07\x06tea"), decoder: down}
		got := outcomeOf(t, text, r)
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestFilterNumbersAndNames(t *testing.T) {
	const value = `{"Total":90,"price":"$1,200","day":"2026-12-24","Order total":5,"a.b":{"c]":1},"it's":2}`
	const rejected = "is not a plain number"
	for text, want := range map[string]string{
		`value.Total > 1,000`: rejected, `value.Total > $100`: rejected, `value.Total <= 100€`: rejected,
		`value.Total < -1'000.50`: rejected, `value.Total > 5%`: rejected, `offset > 1,000`: rejected,
		`value.Total > "1,000"`: "unknown", `value.Total > 10k`: "unknown", `value.Total != 1,000`: "unknown",
		`size > 1KB`: "unknown", `value.price > 100`: "unknown", `value.price = $1,200`: "true",
		`value.Total = none`: "false", `value.Total > "80"`: "true", `value.day > 2026-01-01`: "true",
		`value."Order total" = 5`: "true", `value["Order total"]>4`: "true", `value['a.b']."c]" = 1`: "true",
		`value."a.b" exists`: "true", `value.it's = 2`: "true", `value.Order total = 5`: `value."Order total"`,
	} {
		got := outcomeOf(t, text, &Record{Value: []byte(value)})
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
