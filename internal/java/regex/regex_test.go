package regex

import (
	"strings"
	"testing"
)

// By default, the backtracking engine fails when its stack has 100,000 entries.
func TestBacktrackingOverLongText(t *testing.T) {
	re, err := Compile(`^(?!z)(a|bc)*$`)
	if err != nil {
		t.Fatal(err)
	}
	matches, err := re.Match(strings.Repeat("abc", 20_000))
	if !matches || err != nil {
		t.Errorf("got %v, %v", matches, err)
	}
}
