// Package tree parses JSON into a tree that preserves the order of members and the original text of
// numbers. Schemas are compared, hashed and returned as text, so the maps and float64 values of
// encoding/json are not sufficient.
//
// The parser accepts and rejects the same input as Jackson, with the same limits, so it accepts
// what Confluent Schema Registry accepts. Errors include the line and column.
package tree

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Kind is the type of a JSON value.
type Kind uint8

// The kinds of JSON values.
const (
	Null Kind = iota
	Bool
	Number
	String
	Array
	Object
)

func (k Kind) String() string {
	return [...]string{"null", "boolean", "number", "string", "array", "object"}[k]
}

// Value is a JSON value. Text holds the contents of a string, the original text of a number, "true"
// or "false". Members holds the elements of an array, or the members of an object in source order
// and with unique names.
type Value struct {
	Kind    Kind
	Text    string
	Members []Member
}

// Member is a member of an object, or an array element with an empty name.
type Member struct {
	Name  string
	Value Value
}

// These limits keep the parsing of one schema within a second, and its memory within a small
// multiple of the text size.
const (
	depthMax  = 1000    // nesting levels; Jackson's limit
	valuesMax = 1 << 19 // values in one text
)

// Error reports a text that is not valid JSON or that exceeds a limit.
type Error struct {
	Line, Column int // 1-based, in characters
	Reason       string
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s at line %d, column %d", e.Reason, e.Line, e.Column)
}

// Get returns the named member, or nil if there is none.
func (v *Value) Get(name string) *Value {
	if v.Kind != Object {
		return nil
	}
	for i := range v.Members {
		if v.Members[i].Name == name {
			return &v.Members[i].Value
		}
	}
	return nil
}

// GetString returns the text of a string member. ok is false if the member is missing or is not a
// string.
func (v *Value) GetString(name string) (text string, ok bool) {
	m := v.Get(name)
	if m == nil || m.Kind != String {
		return "", false
	}
	return m.Text, true
}

// Set replaces the named member, or appends it.
func (v *Value) Set(name string, value Value) {
	for i := range v.Members {
		if v.Members[i].Name == name {
			v.Members[i].Value = value
			return
		}
	}
	v.Members = append(v.Members, Member{Name: name, Value: value})
}

// Parse parses one JSON value. Only whitespace may follow the value.
func Parse(text string) (*Value, error) { return parse(parser{text: text}) }

// ParseUnique is like Parse, but rejects an object with two members of the same name.
func ParseUnique(text string) (*Value, error) { return parse(parser{text: text, unique: true}) }

func parse(p parser) (*Value, error) {
	text := p.text
	if at := invalidUTF8(text); at >= 0 {
		return nil, p.fail(at, "invalid UTF-8")
	}
	p.space()
	var v Value
	if err := p.value(&v, 0); err != nil {
		return nil, err
	}
	p.space()
	if p.at < len(text) {
		return nil, p.unexpected("the end of the text")
	}
	return &v, nil
}

func invalidUTF8(text string) int {
	if utf8.ValidString(text) {
		return -1
	}
	for i, r := range text {
		if r == utf8.RuneError {
			if _, size := utf8.DecodeRuneInString(text[i:]); size == 1 {
				return i
			}
		}
	}
	return -1
}

type parser struct {
	text   string
	at     int
	values int
	unique bool
}

func (p *parser) fail(at int, format string, args ...any) error {
	line, column := Place(p.text, at)
	return &Error{Line: line, Column: column, Reason: fmt.Sprintf(format, args...)}
}

// Place returns the 1-based line and column of a byte offset.
func Place(text string, at int) (line, column int) {
	before := text[:min(at, len(text))]
	start := strings.LastIndexByte(before, '\n') + 1
	return strings.Count(before, "\n") + 1, utf8.RuneCountInString(before[start:]) + 1
}

func (p *parser) unexpected(wanted string) error {
	if p.at >= len(p.text) {
		return p.fail(p.at, "unexpected end of the text, wanted %s", wanted)
	}
	r, _ := utf8.DecodeRuneInString(p.text[p.at:])
	return p.fail(p.at, "unexpected character %q, wanted %s", r, wanted)
}

func (p *parser) space() {
	for p.at < len(p.text) {
		switch p.text[p.at] {
		case ' ', '\t', '\n', '\r':
			p.at++
		default:
			return
		}
	}
}

func (p *parser) next() byte {
	if p.at < len(p.text) {
		return p.text[p.at]
	}
	return 0
}

