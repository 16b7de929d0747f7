package produce

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// valueSplitter converts lines to the inputs of records. Plain lines pass unchanged. For JSON, it skips
// blank lines. If the input starts with an array that is not itself a valid value, it emits the elements.
// It joins the lines of an indented object.
type valueSplitter struct {
	p    *producer
	emit func(inputLine)

	started   bool // a line that is not blank has been read
	arrayLine int  // the line on which the open array starts, or 0
	depth     int  // of brackets and braces
	inString  bool
	escaped   bool
	element   inputLine
	closing   []byte // the line that ends the open indented object, or nil
	rejected  error  // the reason why no line is emitted
}

func (s *valueSplitter) add(line inputLine) {
	text := bytes.TrimSpace(line.text)
	isNull := s.p.nulls && string(line.text) == s.p.null
	if line.number == 1 && s.p.readsJSON() {
		s.rejected = checkJSONStart(line.text, s.p.keySeparator != "" && s.p.encodeKey == nil)
	}
	switch {
	case s.rejected != nil:
		return
	case line.text == nil || !s.p.readsJSON():
		s.emit(line)
	case s.arrayLine > 0:
		s.split(line)
	case s.closing != nil:
		s.join(line)
	case len(text) == 0 && !isNull:
		return
	case string(text) == "{" && s.p.keySeparator == "" && !isNull:
		s.closing = bytes.Replace(bytes.TrimRight(line.text, " \t"), text, []byte("}"), 1)
		s.join(line)
	case !s.started && !isNull && s.opensArray(text):
		s.arrayLine = line.number
		s.split(line)
	default:
		s.emit(line)
	}
	s.started = true
}

// checkJSONStart rejects the whole input if its first line shows the wrong encoding. Skipping only that
// line would write the other records without the first.
func checkJSONStart(line []byte, binaryKeys bool) error {
	const rule = "no record was written, because JSON input must be UTF-8 without a byte order mark"
	if textfile.HasMark(line) {
		return fmt.Errorf("the input starts with a byte order mark: %s", rule)
	}
	if !binaryKeys && bytes.IndexByte(line, 0) >= 0 {
		return fmt.Errorf("line 1 has a zero byte, as in UTF-16 or UTF-32: %s", rule)
	}
	return nil
}

// opensArray reports whether a line starts an array that is not itself a valid input.
func (s *valueSplitter) opensArray(text []byte) bool {
	switch {
	case text[0] != '[' || s.p.keySeparator != "":
		return false
	case s.p.inputFormat == "json": // a record is an object
		return true
	}
	_, err := s.p.encodeValue(text)
	return err != nil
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
				s.emit(inputLine{number: line.number, text: rest, length: len(rest)})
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

// join reads one line of an indented object, which ends with a brace below its first one.
func (s *valueSplitter) join(line inputLine) {
	for _, c := range append(line.text, '\n') {
		s.append(line.number, c)
	}
	if !bytes.HasPrefix(line.text, s.closing) {
		return
	}
	var compact bytes.Buffer
	if json.Compact(&compact, s.element.text) == nil { // otherwise the record's parser reports the error
		s.element.text = compact.Bytes()
	}
	s.closing = nil
	s.flush()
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

// err returns an error if the input was rejected, or has ended within an array or an object.
func (s *valueSplitter) err() error {
	if s.closing != nil {
		const format = "the JSON object that starts on line %d has no end, so no record from there on was written"
		return fmt.Errorf(format, s.element.number)
	}
	if s.arrayLine == 0 {
		return s.rejected
	}
	return fmt.Errorf("the JSON array that starts on line %d has no end, so its last element was not written", s.arrayLine)
}
