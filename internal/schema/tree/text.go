package tree

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// string parses a string. It copies the string only if it has escapes.
func (p *parser) string() (string, error) {
	p.at++
	start := p.at
	for p.at < len(p.text) {
		switch c := p.text[p.at]; {
		case c == '"':
			p.at++
			return p.text[start : p.at-1], nil
		case c == '\\':
			return p.escaped(start)
		case c < ' ':
			return "", p.fail(p.at, "a control character (code %d) in a string, which has to be escaped,", c)
		}
		p.at++
	}
	return "", p.unexpected("the end of a string")
}

func (p *parser) escaped(start int) (string, error) {
	var b strings.Builder
	b.WriteString(p.text[start:p.at])
	for p.at < len(p.text) {
		c := p.text[p.at]
		switch {
		case c == '"':
			p.at++
			return b.String(), nil
		case c < ' ':
			return "", p.fail(p.at, "a control character (code %d) in a string, which has to be escaped,", c)
		case c != '\\':
			b.WriteByte(c)
			p.at++
		default:
			r, err := p.escape()
			if err != nil {
				return "", err
			}
			b.WriteRune(r)
		}
	}
	return "", p.unexpected("the end of a string")
}

func (p *parser) escape() (rune, error) {
	at := p.at
	p.at += 2
	if p.at > len(p.text) {
		p.at = len(p.text)
		return 0, p.unexpected("an escaped character")
	}
	switch c := p.text[p.at-1]; c {
	case '"', '\\', '/':
		return rune(c), nil
	case 'b':
		return '\b', nil
	case 'f':
		return '\f', nil
	case 'n':
		return '\n', nil
	case 'r':
		return '\r', nil
	case 't':
		return '\t', nil
	case 'u':
		return p.hex(at)
	}
	return 0, p.fail(at, "unknown escape in a string")
}

func (p *parser) hex(at int) (rune, error) {
	r, ok := p.unit()
	if !ok {
		return 0, p.fail(at, "\\u without four hexadecimal digits")
	}
	if !utf16.IsSurrogate(r) {
		return r, nil
	}
	if strings.HasPrefix(p.text[p.at:], `\u`) {
		p.at += 2
		if low, ok := p.unit(); ok {
			if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
				return pair, nil
			}
		}
	}
	return 0, p.fail(at, "half a surrogate pair")
}

func (p *parser) unit() (rune, bool) {
	if len(p.text)-p.at < 4 {
		return 0, false
	}
	n, err := strconv.ParseUint(p.text[p.at:p.at+4], 16, 16)
	p.at += 4
	return rune(n), err == nil
}

// AppendQuote appends a JSON string as Jackson does, with only the required escapes.
func AppendQuote(to []byte, text string) []byte {
	to = append(to, '"')
	start := 0
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		to = append(to, text[start:i]...)
		start = i + 1
		switch c {
		case '"', '\\':
			to = append(to, '\\', c)
		case '\b':
			to = append(to, '\\', 'b')
		case '\f':
			to = append(to, '\\', 'f')
		case '\n':
			to = append(to, '\\', 'n')
		case '\r':
			to = append(to, '\\', 'r')
		case '\t':
			to = append(to, '\\', 't')
		default:
			const digits = "0123456789ABCDEF"
			to = append(to, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		}
	}
	return append(append(to, text[start:]...), '"')
}

// Append appends the value as JSON without whitespace. The function number formats the numbers.
func (v *Value) Append(to []byte, number func(string) string) []byte {
	switch v.Kind {
	case String:
		return AppendQuote(to, v.Text)
	case Number:
		return append(to, number(v.Text)...)
	case Array:
		to = append(to, '[')
		for i := range v.Members {
			if i > 0 {
				to = append(to, ',')
			}
			to = v.Members[i].Value.Append(to, number)
		}
		return append(to, ']')
	case Object:
		to = append(to, '{')
		for i := range v.Members {
			if i > 0 {
				to = append(to, ',')
			}
			to = append(AppendQuote(to, v.Members[i].Name), ':')
			to = v.Members[i].Value.Append(to, number)
		}
		return append(to, '}')
	}
	return append(to, v.Text...)
}

// String returns the value as JSON, with its numbers as they were written.
func (v *Value) String() string {
	return string(v.Append(nil, func(number string) string { return number }))
}