func (p *parser) value(v *Value, depth int) error {
	if p.values++; p.values > valuesMax {
		return p.fail(p.at, "more than %d values", valuesMax)
	}
	switch c := p.next(); {
	case c == '{' || c == '[':
		if depth >= depthMax {
			return p.fail(p.at, "nested more than %d deep", depthMax)
		}
		if c == '[' {
			return p.array(v, depth)
		}
		return p.object(v, depth)
	case c == '"':
		text, err := p.string()
		v.Kind, v.Text = String, text
		return err
	case c == '-' || c >= '0' && c <= '9':
		return p.number(v)
	}
	for _, word := range [...]struct {
		text string
		kind Kind
	}{{"true", Bool}, {"false", Bool}, {"null", Null}} {
		if strings.HasPrefix(p.text[p.at:], word.text) {
			p.at += len(word.text)
			v.Kind, v.Text = word.kind, word.text
			return nil
		}
	}
	return p.unexpected("a value")
}

func (p *parser) array(v *Value, depth int) error {
	v.Kind = Array
	p.at++
	p.space()
	if p.next() == ']' {
		p.at++
		return nil
	}
	for {
		p.space()
		v.Members = append(v.Members, Member{})
		if err := p.value(&v.Members[len(v.Members)-1].Value, depth+1); err != nil {
			return err
		}
		p.space()
		switch p.next() {
		case ',':
			p.at++
		case ']':
			p.at++
			return nil
		default:
			return p.unexpected("',' or ']'")
		}
	}
}

// indexedFrom is the number of members at which the parser switches to a map for name lookups. A
// linear scan for each name would be quadratic.
const indexedFrom = 16

func (p *parser) object(v *Value, depth int) error {
	v.Kind = Object
	p.at++
	p.space()
	if p.next() == '}' {
		p.at++
		return nil
	}
	var index map[string]int
	for {
		p.space()
		if p.next() != '"' {
			return p.unexpected("a name in double quotes")
		}
		name, err := p.string()
		if err != nil {
			return err
		}
		p.space()
		if p.next() != ':' {
			return p.unexpected("':'")
		}
		p.at++
		p.space()
		var value Value
		if err := p.value(&value, depth+1); err != nil {
			return err
		}
		members := len(v.Members)
		index = v.put(index, name, value)
		if p.unique && len(v.Members) == members {
			return p.fail(p.at, "an object has two members with the same name")
		}
		p.space()
		switch p.next() {
		case ',':
			p.at++
		case '}':
			p.at++
			return nil
		default:
			return p.unexpected("',' or '}'")
		}
	}
}

// put adds a member. For a duplicate name, the last value wins and takes the position of the first,
// as in Java's maps.
func (v *Value) put(index map[string]int, name string, value Value) map[string]int {
	if len(v.Members) < indexedFrom {
		v.Set(name, value)
		return nil
	}
	if index == nil {
		index = make(map[string]int, 2*indexedFrom)
		for i := range v.Members {
			index[v.Members[i].Name] = i
		}
	}
	if i, ok := index[name]; ok {
		v.Members[i].Value = value
		return index
	}
	index[name] = len(v.Members)
	v.Members = append(v.Members, Member{Name: name, Value: value})
	return index
}

func (p *parser) number(v *Value) error {
	start := p.at
	if p.next() == '-' {
		p.at++
	}
	whole := p.digits()
	if whole == 0 {
		return p.unexpected("a digit")
	}
	if whole > 1 && p.text[p.at-whole] == '0' {
		return p.fail(start, "a number with a leading zero")
	}
	if p.next() == '.' {
		p.at++
		if p.digits() == 0 {
			return p.unexpected("a digit")
		}
	}
	if c := p.next(); c == 'e' || c == 'E' {
		p.at++
		if c := p.next(); c == '+' || c == '-' {
			p.at++
		}
		if p.digits() == 0 {
			return p.unexpected("a digit")
		}
	}
	if p.at-start > numberMax {
		return p.fail(start, "a number of more than %d characters", numberMax)
	}
	v.Kind, v.Text = Number, p.text[start:p.at]
	return nil
}

// numberMax is the maximum length of a number, which is Jackson's limit.
const numberMax = 1000

func (p *parser) digits() (n int) {
	for p.at < len(p.text) && p.text[p.at] >= '0' && p.text[p.at] <= '9' {
		p.at++
		n++
	}
	return n
}
