package regex

import (
	"math"
	"testing"

	"github.com/moldau/moldau/internal/testkit/jvm"
)

// generator generates patterns. It avoids the documented differences: it does not repeat a group that
// can be empty, and texts have no letter outside ASCII in both cases.
type generator struct{ jvm.Random }

func (g generator) class(depth int) string {
	text := g.Word("[ [ [^")
	for range 1 + g.IntN(3) {
		text += g.Word(`a b a-c A-Z 0-9 _ . $ é \- \] \d \w \W \s \S \p{Alpha} \P{L} \x41 \Q^.\E \n`)
	}
	if depth > 0 && g.IntN(3) == 0 {
		text += g.Word(" &&") + g.class(depth-1)
	}
	return text + "]"
}

func (g generator) character() string {
	switch g.IntN(4) {
	case 0:
		return g.class(2)
	case 1:
		return g.Word(`\d \D \w \W \s \S \h \H \. \- \r \n \t \cJ \x61 \x{e9} \u0062 \055 \p{Alnum} \pL \p{IsLatin} \p{Nd} ] }`)
	}
	return g.Word(`a a b b c A 1 _ - é . . \Qa.\E`)
}

func (g generator) quantifier() string {
	if g.IntN(2) == 0 {
		return ""
	}
	return g.Word("* + ? {2} {1,} {0,2}") + g.Word("  ? +")
}

func (g generator) pattern(depth int) (text string) {
	for range 1 + g.IntN(3) {
		switch n := g.IntN(12); {
		case n < 2:
			text += g.Word(`^ $ ^ $ \b \B \A \z \Z \R | | (?i) (?-i) (?m) (?s-m) (?-u)`)
		case n == 2:
			text += g.Word("(?<= (?<!") + g.character() + ")"
		case n == 3 && depth > 0:
			text += g.Word("(?: (?= (?! (?> (?i: (?s: (?md:") + g.pattern(depth-1) + ")"
		case n == 4 && depth > 0:
			text += "(?:" + g.character() + "(?:" + g.pattern(depth-1) + "))" + g.quantifier()
		default:
			text += g.character() + g.quantifier()
		}
	}
	return text
}

func TestMatchesJava(t *testing.T) {
	g := generator{jvm.NewRandom(t)}
	var calls []jvm.Call
	for _, pattern := range []string{
		`(?x) a + [b c] # (comment`, `(?U)\w+`, `(?U)\b\d|\s`, `\uD83D\uDE00`, `\0551`, `\v`, `\\Q`, `[]a]`, `[a-]`, `[\w-.]`,
		`()()()()()()()()()(a)\10`, `()()()()()()()()()(?<n>a)\k<n>`, `(a)\11`, `\Ga`, `\p{Punct}`, `\p{Lu}`,
		`(`, `)`, `[a`, `*`, `a**`, `a{`, `a{2,1}`, `[b-a]`, `\`, `\y`, `(?z)`, `\p{Nope}`, `\k<n>`,
	} {
		calls = append(calls, jvm.Call{"replace", pattern, `aa1 ab éA -1 ] \Q ٣` + "\n", "<$0>"})
	}
	calls = append(calls, jvm.Call{"replace", `\uD83D\uDE00.`, "😀😀😀", "<$0>"})
	for range 2000 {
		pattern, replacement := g.pattern(2), "<$0>"
		if g.IntN(3) == 0 {
			pattern = "(?<n>" + pattern + ")" + g.Pick("", `\1`, `\k<n>`, g.pattern(0))
			replacement = g.Word(`<$1> <${n}> $10 \$1\\ $2 $`)
		}
		pattern = g.Word("   (?i) (?m) (?s) (?d) (?x)") + pattern
		for range 4 {
			calls = append(calls, jvm.Call{"replace", pattern, g.Text("aaabbcAB1_-. é\r\n\n\u2028", 8), replacement},
				jvm.Call{"matches", pattern, g.Text("aabbcA1_-.", 3) + g.Word("a b")})
		}
	}
	jvm.Compare(t, calls, func(c jvm.Call) string {
		compile := Compile
		if c[0] == "matches" {
			compile = CompileWhole
		}
		re, err := compile(c[1])
		switch {
		case err != nil:
			return jvm.Rejected
		case c[0] == "matches":
			return jvm.Result(re.Match(c[2]))
		}
		return jvm.Result(re.ReplaceAll(c[2], c[3], math.MaxInt))
	})
}
