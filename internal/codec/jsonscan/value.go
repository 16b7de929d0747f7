package jsonscan

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
)

// StandardDepth is the limit of encoding/json on nesting.
const StandardDepth = 10_000

// copiedMax is the most data that the strings of Text share. A string keeps that much memory alive.
const copiedMax = 512

// errDuplicate reports an object with two members of the same name.
var errDuplicate = errors.New("an object has two members with the same name")

// Text consumes a string and returns a copy of its contents. Nearby strings share one allocation.
func (s *Scanner) Text() string {
	start := s.Pos + 1
	text := s.Str()
	end := start + len(text)
	if end != s.Pos-1 || len(text) == 0 || len(text) > copiedMax/2 { // an escape is longer than its character
		return string(text)
	}
	if start < s.copiedFrom || end > s.copiedFrom+len(s.copied) {
		s.copied, s.copiedFrom = string(s.Data[start:min(start+copiedMax, len(s.Data))]), start
	}
	return s.copied[start-s.copiedFrom : end-s.copiedFrom]
}

// Form says how Value represents JSON.
type Form struct {
	// Number converts the results of Scanner.Number. It must not retain the text.
	Number func(text []byte, n int64, small bool) (any, error)
	// Unique rejects duplicate names. Otherwise the last member wins.
	Unique bool
	// ValuesMax limits the values of a text, unless it is 0.
	ValuesMax int
}

// Value consumes a value of unknown type. It returns nil, a bool, a string, a number, a []any or a map[string]any.
func (s *Scanner) Value(f Form) any { return s.value(f, 0) }

func (s *Scanner) value(f Form, depth int) any {
	s.values++
	if f.ValuesMax > 0 && s.values > f.ValuesMax {
		s.Fail(fmt.Errorf("there are more than %d values", f.ValuesMax))
	}
	switch s.Peek() {
	case '"':
		return s.Text()
	case '{':
		return s.object(f, depth)
	case '[':
		list := []any{}
		for more := !s.tooDeep(depth) && s.Open(']'); more; more = s.More(']') {
			list = append(list, s.value(f, depth+1))
		}
		return list
	case 't':
		s.Word("true")
		return true
	case 'f':
		s.Word("false")
		return false
	case 'n':
		s.Word("null")
		return nil
	}
	text, n, small := s.Number()
	if s.Err != nil {
		return nil
	}
	number, err := f.Number(text, n, small)
	if err != nil {
		s.Fail(err)
	}
	return number
}

// object collects the members first, so that the map does not grow.
func (s *Scanner) object(f Form, depth int) map[string]any {
	type member struct {
		name  string
		value any
	}
	members := make([]member, 0, 16)
	for more := !s.tooDeep(depth) && s.Open('}'); more && s.AtName(); more = s.More('}') {
		name := s.Text()
		s.Colon()
		members = append(members, member{name, s.value(f, depth+1)})
	}
	object := make(map[string]any, len(members))
	for _, m := range members {
		object[m.name] = m.value
	}
	if f.Unique && len(object) < len(members) {
		s.Fail(errDuplicate)
	}
	return object
}

// Finish returns the error of a text whose value has been consumed. The standard library words it, and
// names the unexpected character.
func (s *Scanner) Finish() error {
	if s.Err != nil {
		// The messages of encoding/json are shorter, but it accepts invalid UTF-8.
		plain := json.NewDecoder(bytes.NewReader(s.Data)).Decode(new(json.RawMessage))
		_, strict := jsontext.NewDecoder(bytes.NewReader(s.Data), jsontext.AllowDuplicateNames(true)).ReadValue()
		return fmt.Errorf("the value is not valid JSON: %w", cmp.Or(plain, strict, s.Err))
	}
	if len(bytes.TrimSpace(s.Data[s.Pos:])) > 0 {
		return errors.New("the value is not valid JSON: unexpected trailing data")
	}
	return nil
}
