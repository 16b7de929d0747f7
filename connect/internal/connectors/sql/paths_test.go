package sql

import "testing"

func TestOnlyStatementsOpenFiles(t *testing.T) {
	for query, want := range map[string]bool{
		"SELECT id, 'vacuum' AS attach FROM t": false,
		"vacuum into 'x'":                      true,
		"SELECT 1;\ufeffATTACH 'x' AS y":       true,
		"SELECT 1; /* a\n*/ -- b\nAttach'x'":   true,
	} {
		if opensFiles.MatchString(query) != want {
			t.Errorf("%q: want %v", query, want)
		}
	}
}
