package produce

import (
	"bytes"
	"fmt"
)

// valueSplitter converts lines to the inputs of records. Plain lines pass unchanged. For JSON, it skips
// blank lines. If the input starts with an array that is not itself a valid value, it emits the elements.
type valueSplitter struct {
	p    *producer
	emit func(inputLine)

	started   bool // a line that is not blank has been read
	arrayLine int  // the line on which the open array starts, or 0
	depth     int  // of brackets and braces
	inString  bool
	escaped   bool
	element   inputLine
}

func (s *valueSplitter) add(line inputLine) {
	hasSchema, text := s.p.encodeValue != nil, bytes.TrimSpace(line.text)
	isNull := s.p.nulls && string(line.text) == s.p.null
	switch {
	case line.text == nil || !hasSchema && s.p.inputFormat != "json":
		s.emit(line)
	case s.arrayLine > 0:
		s.split(line)
	case len(text) == 0 && !isNull:
		return
	case !s.started && hasSchema && s.p.keySeparator == "" && !isNull && text[0] == '[' && !s.isValue(text):
		s.arrayLine = line.number
		s.split(line)
	default:
		s.emit(line)
	}
	s.started = true
}

func (s *valueSplitter) isValue(text []byte) bool {
	_, err := s.p.encodeValue(text)
	return err == nil
}

// split reads one line of an array. The schema rejects the elements that are not valid JSON.
func (s *valueSplitter) split(line inputLine) {
	for i, c := range line.text {
		switch {
		case s.inString:
			s.inString, s.escaped = s.escaped || c != '"', !s.escaped && c == '\\'
		case c == '"':
			s.inString = true
		case (c == ' ' || c == '\t') && s.element.length == 0:
			continue
		case c == '[' && s.depth == 0:
			s.depth++
			continue
		case c == '[' || c == '{':
			s.depth++
		case c == ',' && s.depth == 1:
			s.flush()
			continue
		case c == ']' && s.depth == 1:
			s.flush()
			s.arrayLine, s.depth = 0, 0
			if rest := bytes.TrimSpace(line.text[i+1:]); len(rest) > 0 {
				s.emit(inputLine{line.number, rest, len(rest)})
			}
			return
		case (c == ']' || c == '}') && s.depth > 1:
			s.depth--
		}
		s.append(line.number, c)
	}
	if s.element.length > 0 {
		s.append(line.number, '\n')
	}
}

func (s *valueSplitter) append(line int, c byte) {
	if s.element.length == 0 {
		s.element.number = line
	}
	s.element.length++
	s.element.text = append(s.element.text, c)
	if s.element.length > lineLenMax {
		s.element.text = nil
	}
}

func (s *valueSplitter) flush() {
	if s.element.length > 0 {
		s.emit(s.element)
	}
	s.element = inputLine{}
}

// err returns an error if the input has ended within an array.
func (s *valueSplitter) err() error {
	if s.arrayLine == 0 {
		return nil
	}
	return fmt.Errorf("the JSON array that starts on line %d has no end, so its last element was not written", s.arrayLine)
}
