package records

import (
	"bytes"
	"strconv"
	"strings"
)

// lookup finds the value at a path of field names and array indexes in JSON text, without decoding
// the rest. It returns the start and end of the value. It returns false if the path does not exist
// or the JSON before the value is invalid.
func lookup(d *Decoded, path []string) (from, to int, ok bool) {
	s := scanner{text: d.JSON, unions: d.Unions, protobuf: d.Protobuf}
	return s.find(path)
}

// scanner scans JSON text.
type scanner struct {
	text []byte
	at   int
	// unions lets a path skip over a single-field object that it does not name; see Decoded.
	unions bool
	// protobuf lets a path name a field as its .proto file does.
	protobuf bool
}

// names reports whether a step of a path names a field.
func (s *scanner) names(field []byte, step string) bool {
	return string(field) == step || s.protobuf && strings.Contains(step, "_") && strings.EqualFold(string(field), strings.ReplaceAll(step, "_", ""))
}

// last reports whether the next value is the last value of its object.
func (s *scanner) last() bool {
	ahead := *s
	return ahead.skip() && ahead.take('}')
}

// unwrap enters the wrapper object of a union if that object holds a single scalar.
func (s *scanner) unwrap() {
	ahead := *s
	if !ahead.take('{') {
		return
	}
	if _, ok := ahead.string(); ok && ahead.take(':') && ahead.last() && !ahead.take('{') && !ahead.take('[') {
		*s = ahead
	}
}

func (s *scanner) space() {
	for s.at < len(s.text) && (s.text[s.at] == ' ' || s.text[s.at] == '\n' || s.text[s.at] == '\t' || s.text[s.at] == '\r') {
		s.at++
	}
}

// take consumes the next byte if it is b.
func (s *scanner) take(b byte) bool {
	s.space()
	if s.at < len(s.text) && s.text[s.at] == b {
		s.at++
		return true
	}
	return false
}

func (s *scanner) find(path []string) (from, to int, ok bool) {
	s.space()
	if len(path) == 0 {
		if s.unions {
			s.unwrap()
		}
		from = s.at
		ok = s.skip()
		return from, s.at, ok
	}
	switch {
	case s.take('{'):
		for first := true; !s.take('}'); first = false {
			name, ok := s.string()
			if !ok || !s.take(':') {
				return 0, 0, false
			}
			if s.names(name, path[0]) {
				return s.find(path[1:])
			}
			if first && s.unions && s.last() {
				return s.find(path)
			}
			if !s.skip() {
				return 0, 0, false
			}
			s.take(',')
		}
	case s.take('['):
		want, err := strconv.Atoi(path[0])
		if err != nil || want < 0 {
			return 0, 0, false
		}
		for i := 0; !s.take(']'); i++ {
			if i == want {
				return s.find(path[1:])
			}
			if !s.skip() {
				return 0, 0, false
			}
			s.take(',')
		}
	}
	return 0, 0, false
}

// string consumes a string and returns its text with escapes decoded.
func (s *scanner) string() ([]byte, bool) {
	s.space()
	from := s.at
	if !s.skipString() {
		return nil, false
	}
	raw := s.text[from:s.at]
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1], true
	}
	text, ok := unquote(raw)
	return []byte(text), ok
}

// skipString consumes a string.
func (s *scanner) skipString() bool {
	if s.at >= len(s.text) || s.text[s.at] != '"' {
		return false
	}
	for i := s.at + 1; i < len(s.text); i++ {
		switch s.text[i] {
		case '\\':
			i++
		case '"':
			s.at = i + 1
			return true
		}
	}
	return false
}

// endsScalar reports whether b cannot be a part of a number, true, false or null.
func endsScalar(b byte) bool {
	switch b {
	case ',', ':', ']', '}', ' ', '\n', '\t', '\r', '{', '[', '"':
		return true
	}
	return false
}

// skip consumes a whole value. It is not recursive, so nesting uses no stack.
func (s *scanner) skip() bool {
	depth := 0
	for {
		s.space()
		if s.at >= len(s.text) {
			return false
		}
		switch s.text[s.at] {
		case '{', '[':
			depth++
			s.at++
		case '}', ']':
			depth--
			s.at++
		case ',', ':':
			if depth == 0 {
				return false
			}
			s.at++
			continue
		case '"':
			if !s.skipString() {
				return false
			}
		default:
			from := s.at
			for s.at < len(s.text) && !endsScalar(s.text[s.at]) {
				s.at++
			}
			if s.at == from {
				return false
			}
		}
		if depth <= 0 {
			return depth == 0
		}
	}
}
