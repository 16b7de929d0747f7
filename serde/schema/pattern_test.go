package schema

import "testing"

// A lookahead selects the backtracking engine. It must not change the meaning of the rest of a pattern.
func TestPatternsWithLookahead(t *testing.T) {
	for _, c := range []struct{ pattern, matches, differs string }{
		{`\p{L}+$`, "éa", "p{L}"},
		{`\p{Greek}$`, "α", "a"},
		{`\Aab\z`, "ab", "Aabz"},
		{`\d$`, "1", "٣"},
		{`ab$`, "ab", "ab\n"},
		{`[^]$`, "\n", ""},
		{`[\w-.]\_\p{Lu}$`, "-_É", "-_p{Lu}"},
	} {
		re, err := compilePattern("^(?!z)" + c.pattern)
		if err != nil {
			t.Errorf("%s: %v", c.pattern, err)
		} else if !re.MatchString(c.matches) || re.MatchString(c.differs) {
			t.Errorf("%s must match %q, and not %q", c.pattern, c.matches, c.differs)
		}
	}
}
