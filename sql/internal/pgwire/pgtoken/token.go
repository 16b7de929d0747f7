// Package pgtoken divides text in PostgreSQL's dialect into tokens and statements.
package pgtoken

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Kind is the kind of a token.
type Kind uint8

// The kinds of tokens.
const (
	End        Kind = iota
	Word            // a keyword or an unquoted name
	Name            // a name in double quotes
	Backquoted      // a name in back quotes
	String
	Number
	Param
	Symbol // an operator or punctuation, or the rest of the text after a quote that is not closed
)

// Token is a token with its byte offsets. Text is a word in lower case, the contents of quotes, the
// number of a parameter, or otherwise the text as written.
type Token struct {
	Kind       Kind
	Text       string
	Start, End int
}

// Is reports whether the token is one of the given words or symbols.
func (t Token) Is(texts ...string) bool {
	for _, text := range texts {
		if t.Text == text && (t.Kind == Word || t.Kind == Symbol) {
			return true
		}
	}
	return false
}

// IsName reports whether the token can name a table or a column.
func (t Token) IsName() bool { return t.Kind == Word || t.Kind == Name || t.Kind == Backquoted }

// List is a sequence of tokens.
type List []Token

// At returns a token, or a token of the kind End if the index is out of range.
func (l List) At(i int) Token {
	if i < 0 || i >= len(l) {
		return Token{}
	}
	return l[i]
}

// Scan returns the tokens of a text, without its comments. It never fails.
func Scan(text string) (tokens List) {
	each(text, func(t Token) { tokens = append(tokens, t) })
	return tokens
}

// Count returns the number of tokens of a text, without keeping them.
func Count(text string) (count int) {
	each(text, func(Token) { count++ })
	return count
}

func each(text string, visit func(Token)) {
	for at := 0; at < len(text); {
		if n := blank(text[at:]); n > 0 {
			at += n
			continue
		}
		kind, size, value := scan(text[at:])
		visit(Token{kind, value, at, at + size})
		at += size
	}
}

// Split returns the statements of a text, without their semicolons.
func Split(text string) (statements []List) {
	tokens, first := Scan(text), 0
	for i := range len(tokens) + 1 {
		if i < len(tokens) && !tokens[i].Is(";") {
			continue
		}
		if i > first {
			statements = append(statements, tokens[first:i])
		}
		first = i + 1
	}
	return statements
}

// Quote returns a string literal.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// blank returns the length of the white space or the comment at the start of s.
func blank(s string) int {
	switch {
	case strings.IndexByte(" \t\r\n\f", s[0]) >= 0:
		return 1
	case strings.HasPrefix(s, "\uFEFF"):
		return len("\uFEFF")
	case strings.HasPrefix(s, "--"):
		return span(s, 0, func(c byte) bool { return c != '\n' && c != '\r' })
	case strings.HasPrefix(s, "/*"):
		if end := strings.Index(s[2:], "*/"); end >= 0 {
			return end + 4
		}
	}
	return 0
}

func scan(s string) (kind Kind, size int, value string) {
	switch c := s[0]; {
	case c|0x20 == 'e' && strings.HasPrefix(s[1:], "'"):
		return scanEscaped(s)
	case isDigit(c), c == '.' && len(s) > 1 && isDigit(s[1]):
		size = span(s, 0, func(c byte) bool { return isWordPart(c) || c == '.' })
		if s[size-1]|0x20 == 'e' && size+1 < len(s) && (s[size] == '-' || s[size] == '+') {
			size = span(s, size+1, isDigit)
		}
		return Number, size, s[:size]
	case isWordPart(c):
		size = span(s, 0, isWordPart)
		return Word, size, strings.ToLower(s[:size])
	case c == '\'':
		return scanQuoted(s, String)
	case c == '"':
		return scanQuoted(s, Name)
	case c == '`':
		return scanQuoted(s, Backquoted)
	case c == '$' && len(s) > 1 && isDigit(s[1]):
		size = span(s, 1, isDigit)
		return Param, size, s[1:size]
	case strings.HasPrefix(s, "/*"):
		return Symbol, len(s), s
	}
	for _, symbol := range [...]string{"!~~", "!~*", "->>", "<<", ">>", "&&", "::", "<>", "!=", "<=", ">=", "||", "!~", "~*", "~~", "->", ":=", "=>"} {
		if strings.HasPrefix(s, symbol) {
			return Symbol, len(symbol), symbol
		}
	}
	return Symbol, 1, s[:1]
}

func scanQuoted(s string, kind Kind) (Kind, int, string) {
	quote := s[:1]
	for size := 1; ; size++ {
		n := strings.Index(s[size:], quote)
		if n < 0 {
			return Symbol, len(s), s
		}
		if size += n + 1; !strings.HasPrefix(s[size:], quote) {
			return kind, size, strings.ReplaceAll(s[1:size-1], quote+quote, quote)
		}
	}
}

// scanEscaped scans a string of the form E'…', in which a backslash starts an escape sequence.
func scanEscaped(s string) (Kind, int, string) {
	var value []byte
	for rest := s[2:]; rest != ""; {
		switch {
		case strings.HasPrefix(rest, "''"):
			value, rest = append(value, '\''), rest[2:]
		case rest[0] == '\'':
			return String, len(s) - len(rest) + 1, string(value)
		case rest[0] != '\\' || len(rest) == 1:
			value, rest = append(value, rest[0]), rest[1:]
		default:
			switch r, multibyte, tail, err := strconv.UnquoteChar(rest, '\''); {
			case err != nil:
				value, rest = append(value, rest[1]), rest[2:]
			case multibyte:
				value, rest = utf8.AppendRune(value, r), tail
			default:
				value, rest = append(value, byte(r)), tail
			}
		}
	}
	return Symbol, len(s), s
}

// span returns the index of the first byte at or after start that does not match.
func span(s string, start int, match func(byte) bool) int {
	for start < len(s) && match(s[start]) {
		start++
	}
	return start
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isWordPart(c byte) bool {
	return 'a' <= c|0x20 && c|0x20 <= 'z' || c == '_' || c == '@' || isDigit(c) || c >= utf8.RuneSelf
}
