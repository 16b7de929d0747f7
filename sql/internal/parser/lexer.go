package parser

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/moldau/moldau/sql/internal/ast"
)

type tokenKind uint8

const (
	endToken      tokenKind = iota
	wordToken               // a keyword or an unquoted name
	quotedToken             // a name in back quotes or double quotes
	stringToken             // a string literal
	integerToken            // digits
	decimalToken            // digits with a decimal point
	doubleToken             // digits with an exponent
	variableToken           // ${name}
	paramToken              // $1
	symbolToken             // an operator or punctuation
	commentToken            // a comment of either form
	invalidToken            // text that starts no token
)

type token struct {
	kind   tokenKind
	raw    string // the text as written
	offset int
	pos    ast.Pos
	// value is a word in upper case, the contents of quotes, the name of a variable, the
	// description of an invalid token, or otherwise the text as written.
	value string
}

// lexer divides text into tokens. It never fails: malformed text becomes an invalidToken.
type lexer struct {
	text   string
	offset int
	pos    ast.Pos
}

// advance moves over n bytes. LF, CRLF and CR each end a line.
func (l *lexer) advance(n int) {
	for end := l.offset + n; l.offset < end; l.offset++ {
		switch c := l.text[l.offset]; {
		case c == '\n', c == '\r' && !strings.HasPrefix(l.text[l.offset+1:], "\n"):
			l.pos = ast.Pos{Line: l.pos.Line + 1, Column: 1}
		case utf8.RuneStart(c):
			l.pos.Column++
		}
	}
}

func (l *lexer) skipSpace() {
	for l.offset < len(l.text) {
		r, size := utf8.DecodeRuneInString(l.text[l.offset:])
		switch {
		case r == '\uFEFF': // a zero-width space, which concatenated files and stored statements can contain
			l.offset += size
		case unicode.IsSpace(r):
			l.advance(size)
		default:
			return
		}
	}
}

func (l *lexer) next() token {
	l.skipSpace()
	rest := l.text[l.offset:]
	kind, size, value := scan(rest)
	t := token{kind: kind, raw: rest[:size], offset: l.offset, pos: l.pos, value: value}
	l.advance(size)
	return t
}

// scan returns the kind, length and value of the token at the start of s.
func scan(s string) (kind tokenKind, size int, value string) {
	if s == "" {
		return endToken, 0, ""
	}
	switch c := s[0]; {
	case isDigit(c), c == '.' && len(s) > 1 && isDigit(s[1]):
		return scanNumber(s)
	case isWordStart(c):
		size = span(s, 0, isWordPart)
		return wordToken, size, strings.ToUpper(s[:size])
	case c == '\'', c == '"', c == '`':
		return scanQuoted(s)
	case c == '$':
		return scanDollar(s)
	case strings.HasPrefix(s, "--"):
		return commentToken, span(s, 0, func(c byte) bool { return c != '\n' && c != '\r' }), ""
	case strings.HasPrefix(s, "/*"):
		if end := strings.Index(s[2:], "*/"); end >= 0 {
			return commentToken, end + 4, ""
		}
		return invalidToken, len(s), "the comment is not closed; add */"
	}
	if len(s) > 1 {
		switch s[:2] {
		case "<>", "!=", "<=", ">=", "||", ":=", "->", "=>", "::":
			return symbolToken, 2, s[:2]
		}
	}
	if strings.IndexByte("()[],.;=<>+-*/%", s[0]) >= 0 {
		return symbolToken, 1, s[:1]
	}
	r, size := utf8.DecodeRuneInString(s)
	return invalidToken, size, describeCharacter(r, size)
}

func describeCharacter(r rune, size int) string {
	switch {
	case r == utf8.RuneError && size == 1, r == 0:
		return notUTF8
	case strings.ContainsRune("‘’“”´", r):
		return fmt.Sprintf("unexpected typographic quote %c; use ' for a string and ` for a name", r)
	case unicode.IsLetter(r):
		return fmt.Sprintf("unexpected character %q; put a name with this character in back quotes", r)
	case r == '#':
		return "unexpected character '#'; a comment starts with --"
	}
	return fmt.Sprintf("unexpected character %q", r)
}

const notUTF8 = "the text is not UTF-8; save the file as UTF-8"

func scanNumber(s string) (tokenKind, int, string) {
	kind, size := integerToken, span(s, 0, isDigit)
	if size < len(s) && s[size] == '.' {
		kind, size = decimalToken, span(s, size+1, isDigit)
	}
	if size+1 < len(s) && s[size]|0x20 == 'e' {
		digits := size + 1
		if s[digits] == '+' || s[digits] == '-' {
			digits++
		}
		if end := span(s, digits, isDigit); end > digits {
			kind, size = doubleToken, end
		}
	}
	if end := span(s, 0, isWordPart); end > size { // a name may start with a digit
		return wordToken, end, strings.ToUpper(s[:end])
	}
	return kind, size, s[:size]
}

func scanQuoted(s string) (tokenKind, int, string) {
	quote := s[:1]
	kind, what := quotedToken, "quoted name"
	if quote == "'" {
		kind, what = stringToken, "string"
	}
	for size := 1; ; size++ {
		n := strings.Index(s[size:], quote)
		if n < 0 {
			return invalidToken, len(s), "the " + what + " is not closed; add " + quote
		}
		if size += n + 1; strings.HasPrefix(s[size:], quote) {
			continue
		}
		switch {
		case !utf8.ValidString(s[:size]):
			return invalidToken, size, notUTF8
		case size == 2 && kind == quotedToken:
			return invalidToken, size, "a name cannot be empty; write '' for an empty string"
		}
		return kind, size, strings.ReplaceAll(s[1:size-1], quote+quote, quote)
	}
}

func scanDollar(s string) (tokenKind, int, string) {
	if end := span(s, 1, isDigit); end > 1 {
		return paramToken, end, s[1:end]
	}
	if name, ok := variableAt(s); ok {
		return variableToken, len(name) + len("${}"), name
	}
	return invalidToken, 1, "unexpected character '$'; write a variable as ${name}"
}

// variableAt returns the name of the variable if s starts with ${name}.
func variableAt(s string) (name string, ok bool) {
	if !strings.HasPrefix(s, "${") {
		return "", false
	}
	end := span(s, 2, isWordPart)
	return s[2:end], end > 2 && strings.HasPrefix(s[end:], "}")
}

// span returns the index of the first byte at or after start that does not match.
func span(s string, start int, match func(byte) bool) int {
	for start < len(s) && match(s[start]) {
		start++
	}
	return start
}

func isDigit(c byte) bool     { return '0' <= c && c <= '9' }
func isWordStart(c byte) bool { return 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' }
func isWordPart(c byte) bool  { return isWordStart(c) || isDigit(c) || c == '@' }
