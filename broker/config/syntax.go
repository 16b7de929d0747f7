package config

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Editors, chat programs and web pages alter text that is typed or copied. They introduce
// typographic quotes, no-break spaces and zero-width characters. These changes are hard to see, and
// each one produces a different property name or directory.

// quotes contains ASCII and typographic quotation marks.
const quotes = "\"'`\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb\u2039\u203a"

// isInvisible reports whether r is a non-ASCII character that looks like a space or has no glyph.
func isInvisible(r rune) bool {
	return r > unicode.MaxASCII && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r))
}

// blank reports whether a parsed property looks like an empty line or a comment.
func blank(name, text string) bool {
	seen := strings.TrimLeftFunc(name, isInvisible)
	return seen != name && (seen == "" && trim(text) == "" || strings.HasPrefix(seen, "#"))
}

// checkName rejects a name that contains quotes or invisible characters.
func (l *loader) checkName(name string) bool {
	at := strings.IndexFunc(name, func(r rune) bool { return isInvisible(r) || strings.ContainsRune(quotes, r) })
	if at < 0 {
		return true
	}
	r, _ := utf8.DecodeRuneInString(name[at:])
	plain := strings.Map(func(r rune) rune {
		if isInvisible(r) || strings.ContainsRune(quotes, r) {
			return -1
		}
		return r
	}, name)
	if isInvisible(r) {
		l.failAt(name, "the name %q contains an invisible character, %s: retype it as %s", name, runeName(r), plain)
	} else {
		l.failAt(name, "the name %s must not contain quotes: write %s=...", name, plain)
	}
	return false
}

// runeName describes a character for an error message.
func runeName(r rune) string {
	if r == '\u00a0' {
		return "a no-break space"
	}
	return fmt.Sprintf("%U", r)
}

// rejectMistyped rejects a value that contains text which was not meant to be part of it.
func (l *loader) rejectMistyped(e *Entry, text string, inFile bool) bool {
	return l.rejectQuoted(e, text) || l.rejectInvisible(e, text) || l.rejectUnexpanded(e, text) || (inFile && l.rejectComment(e, text))
}

// rejectQuoted rejects a quoted value. Properties files and the environment files of container
// engines treat quotes as part of the value, so a directory would get a different name.
func (l *loader) rejectQuoted(e *Entry, text string) bool {
	s := trim(text)
	first, _ := utf8.DecodeRuneInString(s)
	last, size := utf8.DecodeLastRuneInString(s)
	if e.Sensitive || len(s) <= size || !strings.ContainsRune(quotes, first) || !strings.ContainsRune(quotes, last) {
		return false
	}
	l.fail("the value of %s is %s, including the quotes: remove the quotes", e.Name, s)
	return true
}

// rejectInvisible rejects a value or list element that starts or ends with an invisible character.
func (l *loader) rejectInvisible(e *Entry, text string) bool {
	parts := []string{text}
	if e.Type == List {
		parts = strings.Split(text, ",")
	}
	for _, part := range parts {
		part = trim(part)
		if e.Sensitive || strings.TrimFunc(part, isInvisible) == part {
			continue
		}
		r, _ := utf8.DecodeRuneInString(part)
		if !isInvisible(r) {
			r, _ = utf8.DecodeLastRuneInString(part)
		}
		l.fail("the value of %s is %q, which contains an invisible character, %s: retype the value", e.Name, part, runeName(r))
		return true
	}
	return false
}

// rejectUnexpanded rejects a value that contains an unexpanded shell or template variable. For a
// directory it only warns, because a directory with that literal name may already contain data.
func (l *loader) rejectUnexpanded(e *Entry, text string) bool {
	s := trim(text)
	_, after, refers := strings.Cut(s, "${")
	refers = refers && strings.Contains(after, "}")
	switch dir := strings.HasPrefix(e.Name, "log.dir") || e.Name == "metadata.log.dir"; {
	case e.Sensitive, !refers && !(dir && (strings.HasPrefix(s, "~") || strings.HasPrefix(s, "$"))):
		return false
	case dir:
		l.warn("%sthe value of %s is used literally as %s: variables and ~ are not expanded", l.at(e.Name), e.Name, s)
		return false
	}
	l.fail("the value of %s is %s, but variables are not expanded: write the value itself, or pass it on the command line with --set %s=...", e.Name, s, e.Name)
	return true
}

// otherFormat returns the name of the file's format if the file is not in properties syntax, and ""
// otherwise. A flat YAML file parses the same in both formats.
func otherFormat(all []Property) (form string, at Property) {
	headings := 0
	for i, p := range all {
		switch {
		case i == 0 && (p.Name == "[" || strings.HasPrefix(p.Name, "{")):
			return "JSON", p
		case i == 0 && p.Name == "---", p.Name == "-":
			return "YAML", p
		case trim(p.Value) == "" && table.byBroker[p.Name] == nil && p.Name == strings.ToLower(p.Name) && !strings.Contains(p.Name, "."):
			if headings++; headings == 1 {
				at = p
			}
		}
	}
	if headings > 1 {
		return "YAML", at
	}
	return "", Property{}
}
