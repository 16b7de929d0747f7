package tool

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// JSON is a value in a JSON file. An accessor that finds the wrong type returns a zero value and
// records an error with the line number. Err returns the first such error of the whole file.
type JSON struct {
	file   *jsonFile
	name   string // the field that contains the value
	offset int
	value  any // string, json.Number, bool, nil, []JSON or map[string]JSON
}

type jsonFile struct {
	path, text string
	err        error
}

// ReadJSON reads a JSON file. It allows comments that start with //, /* or #.
func ReadJSON(path string) (JSON, error) {
	text, err := ReadText(path)
	if err != nil {
		return JSON{}, err
	}
	file := &jsonFile{path: path, text: blankComments(text)}
	if strings.TrimSpace(file.text) == "" {
		return JSON{}, fmt.Errorf("%s is empty: expected a JSON object", path)
	}
	var syntax *json.SyntaxError
	if errors.As(json.Unmarshal([]byte(file.text), new(json.RawMessage)), &syntax) {
		r, size := utf8.DecodeLastRuneInString(file.text[:syntax.Offset])
		at := JSON{file: file, offset: int(syntax.Offset) - size}
		if r >= utf8.RuneSelf {
			at.Fail("invalid JSON: unexpected character %#U", r)
		}
		at.Fail("invalid JSON: %v", syntax)
		return JSON{}, file.err
	}
	decoder := json.NewDecoder(strings.NewReader(file.text))
	decoder.UseNumber()
	root := file.decode(decoder, "the content")
	return root, file.err
}

// blankComments replaces comments with spaces, so that line numbers do not change.
func blankComments(text string) string {
	b, quoted := []byte(text), false
	for i := 0; i < len(b); i++ {
		length := 0
		switch rest := text[i:]; {
		case quoted && b[i] == '\\':
			i++
		case b[i] == '"':
			quoted = !quoted
		case quoted:
		case b[i] == '#' || strings.HasPrefix(rest, "//"):
			line, _, _ := strings.Cut(rest, "\n")
			length = len(line)
		case strings.HasPrefix(rest, "/*"):
			comment, _, closed := strings.Cut(rest[2:], "*/")
			if !closed {
				return string(b)
			}
			length = len(comment) + len("/**/")
		}
		for j := i; j < i+length; j++ {
			if b[j] != '\n' {
				b[j] = ' '
			}
		}
		i += max(length-1, 0)
	}
	return string(b)
}

// decode reads one value from a text whose syntax is valid.
func (f *jsonFile) decode(d *json.Decoder, name string) JSON {
	token, _ := d.Token()
	j := JSON{file: f, name: name, offset: int(d.InputOffset()), value: token}
	switch token {
	case json.Delim('['):
		items := []JSON{}
		for d.More() {
			items = append(items, f.decode(d, "each element of "+name))
		}
		j.value = items
	case json.Delim('{'):
		fields := map[string]JSON{}
		for d.More() {
			token, _ := d.Token()
			key, _ := token.(string)
			field := f.decode(d, strconv.Quote(key))
			if _, twice := fields[key]; twice {
				field.Fail("the field %q appears twice", key)
			}
			fields[key] = field
		}
		j.value = fields
	default:
		return j
	}
	_, _ = d.Token() // the closing bracket
	return j
}

// Err returns the first error in the file, or nil.
func (j JSON) Err() error { return j.file.err }

// Fail records an error at the value's line, unless the file already has an error.
func (j JSON) Fail(format string, args ...any) {
	if j.file.err == nil {
		line := 1 + strings.Count(j.file.text[:j.offset], "\n")
		j.file.err = fmt.Errorf("%s:%d: %s", j.file.path, line, fmt.Sprintf(format, args...))
	}
}

// Has reports whether an object has a field.
func (j JSON) Has(name string) bool {
	fields, ok := j.value.(map[string]JSON)
	if !ok {
		j.Fail("%s must be an object", j.name)
	}
	_, ok = fields[name]
	return ok
}

// Field returns a required field of an object.
func (j JSON) Field(name string) JSON {
	if !j.Has(name) {
		j.Fail("the field %q is missing", name)
		return JSON{file: j.file}
	}
	return j.value.(map[string]JSON)[name]
}

// List returns the elements of an array.
func (j JSON) List() []JSON {
	items, ok := j.value.([]JSON)
	if !ok {
		j.Fail("%s must be an array", j.name)
	}
	return items
}

// Text returns a string.
func (j JSON) Text() string {
	s, ok := j.value.(string)
	if !ok {
		j.Fail("%s must be a string", j.name)
	}
	return s
}

// Long returns a 64-bit integer.
func (j JSON) Long() int64 { return j.integer(64) }

// Int returns a 32-bit integer.
func (j JSON) Int() int32 { return int32(j.integer(32)) }

func (j JSON) integer(bits int) int64 {
	number, _ := j.value.(json.Number)
	n, err := strconv.ParseInt(string(number), 10, bits)
	if err != nil {
		j.Fail("%s must be a %d-bit integer without quotes", j.name, bits)
	}
	return n
}

// CheckVersion records an error if an object has a field "version" that is not 1.
func (j JSON) CheckVersion() {
	if j.Has("version") {
		if version := j.Field("version"); version.Int() != 1 {
			version.Fail("version %d is not supported: must be 1", version.Int())
		}
	}
}
