package outline

import (
	"regexp/syntax"
	"strings"
)

// matching returns a short text that matches a regular expression. If Go cannot parse the expression, as
// with a lookahead, the text is a placeholder.
func (g *sampler) matching(pattern string) string {
	re, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return sampleText
	}
	var b strings.Builder
	g.writeMatch(&b, re)
	return b.String()
}

func (g *sampler) writeMatch(b *strings.Builder, re *syntax.Regexp) {
	if !g.spend(len(re.Rune)) {
		return
	}
	switch re.Op {
	case syntax.OpLiteral:
		b.WriteString(string(re.Rune))
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		b.WriteByte('a')
	case syntax.OpCharClass:
		b.WriteRune(readableRune(re.Rune))
	case syntax.OpCapture, syntax.OpPlus, syntax.OpAlternate:
		g.writeMatch(b, re.Sub[0])
	case syntax.OpRepeat:
		for range re.Min {
			g.writeMatch(b, re.Sub[0])
		}
	case syntax.OpConcat:
		for _, sub := range re.Sub {
			g.writeMatch(b, sub)
		}
	}
}

// readableRune returns a character of a class, which consists of pairs of inclusive limits.
func readableRune(class []rune) rune {
	for _, c := range "aA0" {
		for i := 0; i < len(class); i += 2 {
			if class[i] <= c && c <= class[i+1] {
				return c
			}
		}
	}
	if len(class) == 0 {
		return 'a' // nothing matches
	}
	return class[0]
}
