package regex

import (
	"strings"
	"unicode/utf8"
)

// lineEnds holds the characters other than \n that end a line in Java.
const lineEnds = "\r\u0085\u2028\u2029"

// anchors records the anchors of a pattern that the linear engine only approximates.
type anchors struct{ textEnd, lineStart, lineEnd bool }

// agreeOn reports whether the approximation is exact for a text.
func (a anchors) agreeOn(text string) bool {
	if a == (anchors{}) {
		return true
	}
	last, _ := utf8.DecodeLastRuneInString(text)
	switch {
	case a.textEnd && strings.ContainsRune("\n"+lineEnds, last), a.lineStart && (text == "" || last == '\n'):
		return false
	case a.lineStart || a.lineEnd:
		return !strings.ContainsAny(text, lineEnds)
	}
	return true
}

func (t *translator) has(flag rune) bool { return strings.ContainsRune(t.flags, flag) }

// readFlags applies flags such as is-m, and returns the flag that the engines implement. Both engines
// always fold case by Unicode's rules.
func (t *translator) readFlags() string {
	const letters = "idmsuxU"
	on, off := t.span(letters), ""
	if t.skip("-") {
		off = t.span(letters)
	}
	on += t.flags
	t.flags = ""
	for _, flag := range letters {
		if strings.ContainsRune(on, flag) && !strings.ContainsRune(off, flag) {
			t.flags += string(flag)
		}
	}
	if t.has('i') {
		return "i"
	}
	return "-i"
}

// skipComments skips white space and comments if the flag x is set.
func (t *translator) skipComments() {
	for t.has('x') {
		t.span(" \t\n\v\f\r")
		if !t.skip("#") {
			return
		}
		t.until("\n")
	}
}

func (t *translator) dot() string {
	switch {
	case t.has('s'):
		return "(?s:.)"
	case t.has('d'):
		return "."
	}
	return `[^\n` + lineEnds + "]"
}

// outsideCRLF matches everywhere except between \r and \n.
const outsideCRLF = `(?!(?<=\r)\n)`

func (t *translator) caret() string {
	if !t.has('m') {
		return `\A`
	}
	t.anchors.lineStart = true
	switch {
	case t.linear:
		return "(?m:^)"
	case t.has('d'):
		return `(?m:^(?!\z))`
	}
	return `(?:(?<![^\n` + lineEnds + `])(?!\z)` + outsideCRLF + ")"
}

func (t *translator) dollar(multiline bool) string {
	native, next := "$", `(?:\r\n|[\n`+lineEnds+`])?\z`
	if multiline {
		native, next = "(?m:$)", `[\n`+lineEnds+`]|\z`
		t.anchors.lineEnd = true
	} else {
		t.anchors.textEnd = true
	}
	if t.linear || t.has('d') {
		return native
	}
	return "(?:(?=" + next + ")" + outsideCRLF + ")"
}

// wordCharacters returns the members of \w.
func (t *translator) wordCharacters() string {
	if t.has('U') {
		return `\p{L}\p{M}\p{Nd}\p{Nl}\p{Pc}` + "\u200c\u200d"
	}
	return "0-9A-Za-z_"
}

// boundary converts \b or \B. The engines disagree on which characters belong to a word.
func (t *translator) boundary(letter rune) string {
	if t.linear && !t.has('U') {
		return `\` + string(letter)
	}
	text := "(?:(?<=w)(?!w)|(?<!w)(?=w))"
	if letter == 'B' {
		text = "(?!" + text + ")"
	}
	return strings.ReplaceAll(text, "w", bracket(t.wordCharacters(), false))
}
