package pgfunc

import (
	"regexp"
	"strings"
	"unicode"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// patternBytesMax is the maximum length of a pattern.
const patternBytesMax = 10_000

// regexp returns a compiled pattern. translate converts the pattern and its options to Go's syntax.
func (c *Call) regexp(pattern, options string, translate func(pattern, options string) string) *regexp.Regexp {
	if key := [3]string{"compiled", pattern, options}; key != c.pattern {
		if len(pattern) > patternBytesMax {
			pg.Failf(pg.CodePattern, "a pattern can have at most %d bytes", patternBytesMax)
		}
		text := translate(pattern, options)
		compiled, err := regexp.Compile("(?s)" + text)
		if err != nil {
			pg.Failf(pg.CodePattern, "invalid or unsupported regular expression: %v", err)
		}
		operators := withoutPreference.ReplaceAllString(text, "x")
		lazy := lazyQuantifier.MatchString(operators)
		if !lazy {
			compiled.Longest()
		}
		c.mixed = lazy && greedyOperator.MatchString(lazyQuantifier.ReplaceAllString(operators, ""))
		c.pattern, c.compiled = key, compiled
	}
	return c.compiled
}

var (
	// withoutPreference matches escapes, bracket expressions, flags and fixed counts.
	withoutPreference = regexp.MustCompile(`(?s)\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*\]|\(\?|\{\d+\}\??`)
	lazyQuantifier    = regexp.MustCompile(`(?:[*+?]|\{\d+,\d*\})\?`)
	greedyOperator    = regexp.MustCompile(`[*+?|]|\{\d+,\d*\}`)
	escapeSequence    = regexp.MustCompile(`(?s)\\.`)
)

// tester returns the pattern a[1] for deciding whether the text a[0] matches.
func tester(c *Call, a []any, flags string) *regexp.Regexp {
	pattern := a[1].(string)
	if strings.Contains(pattern, `\y`) || strings.Contains(pattern, `\Y`) { // Go's words have only ASCII letters
		ascii := !strings.ContainsFunc(a[0].(string), func(r rune) bool { return r > unicode.MaxASCII && unicode.IsLetter(r) })
		require(ascii, `\y and \Y are not supported for a text with letters outside ASCII: use (^|\W) or (\W|$)`)
	}
	return c.regexp(pattern, flags, fromPOSIX)
}

// posix is like tester, for finding the bounds of a match. PostgreSQL makes a whole pattern greedy or lazy,
// and Go only its parts.
func posix(c *Call, a []any, flags string) *regexp.Regexp {
	re := tester(c, a, flags)
	require(!c.mixed, "a pattern with a lazy quantifier cannot also have greedy quantifiers or alternatives")
	return re
}

func fromPOSIX(pattern, flags string) string {
	require(strings.Trim(flags, "gic") == "", "the flags of a regular expression must be g, i or c")
	pattern = escapeSequence.ReplaceAllStringFunc(pattern, func(sequence string) string {
		if other, ok := map[string]string{`\y`: `\b`, `\Y`: `\B`, `\Z`: `\z`, `\b`: `\x08`, `\B`: `\\`}[sequence]; ok {
			return other
		}
		return sequence
	})
	pattern = withUnicodeClasses(pattern)
	if strings.LastIndex(flags, "i") > strings.LastIndex(flags, "c") {
		return "(?i)" + pattern
	}
	return pattern
}

// withUnicodeClasses extends the classes of letters beyond ASCII, to which Go limits them.
func withUnicodeClasses(pattern string) string {
	classes := [...][2]string{{`\w`, `\pL\d_`}, {"[:alpha:]", `\pL`}, {"[:alnum:]", `\pL\d`}, {"[:upper:]", `\p{Lu}`}, {"[:lower:]", `\p{Ll}`}}
	var out strings.Builder
	inBrackets := false
	for rest := pattern; rest != ""; {
		size, text := 1, ""
		if end := strings.Index(rest, ":]"); inBrackets && strings.HasPrefix(rest, "[:") && end > 0 {
			size = end + 2
		} else if rest[0] == '\\' {
			size = min(2, len(rest))
		}
		text, rest = rest[:size], rest[size:]
		inBrackets = text == "[" || inBrackets && text != "]"
		for _, class := range classes {
			if text == class[0] && inBrackets {
				text = class[1]
			}
		}
		if other, ok := map[string]string{`\w`: `[\pL\d_]`, `\W`: `[^\pL\d_]`}[text]; ok && !inBrackets {
			text = other
		}
		out.WriteString(text)
	}
	return out.String()
}

// fromWildcards returns the translation of LIKE or SIMILAR TO, in which the characters of special keep
// their meaning from regular expressions.
func fromWildcards(special string) func(pattern, escape string) string {
	return func(pattern, escape string) string {
		require(length(escape) <= 1, "the escape string must be empty or one character")
		var out strings.Builder
		escaped, inBrackets := false, false
		for _, r := range pattern {
			switch text := string(r); {
			case escaped:
				require(special == "" || regexp.QuoteMeta(text) != text || text == "%" || text == "_" || text == escape, "SIMILAR TO can escape only special characters")
				out.WriteString(regexp.QuoteMeta(text))
				escaped = false
			case text == escape:
				escaped = true
			case inBrackets, strings.Contains(special, text):
				out.WriteString(text)
				inBrackets = r == '[' || inBrackets && r != ']'
			case r == '%':
				out.WriteString(".*")
			case r == '_':
				out.WriteString(".")
			default:
				out.WriteString(regexp.QuoteMeta(text))
			}
		}
		if escaped {
			pg.Failf("22025", "a pattern must not end with the escape character")
		}
		return `\A(?:` + out.String() + `)\z`
	}
}

func definePatterns(l Library) {
	operator := func(name, params string, matches func(c *Call, a []any) bool) {
		l.Define(name+params, func(c *Call, a []any) any { return matches(c, a) })
		l.Define("!"+name+params, func(c *Call, a []any) any { return !matches(c, a) })
	}
	wildcards := func(special string, fold func(string) string) func(c *Call, a []any) bool {
		translate := fromWildcards(special)
		return func(c *Call, a []any) bool {
			return c.regexp(fold(a[1].(string)), optional(a, 2, `\`), translate).MatchString(fold(a[0].(string)))
		}
	}
	same := func(s string) string { return s }
	operator("~~", "(text, text, text?) bool", wildcards("", same))
	operator("~~*", "(text, text, text?) bool", wildcards("", strings.ToLower))
	operator("similar·to", "(text, text, text?) bool", wildcards("|*+?{}()[", same))
	operator("~", "(text, text) bool", func(c *Call, a []any) bool { return tester(c, a, "").MatchString(a[0].(string)) })
	operator("~*", "(text, text) bool", func(c *Call, a []any) bool { return tester(c, a, "i").MatchString(a[0].(string)) })
	l.Define("regexp_like(text, text, text?) bool", func(c *Call, a []any) any { return tester(c, a, optional(a, 2, "")).MatchString(a[0].(string)) })
	l.Define("substring(text, text) text", func(c *Call, a []any) any {
		return element(groups(a[0].(string), posix(c, a, "").FindStringSubmatchIndex(a[0].(string))), 1)
	})
	l.Define("regexp_match(text, text, text?) text[]", func(c *Call, a []any) any {
		if found := posix(c, a, optional(a, 2, "")).FindStringSubmatchIndex(a[0].(string)); found != nil {
			return groups(a[0].(string), found)
		}
		return nil
	})
	l.DefineSet("regexp_matches(text, text, text?) text[]", func(c *Call, a []any, yield func(any) bool) {
		for _, found := range matches(posix(c, a, optional(a, 2, "")), a[0].(string), optional(a, 2, "")) {
			if !yield(groups(a[0].(string), found)) {
				return
			}
		}
	})
	l.Define("regexp_replace(text, text, text, text?) text", func(c *Call, a []any) any {
		flags := optional(a, 3, "")
		return replaceMatches(a[0].(string), matches(posix(c, a, flags), a[0].(string), flags), a[2].(string))
	})
	parts := func(c *Call, a []any) any {
		text, from := a[0].(string), 0
		var all []any
		for _, found := range posix(c, a, optional(a, 2, "")).FindAllStringIndex(text, -1) {
			if found[1] > from && found[0] < len(text) {
				all, from = append(all, text[from:found[0]]), found[1]
			}
		}
		return append(all, text[from:])
	}
	l.Define("regexp_split_to_array(text, text, text?) text[]", parts)
	l.DefineSet("regexp_split_to_table(text, text, text?) text", Elements(parts))
}

// matches returns the first match, or all matches with the flag g.
func matches(re *regexp.Regexp, text, flags string) [][]int {
	if !strings.Contains(flags, "g") {
		return re.FindAllStringSubmatchIndex(text, 1)
	}
	// Unlike PostgreSQL, Go ignores an empty match that follows another match.
	require(!re.MatchString("") || !re.MatchString("\x00") || re.String() == "(?s)", "with the flag g, the pattern must not match an empty text: use + instead of *")
	return re.FindAllStringSubmatchIndex(text, -1)
}

// groups returns the groups of a match, or the whole match if the pattern has none.
func groups(text string, found []int) (all []any) {
	if len(found) > 2 {
		found = found[2:]
	}
	for i := 0; i < len(found); i += 2 {
		if found[i] < 0 {
			all = append(all, nil)
		} else {
			all = append(all, text[found[i]:found[i+1]])
		}
	}
	return all
}

func replaceMatches(text string, all [][]int, replacement string) string {
	var out strings.Builder
	from := 0
	for _, found := range all {
		out.WriteString(text[from:found[0]])
		size := int64(out.Len())
		out.WriteString(escapeSequence.ReplaceAllStringFunc(replacement, func(sequence string) string {
			group := strings.Index("&123456789", sequence[1:])
			switch {
			case group < 0:
				return strings.Replace(sequence, `\\`, `\`, 1)
			case 2*group >= len(found) || found[2*group] < 0:
				return ""
			}
			size += int64(found[2*group+1] - found[2*group])
			checkSize(size)
			return text[found[2*group]:found[2*group+1]]
		}))
		checkSize(int64(out.Len()))
		from = found[1]
	}
	return out.String() + text[from:]
}
