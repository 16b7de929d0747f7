package regex

import (
	"regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"
)

// landmark is a text that every match of a pattern contains. Go's engine searches only for a text at the
// start of the pattern, and otherwise tries every position.
type landmark struct {
	text  string
	reach int // how many bytes of a match can precede the text, or unbounded
}

const unbounded = 1 << 30

// landmarkOf returns the first literal in the top-level sequence of a pattern in RE2 syntax.
func landmarkOf(pattern string) landmark {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil || re.Op != syntax.OpConcat {
		return landmark{}
	}
	reach := 0
	for _, part := range re.Sub {
		if part.Op == syntax.OpLiteral && part.Flags&syntax.FoldCase == 0 && !slices.Contains(part.Rune, utf8.RuneError) { // that rune matches invalid bytes
			return landmark{string(part.Rune), reach}
		}
		reach = addReach(reach, longest(part))
	}
	return landmark{}
}

func addReach(a, b int) int { return min(a, unbounded-b) + b }

// longest returns an upper bound on the bytes that an expression matches.
func longest(re *syntax.Regexp) (n int) {
	switch re.Op {
	case syntax.OpStar, syntax.OpPlus, syntax.OpRepeat:
		return unbounded
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase == 0 {
			return len(string(re.Rune))
		}
		return utf8.UTFMax * len(re.Rune)
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return utf8.UTFMax
	}
	for _, part := range re.Sub {
		n = addReach(n, longest(part))
	}
	return n
}

// start returns the position from which a search finds the same matches as from 0, and reports whether
// there can be any. Unless it is 0, the position precedes all matches, because their assertions
// look at the previous character.
func (l landmark) start(text string) (at int, possible bool) {
	i := strings.Index(text, l.text)
	at = max(0, i-l.reach-1)
	for at > 0 && !utf8.RuneStart(text[at]) {
		at--
	}
	return at, i >= 0
}

// findLinear is Find for the linear engine.
func (re *Regexp) findLinear(text string, limit int) [][]int {
	at, possible := re.landmark.start(text)
	if !possible {
		return nil
	}
	var matches [][]int
	if limit == 1 { // a search for all matches would allocate a list for ten
		m := re.linear.FindStringSubmatchIndex(text[at:])
		if m != nil {
			matches = [][]int{m}
		}
	} else {
		matches = re.linear.FindAllStringSubmatchIndex(text[at:], limit)
	}
	for _, m := range matches {
		for i := range m {
			if m[i] >= 0 {
				m[i] += at
			}
		}
	}
	return matches
}
