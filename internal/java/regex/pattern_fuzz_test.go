package regex

import (
	"slices"
	"testing"
)

// FuzzPattern checks that any pattern is rejected or yields matches within the text.
func FuzzPattern(f *testing.F) {
	f.Add(`(?i)(?<n>[a-z&&[^b]]+?)\Q.\E\p{Alpha}{1,2}(?!x)\k<n>`)
	f.Add(`^\x{1F600}|\u00e9*+\h\R[\d\-]\0101$`)
	f.Add(`(?<=a)(\b|.)`)
	f.Fuzz(func(t *testing.T, pattern string) {
		const text = "a.ba é😀\n1"
		re, err := Compile(pattern)
		if err != nil {
			return
		}
		matches, _ := re.Find(text, 20)
		for _, m := range matches {
			if len(m) != 2*(re.Groups()+1) || m[0] < 0 || m[0] > m[1] || slices.Max(m) > len(text) {
				t.Errorf("the match %v is invalid for %d groups", m, re.Groups())
			}
		}
	})
}
