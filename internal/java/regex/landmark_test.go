package regex

import (
	"math/rand/v2"
	"reflect"
	"testing"
)

// TestLandmarks compares searches that skip to a landmark with searches of the whole text.
func TestLandmarks(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 0))
	join := func(n int, parts ...string) (s string) {
		for range n {
			s += parts[rng.IntN(len(parts))]
		}
		return s
	}
	skipped := 0
	for range 1000 {
		pattern := join(1+rng.IntN(4), "ab", "é", "(&|^)", "(é😀|b)", "((?i)kk)", `\b`, `\B`, "[^a]", "(a|bb)?", ".", "x*", "(?i:k)", "(b{2})", "^", "😀")
		re, err := Compile(pattern)
		if err != nil || re.linear == nil {
			continue
		}
		for range 20 {
			text := join(rng.IntN(16), "ab", "a", "b", "&", "é", "😀", "😀", "x", " ", "\u212a", "\x80")
			for _, limit := range []int{1, -1} {
				got, want := re.findLinear(text, limit), re.linear.FindAllStringSubmatchIndex(text, limit)
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("%q in %q with limit %d: got %v, want %v", pattern, text, limit, got, want)
				}
			}
			if at, _ := re.landmark.start(text); at > 0 {
				skipped++
			}
		}
	}
	if skipped < 500 {
		t.Errorf("only %d searches skipped a part of the text", skipped)
	}
}
