package pgfunc

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// textBytesMax is the maximum size of a text or an array that a function builds.
const textBytesMax = 16 << 20

func checkSize(bytes int64) {
	if bytes > textBytesMax {
		pg.Failf(pg.CodeLimit, "the result of a function exceeds the limit of %d MiB", textBytesMax>>20)
	}
}

func length(s string) int64 {
	return int64(utf8.RuneCountInString(s))
}

// cut divides a text after a number of characters.
func cut(s string, n int64) (before, after string) {
	for i := range s {
		if n <= 0 {
			return s[:i], s[i:]
		}
		n--
	}
	return s, ""
}

func checkCount(count int64) {
	if count < 0 {
		pg.Failf("22011", "negative substring length not allowed")
	}
}

func substring(s string, from, count int64) string {
	checkCount(count)
	s, _ = cut(s, from-1+count)
	_, s = cut(s, from-1)
	return s
}

// joined returns the text forms of the values that are not NULL, with a separator between them.
func joined(env *pg.Env, values []any, typeOf func(int) pg.Type, separator string) string {
	var out strings.Builder
	between := ""
	for i, v := range values {
		if v != nil {
			out.WriteString(between + env.Format(v, typeOf(i)))
			between = separator
			checkSize(int64(out.Len()))
		}
	}
	return out.String()
}

func concatenate(a, b string) string {
	checkSize(int64(len(a) + len(b)))
	return a + b
}

