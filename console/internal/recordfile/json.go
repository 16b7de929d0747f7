package recordfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/console/records"
)

// jsonRecords reads a sequence of JSON values, regardless of line breaks. If the whole file is one
// array, it reads the array's elements.
func jsonRecords(data []byte, whole bool) iter.Seq2[Entry, error] {
	array := bytes.TrimSpace(data)[0] == '[' && json.Valid(data)
	return func(yield func(Entry, error) bool) {
		d := json.NewDecoder(bytes.NewReader(data))
		if array {
			_, _ = d.Token() // the file is valid
		}
		line, counted := 1, 0
		for {
			from := len(data) - len(bytes.TrimLeft(data[d.InputOffset():], ", \t\r\n"))
			if from == len(data) || (array && !d.More()) {
				return
			}
			line += bytes.Count(data[counted:from], []byte("\n"))
			counted = from
			text, err := nextValue(d, data)
			if err != nil {
				yield(Entry{}, fmt.Errorf("line %d is not valid JSON: %w", line, err))
				return
			}
			e, err := jsonEntry(text, line, whole)
			if !yield(e, err) || err != nil {
				return
			}
		}
	}
}

// valueLength is the length of a JSON value.
type valueLength int64

func (l *valueLength) UnmarshalJSON(text []byte) error {
	*l = valueLength(len(text))
	return nil
}

// nextValue returns the next value of a decoder as a part of the data that the decoder reads. One value can be
// the whole file, so nextValue does not copy it.
func nextValue(d *json.Decoder, data []byte) ([]byte, error) {
	var length valueLength
	err := d.Decode(&length)
	end := d.InputOffset()
	return data[end-int64(length) : end : end], err
}

func jsonEntry(text []byte, line int, whole bool) (e Entry, err error) {
	var fields map[string]json.RawMessage
	if !whole {
		if isConsumed(text) {
			return e, fmt.Errorf("line %d comes from moldau consume --format json: copy its records with "+
				"moldau produce --input-format json, or use each entire object as the value", line)
		}
		fields, err = lineFields(text)
	}
	l, isLine := asLine(fields)
	if isLine {
		e, err = l.Entry()
	} else {
		e.Record = &kgo.Record{Value: oneLine(text)}
	}
	if err != nil {
		return e, fmt.Errorf("line %d: %w", line, err)
	}
	e.Line = line
	return e, nil
}

// lineFields returns the members of an object. It returns nil for any other value, and for an object with more
// members than a Line can have.
func lineFields(text []byte) (map[string]json.RawMessage, error) {
	const membersMax = 100
	if text[0] != '{' {
		return nil, nil
	}
	fields := map[string]json.RawMessage{}
	d := json.NewDecoder(bytes.NewReader(text))
	_, _ = d.Token() // the text is valid
	for d.More() {
		token, _ := d.Token()
		name, _ := token.(string)
		fields[name], _ = nextValue(d, text)
		if len(fields) > membersMax {
			return nil, nil
		}
		isHeaders := strings.EqualFold(name, "headers") || strings.EqualFold(name, "headerForms")
		if isHeaders && len(fields[name]) > headersBytesMax {
			return nil, errLongHeaders
		}
	}
	return fields, nil
}

// isConsumed reports whether an object is a record as the command line prints it. That format is not a Line,
// so the whole object would become the value.
func isConsumed(text []byte) bool {
	var record struct{ Topic, TimestampType, Value json.RawMessage }
	return bytes.Contains(text, []byte(`"timestampType"`)) && json.Unmarshal(text, &record) == nil &&
		record.Topic != nil && record.TimestampType != nil && record.Value != nil
}

// oneLine compacts valid JSON that spans several lines.
func oneLine(text []byte) []byte {
	var out bytes.Buffer
	if !bytes.ContainsAny(text, "\r\n") || json.Compact(&out, text) != nil {
		return text
	}
	return out.Bytes()
}

// asLine parses an object that describes a record. Such an object has a key or a value, and only
// fields of Line. If it has both a key and a value, they may be any JSON.
func asLine(fields map[string]json.RawMessage) (l Line, ok bool) {
	if fields == nil {
		return l, false
	}
	var key, value, headers json.RawMessage
	into := map[string]any{
		"partition": &l.Partition, "offset": &l.Offset, "timestamp": &l.Timestamp, "key": &key, "keybase64": &l.KeyBase64,
		"value": &value, "valuebase64": &l.ValueBase64, "headers": &headers, "headerforms": &l.HeaderForms, "masked": &l.Masked,
		"transaction": &l.Transaction,
	}
	for name, raw := range fields { //det:ok each field has its own destination
		if to := into[strings.ToLower(name)]; to == nil || json.Unmarshal(raw, to) != nil {
			return l, false
		}
	}
	if _, marked := fields["transaction"]; marked && l.Transaction != records.Aborted && l.Transaction != records.Open {
		return l, false // a field of the application
	}
	l.Key, l.Value = textOf(key), textOf(value)
	if l.Headers, ok = headersOf(headers); !ok {
		return l, false
	}
	quoted := func(raw []byte) bool { return len(raw) > 0 && raw[0] == '"' }
	return l, key != nil && value != nil || quoted(key) || quoted(value) || l.KeyBase64 != "" || l.ValueBase64 != ""
}

// textOf returns the text of a JSON string, nil for null, and the JSON itself for any other value.
func textOf(raw json.RawMessage) (text *string) {
	if raw != nil && json.Unmarshal(raw, &text) != nil {
		return new(string(oneLine(raw)))
	}
	return text
}

// headersOf parses headers from an array of name-value pairs or from an object.
func headersOf(raw json.RawMessage) (headers [][2]string, ok bool) {
	if raw == nil || json.Unmarshal(raw, &headers) == nil {
		return headers, true
	}
	var named map[string]string
	if json.Unmarshal(raw, &named) != nil {
		return nil, false
	}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		headers = append(headers, [2]string{name, named[name]})
	}
	return headers, true
}
