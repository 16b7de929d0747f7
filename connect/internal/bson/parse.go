package bson

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// Parse reads a value in any mode of Extended JSON. Like the Java driver, it also accepts names
// without quotes, single quotes, /patterns/, and constructors such as ObjectId("…").
func Parse(text string) (Value, error) {
	text, err := textfile.ToUTF8(text) // a record can be the first line of a file
	if err != nil {
		return Value{}, err
	}
	p := parser{text: text}
	v, err := p.value(0)
	if p.peek(); err == nil && p.at < len(p.text) {
		err = errors.New("unexpected text after the value")
	}
	if err != nil {
		return Value{}, fmt.Errorf("invalid JSON at byte %d: %w", p.at, err)
	}
	return v, nil
}

// ParseDoc is like Parse, but requires a document.
func ParseDoc(text string) (Doc, error) {
	v, err := Parse(text)
	if err == nil && v.Type != Document {
		err = errors.New("the JSON value is not a document")
	}
	return v.Doc(), err
}

var errName = errors.New("a field name contains a zero byte")

type parser struct {
	text string
	at   int
}

// peek skips white space and returns the next byte, or 0 at the end.
func (p *parser) peek() byte {
	for ; p.at < len(p.text); p.at++ {
		if c := p.text[p.at]; c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

func (p *parser) take(c byte) bool {
	found := p.peek() == c
	if found {
		p.at++
	}
	return found
}

func (p *parser) word() string {
	p.peek()
	start := p.at
	for p.at < len(p.text) && strings.IndexByte(" \n\t\r,:{}[]()\"'", p.text[p.at]) < 0 {
		p.at++
	}
	return p.text[start:p.at]
}

func (p *parser) value(depth int) (Value, error) {
	if depth > depthMax {
		return Value{}, errDeep
	}
	switch c := p.peek(); c {
	case '{':
		d, err := p.fields('}', depth)
		if err != nil {
			return Value{}, err
		}
		return unwrap(d)
	case '[':
		d, err := p.fields(']', depth)
		return Value{Array, d}, err
	case '"', '\'':
		text, err := p.quoted()
		return Of(text), err
	case '/':
		return p.pattern()
	}
	word := p.word()
	if word == "new" {
		word = p.word()
	}
	if p.peek() != '(' {
		return literal(word)
	}
	arguments, err := p.fields(')', depth)
	if err != nil {
		return Value{}, err
	}
	return construct(word, arguments)
}

// fields reads a document, an array or an argument list, starting at its opening bracket.
func (p *parser) fields(end byte, depth int) (Doc, error) {
	var b Builder
	for p.at++; !p.take(end); {
		name, err := strconv.Itoa(b.count), error(nil)
		if end == '}' {
			if name, err = p.name(); err != nil {
				return nil, err
			}
		}
		v, err := p.value(depth + 1)
		if err != nil {
			return nil, err
		}
		if b.Add(name, v); !p.take(',') && p.peek() != end {
			return nil, fmt.Errorf("expected a comma or %c", end)
		}
	}
	return b.Doc(), nil
}

func (p *parser) name() (name string, err error) {
	if c := p.peek(); c == '"' || c == '\'' {
		name, err = p.quoted()
	} else if name = p.word(); name == "" {
		err = errors.New("expected a field name")
	}
	switch {
	case err != nil:
		return "", err
	case strings.IndexByte(name, 0) >= 0:
		return "", errName
	case !p.take(':'):
		return "", errors.New("expected a colon")
	}
	return name, nil
}

func (p *parser) quoted() (string, error) {
	quote := p.text[p.at]
	var out []byte
	for p.at++; p.at < len(p.text); {
		c := p.text[p.at]
		switch p.at++; {
		case c == quote && utf8.Valid(out):
			return string(out), nil
		case c == quote:
			return "", errors.New("a string is not valid UTF-8")
		case c != '\\':
			out = append(out, c)
			continue
		}
		r := p.escape()
		if utf16.IsSurrogate(r) && strings.HasPrefix(p.text[p.at:], `\u`) {
			p.at++
			if r = utf16.DecodeRune(r, p.escape()); r == utf8.RuneError {
				r = -1
			}
		}
		if !utf8.ValidRune(r) {
			return "", errors.New("invalid escape sequence")
		}
		out = utf8.AppendRune(out, r)
	}
	return "", errors.New("a string is not terminated")
}

// escape reads the text after a backslash. It returns -1 if the text is invalid.
func (p *parser) escape() rune {
	rest := p.text[p.at:]
	if len(rest) >= 5 && rest[0] == 'u' {
		if n, err := strconv.ParseUint(rest[1:5], 16, 16); err == nil {
			p.at += 5
			return rune(n)
		}
	} else if rest != "" {
		if i := strings.IndexByte(shortEscapes+"/'", rest[0]); i >= 0 {
			p.at++
			return rune((shortEscaped + "/'")[i])
		}
	}
	return -1
}

func (p *parser) pattern() (Value, error) {
	start := p.at + 1
	for i := start; i < len(p.text); i++ {
		switch p.text[i] {
		case '\\':
			i++
		case '/':
			p.at = i + 1
			return regexOf(p.text[start:i], p.word())
		}
	}
	return Value{}, errors.New("a regular expression is not terminated")
}

// literal converts a keyword or a number. An integer gets the smallest type that holds it exactly.
func literal(word string) (Value, error) {
	switch word {
	case "true", "false":
		return Of(word == "true"), nil
	case "null":
		return Of(nil), nil
	case "NaN", "Infinity", "-Infinity":
		return doubleOf(word)
	}
	n, err := strconv.ParseInt(word, 10, 64)
	switch {
	case word == "" || strings.Trim(word, "0123456789+-.eE") != "":
		return Value{}, errors.New("expected a value")
	case err == nil && n == int64(int32(n)):
		return Of(int32(n)), nil
	case err == nil:
		return Of(n), nil
	case !strings.ContainsAny(word, ".eE"):
		return ParseDecimal(word)
	}
	return doubleOf(word)
}

func doubleOf(text string) (Value, error) {
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return Value{}, errors.New("a number is invalid or out of range")
	}
	if math.IsNaN(f) {
		return Of64(Double, 0x7ff8<<48), nil // the NaN that MongoDB and Java produce
	}
	return Of(f), nil
}