func defineText(l Library) {
	const unlimited = int64(1) << 40
	l.Define("||($, $) $; text bytea", of2(concatenate))
	for _, t := range []string{"bool", "int2", "int4", "int8", "numeric", "float4", "float8", "date", "time", "timestamp", "timestamptz", "interval", "json", "regclass"} {
		l.Define("||(text, $) text; "+t, func(c *Call, a []any) any {
			return concatenate(a[0].(string), c.Env.Cast(c.Args[1], pg.Text)(a[1]).(string))
		})
		l.Define("||($, text) text; "+t, func(c *Call, a []any) any {
			return concatenate(c.Env.Cast(c.Args[0], pg.Text)(a[0]).(string), a[1].(string))
		})
	}
	l.Define("? concat(any...) text", func(c *Call, a []any) any { return joined(c.Env, a, func(i int) pg.Type { return c.Args[i] }, "") })
	l.Define("? concat_ws(text, any...) text", func(c *Call, a []any) any {
		if a[0] == nil {
			return nil
		}
		return joined(c.Env, a[1:], func(i int) pg.Type { return c.Args[i+1] }, a[0].(string))
	})
	l.Define("lower(text) text", of1(strings.ToLower))
	l.Define("upper(text) text", of1(strings.ToUpper))
	l.Define("initcap(text) text", of1(initcap))
	l.Define("length char_length character_length(text) int4", of1(length))
	l.Define("length(bytea) int4", of1(func(s string) int64 { return int64(len(s)) }))
	l.Define("octet_length($) int4; text bytea", of1(func(s string) int64 { return int64(len(s)) }))
	l.Define("bit_length($) int4; text bytea", of1(func(s string) int64 { return 8 * int64(len(s)) }))
	l.Define("btrim(text, text?) text", func(_ *Call, a []any) any { return strings.Trim(a[0].(string), optional(a, 1, " ")) })
	l.Define("ltrim(text, text?) text", func(_ *Call, a []any) any { return strings.TrimLeft(a[0].(string), optional(a, 1, " ")) })
	l.Define("rtrim(text, text?) text", func(_ *Call, a []any) any { return strings.TrimRight(a[0].(string), optional(a, 1, " ")) })
	l.Define("substring substr(text, int4, int4?) text", func(_ *Call, a []any) any { return substring(a[0].(string), a[1].(int64), optional(a, 2, unlimited)) })
	l.Define("substring substr(bytea, int4, int4?) bytea", func(_ *Call, a []any) any {
		s, from, count := a[0].(string), a[1].(int64), optional(a, 2, unlimited)
		checkCount(count)
		at := func(position int64) int64 { return min(max(position-1, 0), int64(len(s))) }
		return s[at(from):at(from+count)]
	})
	l.Define("overlay(text, text, int4, int4?) text", func(_ *Call, a []any) any {
		s, with, from := a[0].(string), a[1].(string), a[2].(int64)
		return concatenate(substring(s, 1, from-1)+with, substring(s, from+optional(a, 3, length(with)), unlimited))
	})
	l.Define("left(text, int4) text", of2(func(s string, n int64) string {
		if n < 0 {
			n += length(s)
		}
		before, _ := cut(s, n)
		return before
	}))
	l.Define("right(text, int4) text", of2(func(s string, n int64) string {
		if n >= 0 {
			n -= length(s)
		}
		_, after := cut(s, -n)
		return after
	}))
	l.Define("lpad(text, int4, text?) text", func(_ *Call, a []any) any {
		kept, fill := padding(a)
		return fill + kept
	})
	l.Define("rpad(text, int4, text?) text", func(_ *Call, a []any) any {
		kept, fill := padding(a)
		return kept + fill
	})
	l.Define("strpos position(text, text) int4", of2(func(s, part string) int64 {
		before, _, found := strings.Cut(s, part)
		if !found {
			return 0
		}
		return length(before) + 1
	}))
	l.Define("starts_with(text, text) bool", of2(strings.HasPrefix))
	l.Define("replace(text, text, text) text", of3(func(s, old, with string) string {
		if old == "" {
			return s
		}
		checkSize(int64(len(s)) + int64(strings.Count(s, old))*int64(len(with)))
		return strings.ReplaceAll(s, old, with)
	}))
	l.Define("translate(text, text, text) text", of3(translate))
	l.Define("repeat(text, int4) text", of2(repeat))
	l.Define("reverse(text) text", of1(func(s string) string {
		runes := []rune(s)
		slices.Reverse(runes)
		return string(runes)
	}))
	l.Define("split_part(text, text, int4) text", of3(func(s, separator string, n int64) string {
		require(n != 0, "field position must not be zero")
		parts := split(s, separator)
		if n < 0 {
			n += int64(len(parts)) + 1
		}
		part, _ := element(parts, n).(string)
		return part
	}))
	l.Define("ascii(text) int4", of1(func(s string) int64 {
		r, _ := utf8.DecodeRuneInString(s + "\x00")
		return int64(r)
	}))
	l.Define("chr(int4) text", of1(func(n int64) string {
		require(n > 0 && utf8.ValidRune(rune(n)), "the number is not that of a character")
		return string(rune(n))
	}))
}

func split(s, separator string) []any {
	if separator == "" {
		return []any{s}
	}
	return arrayOf(strings.Split(s, separator))
}

func repeat(s string, n int64) string {
	checkSize(int64(len(s)) * n)
	return strings.Repeat(s, int(max(n, 0)))
}

// padding returns the part of the text that fits, and the characters that fill the rest.
func padding(a []any) (kept, fill string) {
	width, pattern := a[1].(int64), optional(a, 2, " ")
	kept, _ = cut(a[0].(string), width)
	if pattern != "" {
		missing := width - length(kept)
		fill, _ = cut(repeat(pattern, missing/length(pattern)+1), missing)
	}
	return kept, fill
}

func initcap(s string) string {
	inWord := false
	return strings.Map(func(r rune) rune {
		change := unicode.ToUpper
		if inWord {
			change = unicode.ToLower
		}
		inWord = unicode.IsLetter(r) || unicode.IsDigit(r)
		return change(r)
	}, s)
}

func translate(s, from, to string) string {
	replacements, targets := map[rune]rune{}, []rune(to)
	for i, r := range slices.Backward([]rune(from)) {
		replacements[r] = -1
		if i < len(targets) {
			replacements[r] = targets[i]
		}
	}
	return strings.Map(func(r rune) rune {
		if other, ok := replacements[r]; ok {
			return other
		}
		return r
	}, s)
}
