package health

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// namesMax limits the names in one command.
const namesMax = 50

// command returns a command line. words must already be quoted.
func (f *Facts) command(words string, names ...string) string {
	names = names[:min(len(names), namesMax)]
	args := slices.Concat(names, f.Flags)
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		args = slices.Concat(f.Flags, []string{"--"}, names)
	}
	line := "moldau " + words
	for _, arg := range args {
		line += " " + quote(arg)
	}
	return line
}

// quote returns a shell word. It escapes characters that a terminal would interpret or hide.
func quote(s string) string {
	plain := func(r rune) bool {
		return r < utf8.RuneSelf && (unicode.IsLetter(r) || unicode.IsDigit(r)) || strings.ContainsRune("/._-+:,@%", r)
	}
	switch {
	case s != "" && strings.TrimFunc(s, plain) == "":
		return s
	case utf8.ValidString(s) && strings.TrimFunc(s, unicode.IsPrint) == "":
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	}
	var escaped []byte
	for _, b := range []byte(s) {
		if plain(rune(b)) {
			escaped = append(escaped, b)
		} else {
			escaped = fmt.Appendf(escaped, `\%03o`, b)
		}
	}
	return "$'" + string(escaped) + "'"
}

func id(node int32) string { return strconv.Itoa(int(node)) }

// only returns the name in a list of one name, and otherwise "".
func only(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return ""
}

// Duration formats a duration in its most readable unit.
func Duration(ms int64) string {
	switch s := ms / 1000; {
	case s < 120:
		return Plural(int(s), "second")
	case s < 120*60:
		return Plural(int(s/60), "minute")
	case s < 48*3600:
		return Plural(int(s/3600), "hour")
	default:
		return Plural(int(min(s/86400, 99999)), "day")
	}
}

// Plural returns a number with its noun.
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprint(n, " ", noun, "s")
}

// Abbreviate lists up to two names, followed by the number of remaining names.
func Abbreviate(names []string) string {
	if len(names) <= 2 {
		return strings.Join(names, " and ")
	}
	return fmt.Sprintf("%s, %s and %d more", names[0], names[1], len(names)-2)
}
